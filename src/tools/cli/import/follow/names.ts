/** The names of Redis's keys, as strings with one character for each byte. */

import { list } from "#base/text/words.ts";
import { showKeyBytes } from "../../io/quote.ts";

export const bytesOf = (name: string) => Buffer.from(name, "latin1");

export function showNames(names: readonly string[]): string {
  return list(names.map((name) => showKeyBytes(bytesOf(name))));
}
