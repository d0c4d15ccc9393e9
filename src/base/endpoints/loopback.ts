/**
 * Helpers for node URLs, especially loopback ones such as `http://127.0.0.1:5000`, which refer to a
 * different host on each machine.
 */

const LOOPBACK = /^https?:\/\/(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(?=[:/]|$)/i;

/** Whether the URL refers to the local machine. */
export function isLoopback(url: string): boolean {
  return LOOPBACK.test(url);
}

/**
 * Whether this host is reachable only from the local machine. The host may be a client's address or
 * an address to listen on.
 */
export function isLoopbackHost(host: string): boolean {
  return /^(localhost|127\.[\d.]+|::1)$/i.test(withoutMapping(host));
}

/** Whether two URLs have the same host and port. All names for localhost count as one host. */
export function isSamePlace(one: string, other: string): boolean {
  const [first, second] = [one, other].map((url) =>
    url.replace(/^http:\/\/(127\.0\.0\.1|\[::1\])(?=:|$)/, "http://localhost"),
  );
  return first === second;
}

/**
 * Replaces the loopback host in a URL that the node at `ip` has advertised with that IP address, so
 * that the URL works from this machine.
 */
export function seenFrom(ip: string, url: string): string {
  const machine = `http://${withBrackets(withoutMapping(ip))}`;
  return isLoopback(machine) ? url : url.replace(LOOPBACK, machine);
}

/**
 * Removes the prefix `::ffff:`, with which a socket that listens on IPv6 reports IPv4 addresses.
 */
export function withoutMapping(ip: string): string {
  return ip.replace(/^::ffff:(?=\d+\.)/i, "");
}

/**
 * Joins a host and a port in the form that address parsers accept, such as `10.0.0.7:6379` or
 * `[::1]:6379`.
 */
export function hostAndPort(host: string, port: number): string {
  return `${withBrackets(withoutMapping(host))}:${port}`;
}

function withBrackets(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

/** The host of a URL in the form that sockets need: an IPv6 address has no brackets. */
export function hostnameOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}

/** Rewrites the node URLs in a string to https, for clients that use TLS. */
export function withHttps(text: string): string {
  return text.replace(/\bhttp:(?=\/\/(?:\[[\da-f:.]+\]|[\w.-]+):\d)/g, "https:");
}

/** Returns the http form of a URL, which nodes use as an identifier with or without TLS. */
export function withoutHttps(url: string): string {
  return url.replace(/^https:/i, "http:");
}

/**
 * Whose rule of protected mode applies. Redis's serves only loopback addresses, and admits peers
 * that know the secret. kvnode's serves all of the machine's addresses, and no peer elsewhere.
 */
export type ProtectedMode = "kvnode" | "redis";
