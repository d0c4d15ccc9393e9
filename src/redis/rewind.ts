/**
 * KEYS, SCAN and DBSIZE within a MULTI. The store lists keys only outside of a transaction, so they
 * run after it, and take back what the commands behind them have done. For that the transaction
 * tests the keys of each such command, before and after it.
 */
import type { Operation } from "../api/transaction.ts";
import type { Found } from "./keyspace.ts";

/** A key that a command has made, or else removed. */
export interface Change {
  readonly key: string;
  readonly made: boolean;
}

/** The operations of one command between their tests, and how to tell the results apart again. */
export function tested(own: readonly Operation[]) {
  const writes = own.filter(({ do: does }) => does !== "get" && does !== "test");
  const keys = [...new Set(writes.map(({ key }) => key))];
  const tests = keys.map((key): Operation => ({ do: "test", key, is: "present", guards: 0 }));
  const ownEnd = tests.length + own.length;
  return {
    operations: [...tests, ...own, ...tests],
    ownOf: (results: readonly Found[]) => results.slice(tests.length, ownEnd),
    changesIn: (results: readonly Found[]): Change[] =>
      keys.flatMap((key, at) => {
        const [was, is] = [!results[at]?.failed, !results[ownEnd + at]?.failed];
        return was === is ? [] : { key, made: is };
      }),
  };
}

/** How the keys at one place of a transaction differ from those at its end. */
export class Rewind {
  /** Made further on, and removed further on. */
  readonly made = new Set<string>();
  readonly removed = new Set<string>();

  /** Stands before these changes, which are all that are left. */
  constructor(changes: readonly Change[]) {
    for (const { key, made } of changes) this.#note(key, made);
  }

  /** Goes on behind the next changes. */
  pass(changes: readonly Change[]): void {
    for (const { key, made } of changes) this.#note(key, !made);
  }

  /** A key is made and removed in turns, so two of its changes cancel out. */
  #note(key: string, made: boolean): void {
    const [same, opposite] = made ? [this.made, this.removed] : [this.removed, this.made];
    if (!opposite.delete(key)) same.add(key);
  }
}
