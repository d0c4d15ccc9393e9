/** One sentence on how a group is, as one of its nodes sees it. */
import { count, list } from "../base/words.ts";
import type { Headline } from "./cluster-headline.ts";
import { type NodeStatus, riskOf } from "./node-status.ts";

const FOLLOWING: Headline = {
  tone: "ok",
  title: "All is well.",
  sentence: "It follows its leader.",
};

/** What stands out, the worst first. */
export function groupHeadline(status: NodeStatus): Headline {
  const { role, ready, reason, possibleLoss } = status;
  if (!ready) return { ...notReady(status), sentence: reason ?? "" };
  if (possibleLoss.length > 0) {
    return { tone: "bad", title: "Writes may have been lost.", sentence: possibleLoss.join(" ") };
  }
  if (role === "worker") return workerHeadline(status);
  const headline = role === "leader" ? leaderHeadline(status) : FOLLOWING;
  const risk = riskOf(status, status.writeQuorum);
  if (risk === undefined) return headline;
  const title = headline.tone === "ok" ? "No safe failover." : headline.title;
  return { tone: "warn", title, sentence: risk };
}

/** The node itself says why. */
function notReady(status: NodeStatus): Pick<Headline, "tone" | "title"> {
  const { role, synced, controllerState } = status;
  if (role === "leader") return { tone: "bad", title: "Writes are refused." };
  if (role === "candidate") return { tone: "warn", title: "It does not lead yet." };
  if (controllerState === "refused") {
    return { tone: "bad", title: "The controller refuses this worker." };
  }
  return { tone: synced ? "bad" : "warn", title: "Not ready." };
}

function leaderHeadline({ followers, writeQuorum }: NodeStatus): Headline {
  const missing = followers.filter(({ connected, synced }) => !(connected && synced));
  const all = count(followers.length, "follower");
  const sentence = `A write waits for ${writeQuorum ?? 0} of ${all}.`;
  if (missing.length === 0) return { tone: "ok", title: "All is well.", sentence };
  const [verb, names] = [missing.length === 1 ? "is" : "are", missing.map(({ node }) => node)];
  return { tone: "warn", title: `${list(names)} ${verb} not there.`, sentence };
}

function workerHeadline({ controllerState, controllerReason }: NodeStatus): Headline {
  if (controllerState === "heard") {
    const sentence = "Any key can be written and read here; the right worker is asked.";
    return { tone: "ok", title: "All is well.", sentence };
  }
  const why = controllerReason ?? "";
  const sentence = `Reads and writes go on without it; only failover waits. ${why}`.trim();
  return { tone: "warn", title: "The controller is not heard.", sentence };
}
