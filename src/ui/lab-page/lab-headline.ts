/** The one-line summary of the cluster's health on the faults page. */
import { count, list } from "../../base/words.ts";
import { clusterHeadline, type Headline } from "../cluster-headline.ts";
import { type LabState, leaderOf } from "./lab-state.ts";

const NO_LEADER =
  "Local reads still work, but writes are refused. Restart the leader or promote another node.";

const NO_CONTROLLER = "Reads and writes continue, but there is no failover if a worker fails now.";

/** Reports the most serious condition. */
export function headlineOf(state: LabState): Headline {
  const { nodes, links, partitioned } = state;
  if (nodes.length === 0) return { tone: "warn", title: "Loading …", sentence: "" };
  const usual = partitioned ? ofWorkers(state) : ofGroup(state);
  if (usual.tone === "bad") return usual;
  const { sentence } = usual;
  const away = nodes.filter(({ status }) => status === undefined).map(({ name }) => name);
  const verb = away.length === 1 ? "is" : "are";
  if (away.length > 0)
    return { tone: "warn", title: `${list(away)} ${verb} not responding.`, sentence };
  if (usual.tone === "ok" && links.length > 0) {
    return { tone: "warn", title: `${count(links.length, "link")} cut or delayed.`, sentence };
  }
  return usual;
}

function ofGroup(state: LabState): Headline {
  const leader = leaderOf(state);
  if (leader === undefined)
    return { tone: "bad", title: "There is no leader.", sentence: NO_LEADER };
  const { ready, reason, writeQuorum } = leader.status ?? {};
  if (ready === false) {
    return { tone: "bad", title: "Writes are refused.", sentence: reason ?? "" };
  }
  const quorum = `${writeQuorum} of ${state.nodes.length - 1} followers`;
  const sentence = `A write to ${leader.name} waits for ${quorum}.`;
  return { tone: "ok", title: "Healthy.", sentence };
}

function ofWorkers({ cluster }: LabState): Headline {
  if (cluster !== undefined) return clusterHeadline(cluster);
  return { tone: "warn", title: "The controller is not responding.", sentence: NO_CONTROLLER };
}
