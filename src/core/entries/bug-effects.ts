/** The injected bugs that need more than one line of code. Correct code never calls this. */
import type { PackedEntry } from "./formats/packed-entry.ts";
import type { Replica } from "./replica.ts";

/** Returns read methods that ignore the flushes, and so return keys that were flushed. */
export function withHiddenKeys(replica: Replica): Pick<Replica, "get" | "header" | "peek"> {
  return {
    get: (key) => replica.getStored(key),
    header: (key) => replica.storedHeader(key),
    peek(key) {
      const entry = replica.storedHeader(key);
      return entry && (replica.currentFor(entry) as PackedEntry);
    },
  };
}

/** Walks from the lowest record number up, and so misses a record that gets a lower number. */
export function* ascendingBlocks(replica: Replica): Generator<Uint8Array> {
  const { store, end } = replica.listen({ changing() {} });
  end();
  const { records } = store;
  for (let number = 1; number <= store.highest; number++) {
    if (store.has(number)) yield records.toBlock([number], records.size(number));
  }
  yield records.toBlock([], 0);
}
