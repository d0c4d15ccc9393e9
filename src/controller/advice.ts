/** Advice for the operator about partitions that can't accept writes. */
import type { PartitionView, WorkerView } from "../api/status.ts";
import { allWants, anyOf, list } from "../base/words.ts";

/**
 * Returns a sentence that names the workers to start so that all partitions accept writes again, or
 * undefined if no action is needed. A worker that is up but has lost its data does not help.
 */
export function adviceOn(
  partitions: readonly Pick<PartitionView, "missing" | "needed">[],
  workers: readonly Pick<WorkerView, "id" | "status">[],
): string | undefined {
  const stuck = partitions.filter(({ needed }) => needed > 0);
  if (stuck.length === 0) {
    return undefined;
  }
  const down = new Set(workers.filter(({ status }) => status === "down").map(({ id }) => id));
  const { missing, needed } = allWants(
    stuck.map((each) => ({ ...each, missing: each.missing.filter((id) => down.has(id)) })),
  );
  if (missing.length > 0) {
    return `Start ${anyOf(missing, needed)} with their existing data.`;
  }
  const { missing: blank } = allWants(stuck);
  return `${list(blank)} lost their data: restart them with their original data directories.`;
}
