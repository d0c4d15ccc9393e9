/**
 * Helpers for node URLs, especially loopback ones such as `http://127.0.0.1:5000`, which refer to a
 * different host on each machine.
 */

const LOOPBACK = /^https?:\/\/(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(?=[:/]|$)/i;

/** Whether the URL refers to the local machine. */
export function isLoopback(url: string): boolean {
  return LOOPBACK.test(url);
}

/** Whether two URLs have the same host and port. All names for localhost count as one host. */
export function isSamePlace(one: string, other: string): boolean {
  const [first, second] = [one, other].map((url) =>
    url.replace(/^http:\/\/(127\.0\.0\.1|\[::1\])(?=:|$)/, "http://localhost"),
  );
  return first === second;
}

/** Replaces the loopback host in a URL that the node at `ip` advertised, so that it works here. */
export function seenFrom(ip: string, url: string): string {
  const host = ip.replace(/^::ffff:(?=\d+\.)/i, "");
  const machine = `http://${host.includes(":") ? `[${host}]` : host}`;
  return isLoopback(machine) ? url : url.replace(LOOPBACK, machine);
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
