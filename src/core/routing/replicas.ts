/** Totals and scans over all of a node's replicas. */

import type { KeysDigest, ListPage, NodeCounters } from "../contracts/interfaces/service.ts";
import type { ReadEntry } from "../entries/formats/reading.ts";
import { Digest, type DigestFollower } from "../entries/indexes/digest.ts";
import { ALL_DATABASES } from "../entries/keys/databases.ts";
import type { Replica } from "../entries/replica.ts";
import type { Group } from "../replication/group/group.ts";
import type { Node } from "../replication/node/node.ts";
import { listPage } from "./list-page.ts";

export function sumOver({ groups }: Node, count: (group: Group) => number): number {
  return groups.values().reduce((sum, group) => sum + count(group), 0);
}

export function countersOf(node: Node): NodeCounters {
  return {
    elections: sumOver(node, ({ counters }) => counters.elections),
    fenced: sumOver(node, ({ counters }) => counters.fenced),
    pendingWrites: sumOver(node, ({ counters }) => counters.pendingWrites),
    pendingBytes: sumOver(node, ({ counters }) => counters.pendingBytes),
    pendingLosses: sumOver(node, ({ counters }) => counters.pendingLosses),
  };
}

/**
 * Computes a digest of the groups' keys in steps. Each step yields the fraction (0 to 1) of the
 * current replica that is done. `follower` may be given only with a single group.
 */
export function* digestOf(
  groups: readonly Group[],
  follower?: DigestFollower,
): Generator<number, KeysDigest> {
  const digest = new Digest();
  for (const group of groups) {
    // Start over if a snapshot has replaced the replica between two steps.
    for (let hashed: Replica | undefined; hashed !== group.replica;) {
      hashed = group.replica;
      const own = yield* hashed.digesting(follower);
      if (hashed === group.replica) digest.addAll(own);
    }
  }
  const otherDatabases = ALL_DATABASES.filter(
    (database) =>
      database > 0 && groups.some((group) => group.reads.databaseStats(database).keys > 0),
  );
  const others = otherDatabases.length > 0 && { otherDatabases };
  return { keys: digest.keys, digest: digest.toHex(), ...others };
}

/**
 * Yields every live key of the database, in no particular order. Yields undefined while it skips
 * deleted and expired keys, so that the caller can pause there too.
 */
export function* walkEntries({ groups }: Node, database = 0): Generator<ReadEntry | undefined> {
  for (const group of groups.values()) {
    if (!group.rolledBack) yield* group.reads.entries(database);
  }
}

/** How many keys are read at once. The replicas may change between pages. */
const PAGE_KEYS = 1_000;

/**
 * Yields the live keys of all local replicas in key order, and undefined where the caller can
 * pause.
 */
export function* walkKeys({ groups, clock }: Node): Generator<string | undefined> {
  let after: string | null = null;
  do {
    const page = { prefix: "", after, limit: PAGE_KEYS, values: false };
    const copies = [...groups.values()].filter(({ rolledBack }) => !rolledBack);
    for (const { replica } of copies) yield* replica.indexes.inKeyOrder([]);
    const walks = copies.map((group) => group.reads.walk.bind(group.reads));
    const { items, next }: ListPage = listPage(walks, page, clock);
    if (items.length === 0 && next !== null) yield undefined;
    for (const { key } of items) yield key;
    after = next;
  } while (after !== null);
}
