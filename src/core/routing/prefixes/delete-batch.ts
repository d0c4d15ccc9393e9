/**
 * One step of a prefix delete, at the partition's leader.
 *
 * The leader picks the keys from its own replica and deletes them with ordinary transactions. A
 * commit proves that it was still the leader when it picked them, so it missed no acknowledged key.
 */
import { KvError } from "#base/errors.ts";
import type { SharedSteps } from "#base/scheduling/shared-steps.ts";
import type { DeleteCursor, DeletedBatch, DeleteStep } from "../../contracts/requests/prefixes.ts";
import { covers } from "../../entries/keys/internal-keys.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import type { GroupLeader } from "../../replication/leader/group-leader.ts";
import { mergeOrdered } from "../ordered-merge.ts";

/** The most keys in one batch. A batch waits only once, for the commits of all its transactions. */
const BATCH_KEYS_MAX = 1_000;
/** The keys of one transaction, which takes a few tenths of a millisecond to evaluate. */
const PORTION_KEYS = 125;
/**
 * The most bytes of keys and values in one batch. With watchers, the node must decode each deleted
 * value.
 */
const BATCH_BYTES_MAX = 8 * 1024 * 1024;
/** A step ends after passing this many entries, which takes about a millisecond. */
const PASSED_MAX = 2_000;

export interface DeleteTime {
  readonly steps: SharedSteps;
  /** Throws if writes are refused. While they are paused, returns a promise of their resumption. */
  admitWrite(): Promise<unknown> | undefined;
}

export async function deleteBatch(
  leader: GroupLeader,
  step: DeleteStep,
  time: DeleteTime,
): Promise<DeletedBatch> {
  const ordering = leader.replica.indexes.untilKeyOrder(leader.proposer.pacer);
  if (ordering !== undefined) await ordering;
  if (step.cursor === null) leader.proposer.observer?.flushing(step.prefix);
  const pick = () => pickKeys(leader, step);
  const { keys, next } = step.cursor === null ? pick() : await time.steps.run(pick);
  if (keys.length === 0) {
    // Confirms the leadership, like any linearizable read.
    await leader.engine.read("");
    return { deleted: 0, next };
  }
  const outcomes = await deleteKeys(leader, keys, time);
  const counts = outcomes.filter((outcome) => typeof outcome === "number");
  const errors = outcomes.filter((outcome) => typeof outcome !== "number");
  const unknown = errors.find((it) => !(it instanceof KvError) || it.outcome === "indeterminate");
  if (unknown !== undefined || counts.length === 0) throw unknown ?? errors[0];
  // Some transactions succeeded, so do not throw a refusal, which would say that nothing was
  // deleted. Keep the cursor instead, so that the next step picks the refused keys again.
  const deleted = counts.reduce((sum, count) => sum + count);
  return { deleted, next: errors.length > 0 ? step.cursor : next };
}

/** Resolves to each transaction's error, or the number of keys that it deleted. */
async function deleteKeys(leader: GroupLeader, keys: string[], { steps, admitWrite }: DeleteTime) {
  const outcomes: Promise<number | Error>[] = [];
  async function deletePortion(): Promise<number> {
    const operations = keys.splice(0, PORTION_KEYS).map((key) => ({ do: "delete", key }) as const);
    const { results } = await leader.engine.execute({ conditions: [], operations, silent: true });
    return results.filter(({ existed }) => existed).length;
  }
  function startPortion() {
    const paused = admitWrite();
    if (paused === undefined) outcomes.push(deletePortion().catch((error: Error) => error));
    return paused;
  }
  try {
    while (keys.length > 0) await steps.run(startPortion);
  } catch (error) {
    outcomes.push(Promise.resolve(error as Error));
  }
  return Promise.all(outcomes);
}

function pickKeys(
  leader: GroupLeader,
  { prefix, cursor }: DeleteStep,
): { keys: string[]; next: DeleteCursor | null } {
  const { epoch, sequence, replica, commitWatermark } = leader;
  // Keys written after `sequence` are *new*. At most `newKeysLeft` of them are deleted, so that the
  // delete ends even if clients keep writing. An election renumbers entries, so each new leader
  // resets `sequence` and `newKeysLeft`.
  const start = { epoch, sequence, newKeysLeft: replica.keys + BATCH_KEYS_MAX };
  const from = cursor?.epoch === epoch ? cursor : { ...start, after: cursor?.after ?? null };
  const keys: string[] = [];
  let { newKeysLeft } = from;
  let bytes = 0;
  let passed = 0;
  const { after } = from;
  // Also delete expired keys and keys whose tombstone is uncommitted, because a failover could
  // bring either kind back.
  const tombstones = replica
    .headersAbove(commitWatermark)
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
    passed += entry.passed ?? 1;
    if (keys.length === BATCH_KEYS_MAX || bytes > BATCH_BYTES_MAX || passed >= PASSED_MAX) {
      return { keys, next: { ...from, after: entry.key, newKeysLeft } };
    }
  }
  return { keys, next: null };
}
