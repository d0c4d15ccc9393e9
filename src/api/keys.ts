/** Key validation, shared by the HTTP API and the Redis port. */

import { type KvError, refusal } from "../base/errors.ts";
import { utf8Length } from "../base/utf8.ts";
import { clientKey } from "../entries/databases.ts";
import { isReserved } from "../entries/internal-keys.ts";

/** The maximum key length, in bytes of UTF-8. */
export const MAX_KEY_BYTES = 1024;

/** Appended to a prefix, this sorts after every key that starts with it. */
export const PAST_ALL_KEYS = "\u{10ffff}".repeat(MAX_KEY_BYTES / 4);

/** Returns the key if it is 1–1,024 bytes of valid UTF-8. Otherwise throws `invalid_request`. */
export function checkKey(key: string): string {
  if (key === "") {
    throw invalidKey("The key is empty; a key must have 1 to 1,024 bytes.");
  }
  const mayBeTooLong = key.length * 3 > MAX_KEY_BYTES;
  if (mayBeTooLong && utf8Length(key) > MAX_KEY_BYTES) {
    throw invalidKey(
      `The key is longer than ${MAX_KEY_BYTES} bytes of UTF-8; choose a shorter one.`,
    );
  }
  if (isReserved(key)) {
    throw invalidKey("The key starts with a prefix that kvnode reserves; choose another.");
  }
  if (!key.isWellFormed()) {
    throw invalidKey("The key is not well-formed Unicode; send UTF-8.");
  }
  return key;
}

/** Like `checkKey`, for a key of any database that another node sends under its stored name. */
export function checkStoredKey(stored: string): string {
  checkKey(clientKey(stored));
  return stored;
}

function invalidKey(message: string): KvError {
  return refusal("invalid_request", message, { field: "key" });
}
