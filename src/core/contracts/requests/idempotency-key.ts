/**
 * Idempotency keys. Clients write a key bare (`abc`) or as an RFC 8941 string (`"abc"`), and both
 * name the same request.
 *
 * The record of a request's outcome is stored under the spelling that was sent, and looked up under
 * both spellings.
 */

/** A request's idempotency key. */
export interface RequestId {
  /** The key as the client wrote it. */
  readonly idempotencyKey: string;
  /** The other spelling of the same key: quoted if the client wrote it bare, and vice versa. */
  readonly alias?: string | undefined;
}

const BARE = /^[!-~]{1,64}$/;
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"$/;

/**
 * Parses an idempotency key. Returns undefined unless the key, without its quotes, has 1 to 64
 * visible ASCII characters.
 */
export function parseRequestId(text: string): RequestId | undefined {
  const unquoted = QUOTED.exec(text)?.[1]?.replace(/\\(.)/g, "$1");
  if (!BARE.test(unquoted ?? text)) return undefined;
  return { idempotencyKey: text, alias: unquoted ?? `"${text.replace(/["\\]/g, "\\$&")}"` };
}
