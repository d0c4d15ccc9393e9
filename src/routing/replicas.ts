/** Totals and scans over all of a node's replicas. */
import type { NodeCounters } from "../api/service.ts";
import { Digest } from "../entries/digest.ts";
import type { ReadEntry, ReadPurpose } from "../entries/reading.ts";
import type { Group } from "../replication/group.ts";
import type { Node } from "../replication/node.ts";
import { mergeOrdered } from "./ordered-merge.ts";

/** Adds up a number over the replicas. */
export function sumOver({ groups }: Node, count: (group: Group) => number): number {
  return groups.values().reduce((sum, group) => sum + count(group), 0);
}

/** The counters that every node has. */
export function countersOf(node: Node): NodeCounters {
  return {
    elections: sumOver(node, ({ elections }) => elections),
    fenced: sumOver(node, ({ deposed }) => deposed),
    pendingWrites: sumOver(node, ({ leader }) => leader?.pendingCount ?? 0),
    pendingBytes: sumOver(node, ({ leader }) => leader?.pendingBytes ?? 0),
    pendingLosses: sumOver(node, ({ pendingLosses }) => pendingLosses),
  };
}

/** See KvService.digest. */
export function* digestOf(node: Node): Generator<undefined, { keys: number; digest: string }> {
  const digest = new Digest();
  for (const { replica } of node.groups.values()) digest.addAll(yield* replica.digesting());
  return { keys: digest.keys, digest: digest.toHex() };
}

/** See KvService.entries. */
export function* entriesOf({ groups }: Node, purpose?: ReadPurpose): Generator<ReadEntry> {
  for (const group of groups.values()) {
    if (!group.rolledBack) yield* group.readAll(group.replica.live(), purpose);
  }
}

/** How many keys are read at once. The replicas may change between pages. */
const PAGE_KEYS = 1_000;

/** Yields the live keys of all local replicas, in order. It is safe to consume during writes. */
export function* keysOf({ groups }: Node): Generator<string> {
  for (let after: string | null = null; ; ) {
    const page: string[] = [];
    const copies = [...groups.values()].filter(({ rolledBack }) => !rolledBack);
    const range = { prefix: "", after };
    for (const { key } of mergeOrdered(copies.map(({ replica }) => replica.ordered(range)))) {
      page.push(key);
      if (page.length === PAGE_KEYS) {
        break;
      }
    }
    yield* page;
    if (page.length < PAGE_KEYS) {
      return;
    }
    after = page[page.length - 1] ?? null;
  }
}
