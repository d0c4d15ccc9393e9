/** The one-line summary of a group's health. */
import type { Finding } from "../api/overview.ts";
import { quorumRisk, votingFollowers } from "../api/quorum-risk.ts";
import type { StatusAnswer } from "../api/status.ts";
import { count, list } from "../base/words.ts";
import { type Group, type Member, uniqueName } from "./group.ts";

/** Reports the most serious condition. The notes say what to do about it. */
export function groupHeadline({ members, leader, removed }: Group): Finding {
  const statuses = members.flatMap(({ status }) => status ?? []);
  if (removed !== undefined) {
    return { tone: "bad", title: "Not a member.", sentence: removed.status?.reason ?? "" };
  }
  if (leader?.status === undefined) return withoutLeader(statuses);
  const { ready, reason } = leader.status;
  if (ready === false) return { tone: "bad", title: "Writes are refused.", sentence: reason ?? "" };
  if (statuses.some(({ possibleLoss }) => possibleLoss.length > 0)) {
    const sentence = "The warnings below say which.";
    return { tone: "bad", title: "Writes may have been lost.", sentence };
  }
  return withLeader(leader.status, members);
}

function withoutLeader(statuses: readonly StatusAnswer[]): Finding {
  const following = statuses.find(({ role, ready }) => role === "follower" && ready);
  if (following !== undefined) {
    const sentence = `${following.node} still follows ${following.leader}.`;
    return { tone: "warn", title: "The leader is not responding.", sentence };
  }
  const isElecting = statuses.some(({ role }) => role === "candidate");
  const title = isElecting ? "An election is in progress." : "There is no leader.";
  return { tone: "bad", title, sentence: "Writes are refused until a node leads." };
}

function withLeader(status: StatusAnswer, all: readonly Member[]): Finding {
  const { members, automaticFailover = false } = status;
  const writeQuorum = status.writeQuorum ?? 0;
  const voters = count(votingFollowers(status).length, "follower");
  const sentence = `A write waits for ${writeQuorum} of ${voters}.`;
  const down = all.filter(({ follower }) => follower?.connected === false);
  const missing = down.length > 0 ? down : all.filter(({ follower }) => follower?.synced === false);
  if (missing.length > 0) {
    const names = missing.map((one) => uniqueName(one, all));
    const who = `${list(names)} ${names.length === 1 ? "is" : "are"}`;
    const title = `${who} ${down.length > 0 ? "not connected" : "catching up"}.`;
    return { tone: "warn", title, sentence };
  }
  const isRisky = quorumRisk({ nodes: members.length, writeQuorum, automaticFailover });
  if (isRisky) return { tone: "warn", title: "No safe failover.", sentence };
  return { tone: "ok", title: "Healthy.", sentence };
}
