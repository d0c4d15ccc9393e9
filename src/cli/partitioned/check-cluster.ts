/** `kvnode check` for a partitioned cluster: compares the replicas of each partition. */
import type { WorkerView } from "../../api/status.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { countDifferences, type Differences } from "../compare-dumps.ts";
import { areEqual, findDifferences, printDifferences, showCounts } from "../compare-replicas.ts";
import { colors, count, printJson, printLine, printNote, printTable } from "../output.ts";
import type { PartitionedCluster } from "./cluster-status.ts";
import {
  atMost,
  type ComparedCluster,
  type ComparedPartition,
  comparePartitions,
  type PartitionReplica,
} from "./compare-partitions.ts";

/** How each replica differs from its partition's reference replica. */
type AllDifferences = ReadonlyMap<PartitionReplica, Differences>;

/** How many partitions are compared key by key at the same time. */
const DUMPS_MAX = 4;
const PARTITIONS_NAMED = 10;

/** Throws CommandError if replicas differ or are unreachable, or if a partition is lost. */
export async function checkCluster(
  cluster: PartitionedCluster,
  { waitMs, json }: { readonly waitMs: number; readonly json: boolean },
): Promise<void> {
  if (cluster.status.partitions.length === 0) {
    throw new CommandError(
      "The partitions have not been placed yet: the controller is waiting for its workers.",
      EXIT.no,
    );
  }
  const compared = await comparePartitions(cluster, waitMs);
  const differing = compared.partitions.filter(({ copies }) => !areEqual(copies));
  const found = await atMost(DUMPS_MAX, differing, compareDumpsOf);
  const differences = new Map(found.flatMap((each) => [...each]));
  if (json) printJson(toJson(compared, differing, differences));
  else printCluster(compared, differences);
  conclude(cluster, compared, differing, json);
}

function conclude(
  { status }: PartitionedCluster,
  { partitions }: ComparedCluster,
  differing: readonly ComparedPartition[],
  json: boolean,
): void {
  const lost = partitions.filter(({ state }) => state === "lost");
  if (lost.length > 0) {
    throw new CommandError(
      `${count(lost.length, "partition")} (${listOf(lost)}) can't serve requests: more ` +
        "replicas are missing than the write quorum tolerates. " +
        `${status.advice ?? "Start the missing workers with their data directories."}`,
      EXIT.no,
    );
  }
  if (differing.length > 0) {
    throw new CommandError(
      `The replicas of ${count(differing.length, "partition")} differ (${listOf(differing)}).`,
      EXIT.no,
    );
  }
  const silent = partitions.flatMap(({ copies }) => copies.filter(({ problem }) => problem));
  if (silent.length > 0) {
    const names = [...new Set(silent.map(({ worker }) => worker))].sort().join(", ");
    throw new CommandError(
      `The reachable replicas are equal, but ${names} can't be reached.`,
      EXIT.unreachable,
    );
  }
  if (json) return;
  const copies = partitions.reduce((sum, each) => sum + each.copies.length, 0);
  const keys = partitions.reduce((sum, each) => sum + (each.copies[0]?.keys ?? 0), 0);
  const all =
    partitions.length === 1 ? "The only partition is" : `All ${partitions.length} partitions are`;
  printLine(`${all} equal in all ${count(copies, "replica")}: ${count(keys, "key")}.`);
  const replicas = status.cluster?.replicas ?? 0;
  const few = partitions.filter((each) => each.copies.length < replicas);
  if (few.length > 0) {
    printNote(
      colors.yellow(
        `${count(few.length, "partition")} of ${partitions.length} have fewer than ` +
          `${count(replicas, "replica")}: start another worker.`,
      ),
    );
  }
}

function listOf(partitions: readonly ComparedPartition[]): string {
  const shown = partitions.slice(0, PARTITIONS_NAMED).map(({ partition }) => partition);
  return shown.join(", ") + (partitions.length > shown.length ? ", …" : "");
}

/** The reference is the primary or, if that did not respond, the first replica that did. */
async function compareDumpsOf({ copies }: ComparedPartition): Promise<AllDifferences> {
  const answered = copies.filter(({ digest }) => digest !== undefined);
  const reference = answered.find(({ primary }) => primary) ?? answered[0];
  if (reference === undefined) return new Map();
  const others = answered.filter(({ digest }) => digest !== reference.digest);
  return findDifferences(reference, others);
}

function printCluster({ workers, partitions }: ComparedCluster, differences: AllDifferences): void {
  const rows = workers.map((worker) => rowOf(worker, partitions, differences));
  printTable(["WORKER", "ADDRESS", "COPIES", "KEYS", "MISSING", "EXTRA", "STALE", "STATE"], rows);
  for (const [{ worker, partition }, found] of differences) {
    const where = `${worker}, partition ${partition}`;
    printDifferences(`${where}, `, found);
    if (countDifferences(found) === 0) {
      printLine(
        `${where}: the keys converged during the comparison, or differ only in their epochs.`,
      );
    }
  }
}

function rowOf(
  { id, address, status }: WorkerView,
  partitions: readonly ComparedPartition[],
  differences: AllDifferences,
): string[] {
  const copies = partitions.flatMap((each) => each.copies.filter(({ worker }) => worker === id));
  const counts = showCounts(copies.flatMap((copy) => differences.get(copy) ?? []));
  const keys = copies.reduce((sum, copy) => sum + (copy.keys ?? 0), 0);
  const silent = copies.some(({ problem }) => problem !== undefined);
  const state = silent ? colors.red("unreachable") : status;
  return [id, address, String(copies.length), String(keys), ...counts, state];
}

function toJson(
  { workers, partitions }: ComparedCluster,
  differing: readonly ComparedPartition[],
  differences: AllDifferences,
): unknown {
  const answered = partitions.every(({ copies }) => copies.every(({ digest }) => digest));
  const lost = partitions.some(({ state }) => state === "lost");
  return {
    equal: differing.length === 0 && answered && !lost,
    workers: workers.map(({ id, address, status }) => ({ id, address, status })),
    partitions: partitions.map(({ partition, state, missing, copies }) => ({
      partition,
      state,
      missing,
      copies: copies.map((copy) => {
        const { worker, primary, keys, digest, problem } = copy;
        return { worker, primary, keys, digest, problem, ...differences.get(copy) };
      }),
    })),
  };
}
