/** Sums the keys of an undo up by prefix, so that a person sees what else was in the window. */
import { printableKey } from "#base/encoding/binary-keys.ts";
import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";
import { minOf } from "#base/structures/arrays.ts";
import { showKey, tableLines } from "../io/output.ts";
import type { Outcome } from "./apply.ts";

const ACTIONS = ["restore", "delete", "skip"] as const;
type Counts = Record<Outcome["action"], number>;

const PREFIXES_SHOWN = 20;

export function showName(key: string): string {
  return showKey(printableKey(key));
}

interface Sum extends Counts {
  readonly db: number;
  readonly prefix: string;
}

/** Takes the outcomes in the order of their keys, so it needs to keep only the largest sums. */
export class Sums {
  readonly total: Counts = { restore: 0, delete: 0, skip: 0 };
  readonly #sums: Sum[] = [];
  /** Delimiters within `--prefix` end no prefix. */
  readonly #fromIndex: number;

  constructor(prefix: string) {
    this.#fromIndex = prefix.length;
  }

  add({ action, db, key }: Outcome): void {
    this.total[action] += 1;
    const ends = USUAL_DELIMITERS.map((it) => key.indexOf(it, this.#fromIndex) + 1).filter(Boolean);
    if (ends.length === 0 && this.#fromIndex === 0) return;
    const prefix = key.slice(0, ends.length > 0 ? minOf(ends) : this.#fromIndex);
    let sum = this.#sums.findLast((it) => it.db === db && it.prefix === prefix);
    if (sum === undefined) {
      if (this.#sums.length > 2 * PREFIXES_SHOWN) this.#keepLargest();
      sum = { db, prefix, restore: 0, delete: 0, skip: 0 };
      this.#sums.push(sum);
    }
    sum[action] += 1;
  }

  tableLines(): string[] {
    this.#keepLargest();
    const cellsOf = (counts: Counts) => ACTIONS.map((it) => counts[it].toLocaleString("en"));
    const rest = { ...this.total };
    const rows = this.#sums.map((sum) => {
      for (const action of ACTIONS) rest[action] -= sum[action];
      return [showName(sum.prefix), String(sum.db), ...cellsOf(sum)];
    });
    if (sizeOf(rest) > 0) rows.push(["(other keys)", "", ...cellsOf(rest)]);
    return rows.length === 0 ? [] : tableLines(["PREFIX", "DB", "RESTORE", "DELETE", "SKIP"], rows);
  }

  #keepLargest(): void {
    this.#sums.sort((one, other) => sizeOf(other) - sizeOf(one)).splice(PREFIXES_SHOWN);
  }
}

function sizeOf(counts: Counts): number {
  return counts.restore + counts.delete + counts.skip;
}
