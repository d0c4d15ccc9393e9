/** Keys of another store that kvnode cannot hold, counted by reason. */
import { isUtf8 } from "node:buffer";
import { count } from "../output.ts";
import { quote } from "./quote.ts";

const EXAMPLES_MAX = 3;

/** Keeps only a few examples for each reason, so its size does not depend on the number of keys. */
export class SkippedKeys {
  readonly #reasons = new Map<string, { total: number; readonly examples: string[] }>();
  total = 0;

  add(key: Buffer, reason: string): void {
    const group = this.#reasons.get(reason) ?? { total: 0, examples: [] };
    this.#reasons.set(reason, group);
    if (group.examples.length < EXAMPLES_MAX) group.examples.push(showKeyBytes(key));
    group.total += 1;
    this.total += 1;
  }

  /** One sentence for each reason. */
  describe(): string[] {
    return [...this.#reasons].map(([reason, { total, examples }]) => {
      const more = total > examples.length ? ", …" : "";
      return `Skipped ${count(total, "key")} (${reason}): ${examples.join(", ")}${more}`;
    });
  }

  /** The number of keys for each reason. */
  counts(): Record<string, number> {
    return Object.fromEntries([...this.#reasons].map(([reason, { total }]) => [reason, total]));
  }
}

/** A key in quotes; one that is not UTF-8 with `\xff` escapes, as redis-cli shows it. */
export function showKeyBytes(key: Buffer): string {
  if (isUtf8(key)) return quote(key.toString());
  const escaped = (byte: string) => `\\x${byte.charCodeAt(0).toString(16)}`;
  return quote(key.toString("latin1")).replace(/[\x80-\xff]/g, escaped);
}
