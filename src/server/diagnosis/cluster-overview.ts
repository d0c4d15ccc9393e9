/** Turns the status of a controller and its workers into the console's overview and summary. */

import { count, list } from "#base/text/words.ts";
import type { Finding, Overview, OverviewNode } from "#core/contracts/api/overview.ts";
import type { ControllerName, ControllerStatus, WorkerView } from "#core/contracts/api/status.ts";
import { workerCatchUps } from "./catch-up.ts";
import {
  adviceOf,
  refusalsOf,
  standbyWarnings,
  warningsOf,
  workerPairWarnings,
} from "./cluster-notes.ts";
import { note } from "./note.ts";
import { figuresOf, plainNote } from "./overview-parts.ts";
import { unlessCut } from "./pairs.ts";
import type { WorkerReports } from "./survey.ts";

export interface SeenCluster {
  /** The leading controller, or the last one known. */
  readonly controller: ControllerName;
  /** Undefined if no controller responds. */
  readonly status: ControllerStatus | undefined;
  /** Why the controller gave no status, although it responded. */
  readonly unavailable?: string | undefined;
  /** The controller's refusal of the host name under which it was asked. */
  readonly foreignName?: string | undefined;
  readonly workers: readonly Pick<WorkerView, "id" | "address">[];
  readonly reports: WorkerReports;
}

const NO_FIGURES = { epoch: null, lagEntries: null, partitions: null, ...figuresOf(undefined) };

/** Describes the cluster. Without a controller, it goes by what the workers report. */
export function clusterOverview(seen: SeenCluster): Overview {
  const { controller, status, unavailable, foreignName, reports } = seen;
  const workers = seen.workers.toSorted((one, other) =>
    one.id.localeCompare(other.id, "en", { numeric: true }),
  );
  const lags = lagsOf(status);
  const catchUps = workerCatchUps(reports);
  const views = new Map(status?.workers.map((view) => [view.id, view]));
  const nodes = workers.map(({ id, address }): OverviewNode => {
    const view = views.get(id);
    const own = reports.statuses.get(id);
    const catchUp = catchUps.get(id);
    const counts = own && { primaries: own.primaries, replicas: own.partitions.length };
    return {
      name: id,
      address,
      role: "worker",
      epoch: null,
      lagEntries: lags.get(id) ?? null,
      ...(catchUp && { catchUp }),
      state: stateOf(view, own),
      partitions: view
        ? { primaries: view.primaries, replicas: view.partitions }
        : (counts ?? null),
      ...figuresOf(own),
    };
  });
  const advice = status && adviceOf(status, reports);
  const down = nodes.filter(({ state }) => state === "down").map((node) => node.name);
  const absent = `Start ${list(down)}, or start a new worker in place of one that is lost.`;
  const { id: name, address } = controller;
  const state = status || foreignName ? "up" : unavailable ? "not ready" : "down";
  const standbys = (status?.election?.standbys ?? []).map(({ id, address }): OverviewNode => {
    // Controllers without NODE_ID share a name.
    const own = id === name ? new URL(address).host : id;
    return { name: own, address, role: "standby", state: "up", ...NO_FIGURES };
  });
  return {
    partitioned: true,
    leader: status ? name : null,
    writeQuorum: status?.cluster?.writeQuorum ?? null,
    headline: status
      ? unlessCut(clusterHeadline(status), workerPairWarnings(status, reports))
      : withoutController(seen, down),
    warnings: [
      ...(status ? warningsOf(status, reports) : []),
      ...(status ? refusalsOf(status) : []).map(({ id, message }) =>
        note(`The worker ${id} was rejected: ${message}`),
      ),
      ...(advice ? [note(advice)] : down.length > 0 ? [note(absent)] : []),
    ].map(plainNote),
    nodes: [{ name, address, role: "controller", state, ...NO_FIGURES }, ...nodes, ...standbys],
    links: workers.map(({ id }) => {
      return { from: name, to: id, up: (views.get(id)?.status ?? "down") !== "down" };
    }),
  };
}

function withoutController(
  { unavailable, foreignName }: SeenCluster,
  down: readonly string[],
): Finding {
  if (foreignName !== undefined) {
    const sentence = `It says: ${foreignName}`;
    return { tone: "warn", title: "The controller withholds its status.", sentence };
  }
  const until = unavailable === undefined ? "you start the controller" : "a controller leads";
  const sentence =
    down.length === 0
      ? `Reads and writes continue, but a failed worker is not replaced until ${until}.`
      : `Partitions led by ${list(down)} can't fail over until ${until}.`;
  if (unavailable !== undefined) {
    return { tone: "bad", title: "No controller leads.", sentence: `${unavailable} ${sentence}` };
  }
  const tone = down.length === 0 ? "warn" : "bad";
  return { tone, title: "The controller is not responding.", sentence };
}

function stateOf(
  view: WorkerView | undefined,
  own: { readonly ready: boolean } | undefined,
): OverviewNode["state"] {
  if (view?.status === "draining") return "draining";
  if (own !== undefined) return own.ready ? "up" : "not ready";
  return view?.status ?? "down";
}

/** Sums the lag of each worker's replicas, in entries. Replicas that are down are left out. */
function lagsOf(status: ControllerStatus | undefined): ReadonlyMap<string, number> {
  const lags = new Map<string, number>();
  for (const { members } of status?.partitions ?? []) {
    for (const { id, state, lagEntries } of members) {
      if (state !== "down") lags.set(id, (lags.get(id) ?? 0) + (lagEntries ?? 0));
    }
  }
  return lags;
}

/** Reports the most serious condition. */
export function clusterHeadline(status: ControllerStatus): Finding {
  const { workers, partitions, problem } = status;
  if (problem !== null) {
    return { tone: "bad", title: "The controller can't make decisions.", sentence: problem };
  }
  const refused = refusalsOf(status);
  const [refusal] = refused;
  if (workers.length === 0 && refusal !== undefined) {
    const title = refused.length === 1 ? "A worker was rejected." : "Workers were rejected.";
    return { tone: "bad", title, sentence: refusal.message };
  }
  if (workers.length === 0) {
    return {
      tone: "warn",
      title: "No worker has registered yet.",
      sentence: "Start workers with CONTROLLER set to the controller's address.",
    };
  }
  const stuck = partitions.filter(({ needed }) => needed > 0);
  if (stuck.length > 0) {
    return {
      tone: "bad",
      title: `${count(stuck.length, "partition")} can't accept writes.`,
      sentence:
        `More replicas are missing than the write quorum tolerates. ${status.advice ?? ""}`.trim(),
    };
  }
  const down = workers.filter((worker) => worker.status === "down").map((worker) => worker.id);
  const away = down.length === 0 ? "" : `${list(down)} ${down.length === 1 ? "is" : "are"} down.`;
  const stall = whyDrainStalls(status);
  if (stall !== undefined) {
    return { tone: "warn", title: "The drain can't finish.", sentence: `${away} ${stall}`.trim() };
  }
  const work = statesInWords(status);
  if (away !== "" || work !== "") {
    const served = `Failover is complete: all ${replicasInWords(status)}.`;
    const sentence = work === "" ? served : work;
    return { tone: "warn", title: away === "" ? "Changes in progress." : away, sentence };
  }
  if (partitions.length === 0) {
    const wait = `${count(workers.length, "worker")} registered. Partitions are assigned next.`;
    return { tone: "warn", title: "Starting.", sentence: wait };
  }
  const sentence = `All ${replicasInWords(status)}.`;
  if (standbyWarnings(status).length > 0) {
    return { tone: "warn", title: "There is no standby controller.", sentence };
  }
  return { tone: "ok", title: "Healthy.", sentence };
}

/** A replica can move only to a worker that has no replica of that partition yet. */
function whyDrainStalls({ workers, cluster }: ControllerStatus): string | undefined {
  const waiting = workers.filter((one) => one.status === "draining" && one.partitions > 0);
  const able = workers.filter((one) => one.status === "up").length;
  const replicas = cluster?.replicas ?? 0;
  if (waiting.length === 0 || able >= replicas) return undefined;
  return (
    `Each partition has ${count(replicas, "replica")}, but only ${count(able, "worker")} can ` +
    `hold one. Start another worker, or stop draining ${list(waiting.map(({ id }) => id))}.`
  );
}

/** For example, `64 partitions have 3 replicas on 4 workers`. */
function replicasInWords({ partitions, cluster, workers }: ControllerStatus): string {
  const up = workers.filter((worker) => worker.status !== "down").length;
  const copies = count(Math.min(cluster?.replicas ?? 0, up), "replica");
  return `${count(partitions.length, "partition")} have ${copies} on ${count(up, "worker")}`;
}

/** For example, `16 partitions taking over, 3 partitions moving.`, most urgent first, or "". */
function statesInWords({ partitions }: ControllerStatus): string {
  const parts = [...Map.groupBy(partitions, ({ state }) => state)]
    .filter(([state]) => state !== "ok")
    .toSorted(([one], [other]) => urgency(one) - urgency(other))
    .map(([state, { length }]) => `${count(length, "partition")} ${state}`);
  return parts.length === 0 ? "" : `${parts.join(", ")}.`;
}

const BY_URGENCY = ["taking over", "under-replicated", "catching up", "moving"];

function urgency(state: string): number {
  const index = BY_URGENCY.indexOf(state);
  return index < 0 ? BY_URGENCY.length : index;
}
