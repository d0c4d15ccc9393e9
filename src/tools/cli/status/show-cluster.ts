/** The output of `kvnode status` for a partitioned cluster. */
import { progressInWords } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type {
  CatchUp,
  ControllerStatus,
  MemberView,
  PartitionView,
  WorkerView,
} from "#core/contracts/api/status.ts";
import { workerCatchUps } from "#server/diagnosis/catch-up.ts";
import { adviceOf, refusalsOf, warningsOf } from "#server/diagnosis/cluster-notes.ts";
import { incompleteUpgrade } from "#server/diagnosis/group-advice.ts";
import { note } from "#server/diagnosis/note.ts";
import type { WorkerReports } from "#server/diagnosis/survey.ts";
import { colors, count, printable, printJson, printLine, printTable } from "../io/output.ts";
import type { PartitionedCluster } from "../nodes/discovery.ts";
import { printNotes, printResources, releaseOf, resourcesJson } from "./common.ts";

/** The most partitions that are listed without --partitions. */
const PARTITIONS_SHOWN = 10;

/** The states that a worker reports for its replicas, with their labels, most serious first. */
const ACTIVITIES = [
  ["rolledBack", "rolled back"],
  ["rebuilding", "rebuilding"],
  ["catchingUp", "catching up"],
] as const;

/**
 * Prints the workers, a summary, and the unhealthy partitions. With `all`, it lists every
 * partition.
 */
export function showCluster(
  { controller, status }: PartitionedCluster,
  reports: WorkerReports,
  { all, json, silent = [] }: Readonly<{ all: boolean; json: boolean; silent?: Note[] }>,
): void {
  const warnings = [...silent, ...warningsOf(status, reports)];
  const advice = adviceOf(status, reports);
  const refused = refusalsOf(status);
  if (json) {
    const { cluster, partitions, moving, upgraded = null } = status;
    const workers = status.workers.map((worker) => ({
      ...resourcesJson(reports.statuses.get(worker.id)),
      ...worker,
      loading: reports.loading.includes(worker.id),
    }));
    const notes = advice === undefined ? warnings : [...warnings, note(advice)];
    const { url } = controller;
    const shown = { controller: url, cluster, workers, partitions, moving, refused, upgraded };
    printJson({ ...shown, controllerRelease: releaseOf(status), election: status.election, notes });
    return;
  }
  const { leader, etcd, standbys = [] } = status.election ?? {};
  printLine(`${status.node} at ${leader?.address ?? controller.url}: ${describeCluster(status)}`);
  printLine(printable(`${status.node} runs release ${releaseOf(status)}.`));
  if (etcd !== undefined) {
    const state = etcd.problem === null ? "is working" : "is failing";
    printLine(
      `${status.node} leads the controllers. etcd at ${etcd.endpoints.join(", ")} ${state}.`,
    );
    for (const { id, address } of standbys) printLine(printable(`${id} at ${address} stands by.`));
  }
  printLine("");
  if (status.workers.length > 0) {
    const headings = ["WORKER", "ADDRESS", "COPIES", "PRIMARY OF", "HEARTBEAT", "STATE"];
    const catchUps = workerCatchUps(reports);
    const rows = status.workers.map((one) => rowOfWorker(one, reports, catchUps.get(one.id)));
    printTable(headings, rows);
    printResources([...reports.statuses.values()]);
    printLine("");
  }
  for (const { id, message } of refused) {
    printLine(colors.red(printable(`${id} was rejected: ${message}`)));
  }
  printLine(summaryOf(status));
  showPartitions(status, all);
  if (status.upgradeWaitsFor?.length) {
    printLine(printable(incompleteUpgrade(status.upgradeWaitsFor)));
  }
  if (advice !== undefined) printLine(colors.red(printable(advice)));
  printNotes(warnings);
}

function describeCluster({ cluster, workers }: ControllerStatus): string {
  if (cluster === null || workers.length === 0) return "no worker has registered yet";
  const { partitions, replicas, writeQuorum } = cluster;
  return (
    `${count(partitions, "partition")} with ${count(replicas, "replica")} each, writes need ` +
    `${writeQuorum}`
  );
}

/** For example, `64 partitions: 60 ok, 4 moving`. */
export function summaryOf({ partitions }: Pick<ControllerStatus, "partitions">): string {
  const states = Map.groupBy(partitions, ({ state }) => state);
  if (states.size === 0) return "The partitions have not been placed yet.";
  const parts = [...states]
    .sort(([a], [b]) => Number(b === "ok") - Number(a === "ok") || (a < b ? -1 : 1))
    .map(([state, { length }]) => paint(state, `${length} ${state}`));
  return `${count(partitions.length, "partition")}: ${parts.join(", ")}`;
}

function showPartitions(status: ControllerStatus, all: boolean): void {
  const partitions = status.partitions.filter(({ state }) => all || state !== "ok");
  if (partitions.length === 0) return;
  const shown = all ? partitions : partitions.slice(0, PARTITIONS_SHOWN);
  printLine("");
  printTable(["PARTITION", "GENERATION", "PRIMARY", "OTHERS", "STATE"], shown.map(rowOfPartition));
  const more = partitions.length - shown.length;
  if (more > 0) printLine(`and ${more} more: use --partitions to list all`);
}

function rowOfWorker(
  worker: WorkerView,
  { statuses, loading }: WorkerReports,
  catchUp: CatchUp | undefined,
): string[] {
  const { id, address, partitions, primaries, heartbeatAgeMs, status } = worker;
  const age = heartbeatAgeMs === null ? "never" : `${showAge(heartbeatAgeMs)} ago`;
  const own = statuses.get(id);
  const activity = ACTIVITIES.find(([field]) => own?.[field])?.[1];
  const progress = catchUp ? `: ${progressInWords(catchUp)}` : "";
  // The controller notices a frozen worker only after HEARTBEAT_TIMEOUT.
  const silence = status === "up" && !own ? colors.yellow("; unreachable from here") : "";
  const state = loading.includes(id)
    ? colors.yellow("loading its data")
    : paint(status) + silence + (activity ? colors.yellow(`, ${activity}${progress}`) : "");
  return [id, address, String(partitions), String(primaries), age, state];
}

function showAge(ms: number): string {
  const seconds = Math.round(ms / 100) / 10;
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}

function rowOfPartition(answer: PartitionView): string[] {
  const { partition, generation, primary, members, state } = answer;
  const others = members.filter(({ role }) => role !== "primary").map(showMember);
  return [
    String(partition),
    String(generation),
    primary ?? "none",
    others.join(", "),
    paint(state),
  ];
}

/** A synced replica is shown by its name only. */
function showMember({ id, role, state, lagEntries }: MemberView): string {
  const lag = state === "catching up" && lagEntries !== null ? `, ${lagEntries} behind` : "";
  if (role === "replica" && state === "synced") return id;
  return `${id} (${role === "replica" ? "" : `${role}, `}${state}${lag})`;
}

/** Colors the state of a partition or a worker. */
function paint(state: string, text = state): string {
  if (state === "ok" || state === "up") return colors.green(text);
  return state === "lost" || state === "down" ? colors.red(text) : colors.yellow(text);
}
