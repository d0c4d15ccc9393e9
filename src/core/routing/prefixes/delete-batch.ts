/**
 * One step of a prefix delete, at the partition's leader.
 *
 * The leader picks the keys from its own replica and deletes them with an ordinary transaction. The
 * commit proves that it was still the leader when it picked them, so it missed no acknowledged key.
 */
import type { DeleteCursor, DeletedBatch, DeleteStep } from "../../contracts/requests/prefixes.ts";
import { covers } from "../../entries/keys/internal-keys.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import type { GroupLeader } from "../../replication/leader/group-leader.ts";
import { mergeOrdered } from "../ordered-merge.ts";

/** The most keys in one batch. It takes a few milliseconds to evaluate. */
const BATCH_KEYS_MAX = 1_000;
/** A batch also ends at this size of its keys and values, which watchers make the node decode. */
const BATCH_BYTES_MAX = 8 * 1024 * 1024;
/** A step ends after passing this many entries, which takes a few milliseconds. */
const PASSED_MAX = 20_000;

export async function deleteBatch(leader: GroupLeader, step: DeleteStep): Promise<DeletedBatch> {
  if (step.cursor === null) leader.proposer.observer?.flushes(step.prefix);
  const { keys, next } = pickKeys(leader, step);
  if (keys.length === 0) {
    // Confirms the leadership, like any linearizable read.
    await leader.engine.read("");
    return { deleted: 0, next };
  }
  const operations = keys.map((key) => ({ do: "delete", key }) as const);
  const { results } = await leader.engine.execute({ conditions: [], operations, silent: true });
  return { deleted: results.filter(({ existed }) => existed).length, next };
}

function pickKeys(
  leader: GroupLeader,
  { prefix, cursor }: DeleteStep,
): { keys: string[]; next: DeleteCursor | null } {
  const { epoch, sequence, replica, commitWatermark } = leader;
  // An election renumbers entries, so a new leader decides again which of them are new.
  const start = { epoch, sequence, newKeysLeft: replica.keys + BATCH_KEYS_MAX };
  const from = cursor?.epoch === epoch ? cursor : { ...start, after: cursor?.after ?? null };
  const keys: string[] = [];
  let { newKeysLeft } = from;
  let bytes = 0;
  let passed = 0;
  const { after } = from;
  // Expired keys and uncommitted tombstones count too: a failover could bring either key back.
  const tombstones = replica
    .outlinesAbove(commitWatermark)
    .filter(({ key, value }) => value === undefined && covers(prefix, key))
    .filter(({ key }) => after === null || compareKeys(key, after) > 0)
    .sort((one, other) => compareKeys(one.key, other.key));
  for (const entry of mergeOrdered([replica.walk({ prefix, after, values: false }), tombstones])) {
    if (cursor === null) return { keys, next: from };
    const isNew = entry.epoch === epoch && entry.sequence > from.sequence;
    if (!isNew || newKeysLeft > 0) {
      keys.push(entry.key);
      bytes += entry.key.length + (entry.valueBytes ?? 0);
      if (isNew) newKeysLeft -= 1;
    }
    passed += 1;
    if (keys.length === BATCH_KEYS_MAX || bytes > BATCH_BYTES_MAX || passed === PASSED_MAX) {
      return { keys, next: { ...from, after: entry.key, newKeysLeft } };
    }
  }
  return { keys, next: null };
}
