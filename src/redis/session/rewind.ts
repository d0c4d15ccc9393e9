/**
 * Supports KEYS, SCAN and DBSIZE inside MULTI. The store can't list keys within a transaction, so
 * these commands run afterward and undo the effect of later commands on their result. To make that
 * possible, the transaction tests the keys of each later command before and after it runs.
 */

import type { Operation } from "../../api/operations.ts";
import { keysIn } from "../../api/transaction.ts";
import { mayWrite } from "../../engine/operations/table.ts";
import { clientKey, databaseOf } from "../../entries/databases.ts";
import { compareKeys } from "../../entries/key-order.ts";
import type { Found } from "./keyspace.ts";

export interface Change {
  readonly key: string;
  readonly made: boolean;
}

/** Surrounds a command's operations with existence tests, and separates the results again. */
export function tested(own: readonly Operation[]) {
  const keys = [...new Set(keysIn({ conditions: [], operations: own.filter(mayWrite) }))];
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

/** The difference between the keys at one position in a transaction and those at its end. */
export class Rewind {
  /** The keys that later commands create and delete. */
  readonly #made = new Set<string>();
  readonly #removed = new Set<string>();

  /** Starts at the position before all of these changes. */
  constructor(changes: readonly Change[]) {
    for (const { key, made } of changes) this.#note(key, made);
  }

  pass(changes: readonly Change[]): void {
    for (const { key, made } of changes) this.#note(key, !made);
  }

  /** The keys of a database that the later commands create and delete, by their client names. */
  changesIn(database: number): { made: Set<string>; gone: Set<string> } {
    return { made: namesIn(database, this.#made), gone: namesIn(database, this.#removed) };
  }

  /** How many keys the later commands add to a database. */
  addedTo(database: number): number {
    const { made, gone } = this.changesIn(database);
    return made.size - gone.size;
  }

  /**
   * Returns a function that turns each page of a listing into what it was at this position. It must
   * get the pages in order, each with the key at which it ends, or null for the last.
   */
  pagesAfter(
    database: number,
    after: string | null,
  ): (keys: readonly string[], end: string | null) => string[] {
    const { made, gone } = this.changesIn(database);
    const isAhead = (key: string) => after === null || compareKeys(key, after) > 0;
    // In descending order, so that the next one is last.
    const removed = [...gone].filter(isAhead).sort((one, other) => compareKeys(other, one));
    return (keys, end) => {
      const page = keys.filter((key) => !made.has(key) && !gone.has(key));
      for (let key = removed.at(-1); key !== undefined; key = removed.at(-1)) {
        if (end !== null && compareKeys(key, end) > 0) break;
        page.push(key);
        removed.pop();
      }
      return page.sort(compareKeys);
    };
  }

  /** Creations and deletions of a key alternate, so two changes cancel out. */
  #note(key: string, made: boolean): void {
    const [same, opposite] = made ? [this.#made, this.#removed] : [this.#removed, this.#made];
    if (!opposite.delete(key)) same.add(key);
  }
}

/** Returns the client names of those stored keys that are in the database. */
function namesIn(database: number, stored: ReadonlySet<string>): Set<string> {
  return new Set(
    stored
      .values()
      .filter((key) => databaseOf(key) === database)
      .map(clientKey),
  );
}
