/** The one-line summary of a group's health, as one of its nodes sees it. */
import { votingFollowers } from "../api/quorum-risk.ts";
import { count, list } from "../base/words.ts";
import type { Headline } from "./cluster-headline.ts";
import { type NodeStatus, riskOf } from "./status/node-status.ts";

const FOLLOWING: Headline = {
  tone: "ok",
  title: "Healthy.",
  sentence: "This node is following its leader.",
};

/** Reports the most serious condition. */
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

/** Chooses only the title and tone, because the node's status supplies the reason. */
function notReady(status: NodeStatus): Pick<Headline, "tone" | "title"> {
  const { role, synced, controllerState } = status;
  if (status.removed) return { tone: "bad", title: "Not a member." };
  if (role === "leader") return { tone: "bad", title: "Writes are refused." };
  if (role === "candidate") return { tone: "warn", title: "This node is not the leader yet." };
  if (controllerState === "refused") {
    return { tone: "bad", title: "The controller rejects this worker." };
  }
  return { tone: synced ? "bad" : "warn", title: "Not ready." };
}

function leaderHeadline({ followers, writeQuorum }: NodeStatus): Headline {
  const missing = followers.filter(({ connected, synced }) => !(connected && synced));
  const all = count(votingFollowers({ followers }).length, "follower");
  const sentence = `A write waits for ${writeQuorum ?? 0} of ${all}.`;
  if (missing.length === 0) return { tone: "ok", title: "Healthy.", sentence };
  const [verb, names] = [missing.length === 1 ? "is" : "are", missing.map(({ node }) => node)];
  return { tone: "warn", title: `${list(names)} ${verb} down or catching up.`, sentence };
}

function workerHeadline({ controllerState, controllerReason }: NodeStatus): Headline {
  if (controllerState === "heard") {
    const sentence =
      "You can read and write any key here. Requests are forwarded to the right worker.";
    return { tone: "ok", title: "Healthy.", sentence };
  }
  const why = controllerReason ?? "";
  const sentence = `Reads and writes continue without failover. ${why}`.trim();
  return { tone: "warn", title: "The controller is unreachable.", sentence };
}
