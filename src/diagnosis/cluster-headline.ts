/** The one-line summary of a cluster's health. */

import type { Finding } from "../api/overview.ts";
import type { ControllerStatus } from "../api/status.ts";
import { count, list } from "../base/words.ts";

/** Reports the most serious condition. */
export function clusterHeadline(status: ControllerStatus): Finding {
  const { workers, partitions, problem, refused } = status;
  if (problem !== null) {
    return { tone: "bad", title: "The controller can't make decisions.", sentence: problem };
  }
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
  const work = statesInWords(status);
  if (away !== "" || work !== "") {
    const served = `Failover is complete: ${replicasInWords(status)}.`;
    const sentence = work === "" ? served : work;
    return { tone: "warn", title: away === "" ? "Changes in progress." : away, sentence };
  }
  if (partitions.length === 0) {
    const wait = `${count(workers.length, "worker")} registered. Partitions are assigned next.`;
    return { tone: "warn", title: "Starting.", sentence: wait };
  }
  return { tone: "ok", title: "Healthy.", sentence: `${capital(replicasInWords(status))}.` };
}

/** For example, `all 64 partitions have 3 replicas on 4 workers`. */
function replicasInWords({ partitions, cluster, workers }: ControllerStatus): string {
  const up = workers.filter((worker) => worker.status !== "down").length;
  const copies = count(Math.min(cluster?.replicas ?? 0, up), "replica");
  return `all ${count(partitions.length, "partition")} have ${copies} on ${count(up, "worker")}`;
}

function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

/** For example, `16 partitions taking over, 3 partitions moving.`, most urgent first, or "". */
function statesInWords({ partitions }: ControllerStatus): string {
  const numbers = new Map<string, number>();
  for (const { state } of partitions) {
    if (state !== "ok") numbers.set(state, (numbers.get(state) ?? 0) + 1);
  }
  const parts = [...numbers]
    .toSorted(([one], [other]) => urgency(one) - urgency(other))
    .map(([state, number]) => `${count(number, "partition")} ${state}`);
  return parts.length === 0 ? "" : `${parts.join(", ")}.`;
}

const BY_URGENCY = ["taking over", "under-replicated", "catching up", "moving"];

function urgency(state: string): number {
  const index = BY_URGENCY.indexOf(state);
  return index < 0 ? BY_URGENCY.length : index;
}
