/** The versions of the protocol between nodes. Each frame starts with its version. */

/** Adds typed entries, forwarded calls and read barriers. */
export const PROTOCOL = 4;

/** What earlier releases speak. Every link uses it until `hello` shows that the peer is newer. */
export const OLD_PROTOCOL = 3;

export type Protocol = typeof PROTOCOL | typeof OLD_PROTOCOL;
