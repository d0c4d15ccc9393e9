/**
 * Addresses by which a machine means itself, such as `http://127.0.0.1:5000`: read on another
 * machine they name that one.
 */

const LOOPBACK = /^https?:\/\/(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(?=[:/]|$)/i;

/** Whether the URL leads to the machine on which it is read. */
export function isLoopback(url: string): boolean {
  return LOOPBACK.test(url);
}

/**
 * Whether two URLs lead to the same port of the same host; the names of this machine count as one.
 */
export function isSamePlace(one: string, other: string): boolean {
  const [first, second] = [one, other].map((url) =>
    url.replace(/^http:\/\/(127\.0\.0\.1|\[::1\])(?=:|$)/, "http://localhost"),
  );
  return first === second;
}

/** The URL that a node at this IP address has named, as it leads there from here. */
export function seenFrom(ip: string, url: string): string {
  const host = ip.replace(/^::ffff:(?=\d+\.)/i, "");
  const machine = `http://${host.includes(":") ? `[${host}]` : host}`;
  return isLoopback(machine) ? url : url.replace(LOOPBACK, machine);
}

/** The host of a URL as sockets want it: an IPv6 address without its brackets. */
export function hostnameOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}

/** A text in which nodes are named as those who speak TLS call them. */
export function withHttps(text: string): string {
  return text.replace(/\bhttp:(?=\/\/(?:\[[\da-f:.]+\]|[\w.-]+):\d)/g, "https:");
}

/** The name by which nodes know the one at this URL, whether it speaks TLS or not. */
export function withoutHttps(url: string): string {
  return url.replace(/^https:/i, "http:");
}
