/** Deletes all keys with a prefix, by asking each partition's leader for a batch at a time. */

import { KvError } from "#base/errors.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { count } from "#base/text/words.ts";
import type {
  DeletedBatch,
  DeletePrefixOptions,
  DeleteStep,
} from "../../contracts/requests/prefixes.ts";

/** How many partitions have a batch in progress at a time. */
const PARTITIONS_AT_ONCE = 8;

export interface DeleteTarget {
  readonly clock: Pick<ProcessClock, "scheduler">;
  /** The partitions that may have keys with the prefix. */
  readonly partitions: readonly number[];
  deleteBatch(step: DeleteStep): Promise<DeletedBatch>;
}

/**
 * Deletes every key with the prefix that was acknowledged before this call, and resolves to their
 * number. A failure after the first deletion is reported as `interrupted`.
 */
export async function deletePrefix(
  { clock, partitions, deleteBatch }: DeleteTarget,
  { prefix, signal, onProgress }: DeletePrefixOptions,
): Promise<number> {
  // Do not count this request as client activity, which slows background work. Each leader paces
  // its own batches.
  clock.scheduler.pacer.discountRequest();
  const errors: unknown[] = [];
  let deleted = 0;
  let steps = partitions.map((partition): DeleteStep => ({ partition, prefix, cursor: null }));

  async function runSteps(due: Iterable<DeleteStep>): Promise<void> {
    for (const step of due) {
      try {
        signal.throwIfAborted();
        if (errors.length > 0) return;
        const batch = await deleteBatch(step);
        deleted += batch.deleted;
        if (batch.next !== null) steps.push({ ...step, cursor: batch.next });
        onProgress?.(deleted);
      } catch (error) {
        errors.push(error);
      }
    }
  }

  // The first round deletes nothing. So if a leader is down, the whole request fails before any key
  // is deleted.
  for (let isFirst = true; steps.length > 0; isFirst = false) {
    const due = steps.values();
    const runners = Math.min(steps.length, PARTITIONS_AT_ONCE);
    steps = [];
    await Promise.all(Array.from({ length: runners }, () => runSteps(due)));
    if (errors.length > 0) throw failureOf(errors, isFirst ? undefined : deleted);
  }
  return deleted;
}

/** Returns the error for the client. `deleted` is undefined if no batch has been sent. */
function failureOf(errors: readonly unknown[], deleted: number | undefined): unknown {
  if (!errors.every((error) => error instanceof KvError)) {
    return errors.find((error) => !(error instanceof KvError));
  }
  const unconfirmed = errors.find(({ outcome }) => outcome === "indeterminate");
  const cause = unconfirmed ?? (errors[0] as KvError);
  const { code, status } = cause;
  if (deleted === undefined || (deleted === 0 && unconfirmed === undefined)) {
    if (status !== 504) return cause.with({ outcome: "refused" });
    const message = "The leader was not confirmed in time, so nothing was deleted; try again.";
    return cause.with({ message, outcome: "refused", details: {} });
  }
  // Report `interrupted`, because the cause's own code and status might suggest to the client that
  // nothing was deleted.
  const gone = count(deleted, "key");
  return new KvError({
    code: "interrupted",
    message: `The delete stopped after at least ${gone} (${code}); repeat it to delete the rest.`,
    outcome: "indeterminate",
    details: { deleted, cause: code },
  });
}
