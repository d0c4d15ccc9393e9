/** What needs attention in a partitioned cluster. */

import { list } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type { ControllerStatus, StatusAnswer, WorkerStatus } from "#core/contracts/api/status.ts";
import { clusterWait } from "./catch-up.ts";
import { clockWarnings } from "./clocks.ts";
import { waitForLoading } from "./group-advice.ts";
import { note, notReady, repairs, reportsOf } from "./note.ts";
import { pairWarnings } from "./pairs.ts";
import { resourceWarnings } from "./resources.ts";
import type { WorkerReports } from "./survey.ts";

/**
 * A worker counts as running if its last heartbeat is younger than this. A crashed worker thus
 * stops counting before the other workers report it as unreachable.
 */
const HEARD_MS = 2_000;

/** Returns what needs attention at the controller and at the workers that responded. */
export function warningsOf(status: ControllerStatus, reports: WorkerReports): Note[] {
  const { problem } = status;
  const workers = [...reports.statuses.values()];
  const wait = clusterWait(reports);
  return [
    ...(problem ? [note(`The controller is not ready: ${problem}`)] : []),
    ...standbyWarnings(status),
    ...reportsOf(workers, whyUnheard),
    // Skip the workers that are only behind, which the table of partitions already shows.
    ...reportsOf(workers, (own) => (own.cause?.behind ? [] : notReady(own))),
    ...workerPairWarnings(status, reports),
    ...clockWarnings([status, ...workers]),
    ...resourceWarnings(workers),
    ...reportsOf(workers, ({ possibleLoss }) => lossWarnings(possibleLoss)),
    ...reportsOf(workers, repairs),
    ...(wait === undefined ? [] : [note(wait)]),
  ];
}

export function workerPairWarnings({ workers }: ControllerStatus, { statuses }: WorkerReports) {
  const nodes = workers.map(({ id, address, heartbeatAgeMs }) => {
    const isHeard = heartbeatAgeMs !== null && heartbeatAgeMs < HEARD_MS;
    return { name: id, address, status: statuses.get(id), isHeard };
  });
  return pairWarnings(nodes);
}

export function standbyWarnings({ node, election }: ControllerStatus): Note[] {
  if (election?.standbys?.length !== 0) return [];
  const message =
    `warning: No standby controller is connected to etcd, so none takes over if ${node} fails. ` +
    "Start one with the same CONTROLLER_STORE and CLUSTER.";
  return [note(message)];
}

/**
 * Returns a warning if the worker can't reach its controller. Such a worker stays ready, although
 * the controller considers it down.
 */
function whyUnheard({ controllerReason: why, reason }: StatusAnswer<WorkerStatus>): string[] {
  return why && !reason?.includes(why) ? [`warning: ${why}`] : [];
}

/**
 * Turns reports of possibly lost writes into warnings. Hundreds of partitions may report a loss, so
 * all get the same text, except those whose message names a file to import.
 */
function lossWarnings(losses: readonly string[]): string[] {
  return losses.map((loss) =>
    loss.includes(" import ")
      ? `warning: ${loss}`
      : "warning: Acknowledged writes may be lost; see possibleLoss in the worker's /status.",
  );
}

/**
 * The workers that the controller has rejected. A controller that is too old to name its release
 * may mistake an upgraded worker for an older one, so its advice on upgrades is replaced.
 */
export function refusalsOf({ refused, release }: ControllerStatus): ControllerStatus["refused"] {
  if (release !== undefined) return refused;
  const message =
    "The controller's release is too old for a rolling upgrade; stop all nodes, upgrade them " +
    "all, and start them again (if they keep no data on disk, take a backup first and restore it " +
    "afterward).";
  return refused.map((one) => (one.error === "upgrade_first" ? { ...one, message } : one));
}

/**
 * Extends the controller's advice with what only the workers know: whether they are loading, and
 * whether they have disks.
 */
export function adviceOf(status: ControllerStatus, reports: WorkerReports): string | undefined {
  if (!status.advice) return undefined;
  const problem = "Some partitions cannot accept writes.";
  const stuck = status.partitions.filter(({ needed }) => needed > 0);
  const absent = status.workers
    .filter(({ id, status: state }) => {
      return state === "down" && stuck.some(({ missing }) => missing.includes(id));
    })
    .map(({ id }) => id);
  const loading = absent.filter((id) => reports.loading.includes(id));
  if (loading.length > 0) return `${problem} ${waitForLoading(loading)}`;
  const workers = [...reports.statuses.values()];
  if (absent.length > 0 && workers.length > 0 && workers.every(({ durable }) => !durable)) {
    return (
      `${problem} Start or reconnect ${list(absent, absent.length)}. A stopped worker that ran ` +
      "in memory has lost its data, so acknowledged writes may be lost."
    );
  }
  const lastResort = stuck.some(({ state }) => state === "lost")
    ? " If that data is permanently lost, restore a backup into a new cluster."
    : "";
  return `${problem} ${status.advice}${lastResort}`;
}
