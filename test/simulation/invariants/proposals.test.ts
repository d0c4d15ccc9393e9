/** Which removals the check of proposals allows a leader to make by itself. */
import { expect, test } from "bun:test";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { Replica } from "#core/entries/replica.ts";
import type { Victims } from "#core/entries/victims.ts";
import type { MemorySettings } from "#core/replication/resources/memory.ts";
import { Proposals } from "./proposals.ts";

const NOW_MS = 1_000;
const ENTRIES = {
  expired: { key: "k", expiresAtMs: NOW_MS },
  expiring: { key: "k", expiresAtMs: NOW_MS + 1 },
  lasting: { key: "k" },
  "expiring in 7": { key: storedKey(7, "k"), expiresAtMs: NOW_MS + 1 },
  "lasting in 7": { key: storedKey(7, "k") },
};

type Removal = (leader: Proposer, tombstones: Victims["tombstones"]) => void;
const REMOVALS: Removal[] = [
  (leader, tombstones) => leader.propose(tombstones, undefined),
  (leader, tombstones) => leader.proposeEviction({ tombstones } as Victims),
];

function removable(
  memory: Partial<MemorySettings>,
  isCommitted: boolean,
  remove: Removal,
): string[] {
  return Object.entries(ENTRIES).flatMap(([name, entry]) => {
    const replica = new Replica();
    replica.apply({ ...entry, value: "1", epoch: 1, sequence: 1 });
    const state = { replica, epoch: 1, sequence: 1, clockMs: () => NOW_MS };
    const parts: Partial<Proposer> = {
      ...state,
      isSingle: true,
      isCommitted: () => isCommitted,
      propose: () => 2,
      proposeEviction: () => {},
    };
    const leader = parts as Proposer;
    const broken: string[] = [];
    new Proposals(memory, (rule) => broken.push(rule)).observe(leader);
    remove(leader, [{ key: entry.key, value: undefined }]);
    return broken.includes("evicted") ? [] : [name];
  });
}

test.each<[Partial<MemorySettings>, string[]]>([
  [{}, ["expired"]],
  [{ eviction: "none", evictionDatabases: [7] }, ["expired"]],
  [{ eviction: "expiring" }, ["expired", "expiring", "expiring in 7"]],
  [{ eviction: "expiring-lru", evictionDatabases: [7] }, ["expired", "expiring in 7"]],
  [{ eviction: "lru", evictionDatabases: [7] }, ["expired", "expiring in 7", "lasting in 7"]],
  [{ eviction: "lru", evictionDatabases: [0] }, ["expired", "expiring", "lasting"]],
])("with %j, a leader may remove only the committed keys %j", (memory, names) => {
  for (const remove of REMOVALS) {
    expect(removable(memory, true, remove)).toEqual(names);
    expect(removable(memory, false, remove)).toEqual([]);
  }
});
