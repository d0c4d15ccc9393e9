/** The output of `kvnode status` for a group. */

import { duration, progressInWords } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type { FollowerStatus, StatusAnswer } from "#core/contracts/api/status.ts";
import { votingFollowers } from "#server/contracts/quorum-risk.ts";
import {
  type Group,
  hasPriorities,
  listedVoters,
  type Member,
  nameOf,
  priorityOf,
} from "#server/diagnosis/group.ts";
import { notesOf } from "#server/diagnosis/group-advice.ts";
import { votersOf } from "#server/diagnosis/recovery.ts";
import { colors, printJson, printLine, printTable } from "../io/output.ts";
import type { ClientOptions } from "../options/client-options.ts";
import { printNotes, printResources, resourcesJson } from "./common.ts";

export function showGroup(group: Group, options: ClientOptions, silent: Note[] = []): void {
  const notes = [...silent, ...notesOf(group, options)];
  const shown = [...group.members, ...(group.removed ? [group.removed] : [])];
  if (options.json) {
    const leader = group.leader?.address ?? group.reportedLeader;
    printJson({ leader, nodes: shown.map((member) => toJson(member, group)), notes });
    return;
  }
  const leader = group.leader?.status;
  if (leader) {
    printLine(
      `write quorum ${leader.writeQuorum} of ${votingFollowers(leader).length}, ` +
        `delay ${leader.minDelay}–${leader.maxDelay}, ` +
        `epoch ${leader.epoch}, committed up to ${leader.commitWatermark}\n`,
    );
  }
  const rows = shown.map((member) => rowOf(member, group));
  const priority = hasPriorities(group) ? ["PRIORITY"] : [];
  const progress = ["EPOCH", "KEYS", "WATERMARK", "LAG", "STATE"];
  printTable(["NODE", "ADDRESS", "ROLE", ...priority, ...progress], rows);
  printResources(group.members.flatMap(({ status }) => status ?? []));
  printNotes(notes);
}

function rowOf(member: Member, group: Group): string[] {
  const { address, status: own, follower } = member;
  const known = lastLeaderEpoch(member, group);
  const isLeaderKnown = (group.leader ?? witnessOf(group)) !== undefined;
  const assumed = known !== undefined ? "leader" : isLeaderKnown ? "follower" : "?";
  const role = nonVoterRole(member, group) ?? own?.role ?? assumed;
  const watermark = own?.watermark ?? (follower?.connected ? follower.watermark : "");
  const lag = follower === undefined ? "" : lagOf(follower);
  const state = own === undefined ? stateByLeader(member) : stateOf(member, own, group);
  const priority = hasPriorities(group) ? [priorityOf(member) ?? ""] : [];
  const figures = [...priority, own?.epoch ?? known ?? "", own?.keys ?? "", watermark];
  return [nameOf(member), address, role, ...figures.map(String), lag, state];
}

/** Why the member does not vote, according to the leader or the most up-to-date node. */
function nonVoterRole({ address, status }: Member, group: Group) {
  if (status?.removed) return "removed";
  const { readOnly, learners } = group.leader?.status ?? witnessOf(group) ?? status ?? {};
  if (readOnly?.includes(address)) return "read-only";
  return learners?.includes(address) ? "learner" : undefined;
}

/** If the member is unreachable and was the last leader, returns the epoch that it led. */
function lastLeaderEpoch({ address, status }: Member, group: Group): number | undefined {
  if (status !== undefined || group.leader !== undefined) return undefined;
  const witness = witnessOf(group);
  return witness?.leader === address ? witness.epoch : undefined;
}

/** The most up-to-date member that remembers a leader. */
function witnessOf({ members }: Group): StatusAnswer | undefined {
  return votersOf(members).find(({ status }) => status.leader !== null)?.status;
}

/** Formats a follower's lag, which is unknown while it is disconnected. */
function lagOf({ connected, lagEntries, lagMs }: FollowerStatus): string {
  if (!connected) return "unknown";
  return lagEntries === 0 ? "none" : `${lagEntries} (${duration(lagMs)})`;
}

/** The state of a node that is unreachable from here, as far as its leader knows it. */
function stateByLeader({ follower, isHostUnknown, isLoading }: Member): string {
  if (isLoading) return colors.yellow("loading its data");
  const answer = isHostUnknown ? "host not found" : "unreachable";
  if (!follower?.connected) return colors.red(answer);
  const state = follower.synced ? "synced" : "catching up";
  return colors.yellow(`${state} according to its leader; ${answer} from here`);
}

function stateOf(member: Member, own: StatusAnswer, { leader, members }: Group): string {
  const { address, follower } = member;
  if (own.removed) {
    const isListed = listedVoters(members).includes(address);
    return colors.red(isListed ? "listed, but does not vote" : "not a member");
  }
  if (own.storageFailed) return colors.red("disk failed");
  if (member === leader) {
    return own.ready === false ? colors.red("rejects writes") : colors.green("leading");
  }
  if (own.role === "leader") return colors.yellow("in an older epoch");
  const progress = follower?.catchUp ? `: ${progressInWords(follower.catchUp)}` : "";
  if (own.rolledBack) return colors.red(`rolled back${progress && `, rebuilding${progress}`}`);
  if (own.cause?.joinAt) return colors.yellow("waiting to be added");
  if (own.role === "candidate") return colors.yellow("requesting votes");
  if (own.rebuilding) return colors.yellow(`rebuilding${progress}`);
  if (own.cause?.cannotForward) return colors.red("can't forward");
  if (own.blank) return colors.yellow("empty: no data yet");
  if (leader === undefined) {
    return own.ready
      ? colors.green(`following ${own.leader}`)
      : colors.yellow("waiting for a leader");
  }
  if (!follower) return colors.yellow("unknown to leader");
  if (!follower.connected) return colors.yellow("not connected");
  return follower.synced && own.ready !== false
    ? colors.green("synced")
    : colors.yellow(`catching up${progress}`);
}

/** The status fields that `--json` includes. They are null for an unreachable node. */
const JSON_FIELDS = [
  "leader",
  "epoch",
  "synced",
  "ready",
  "reason",
  "blank",
  "keys",
  "watermark",
  "commitWatermark",
  "upgraded",
] as const;

function toJson(member: Member, group: Group): unknown {
  const { address, status: own, problem, follower, lastName } = member;
  const { node, address: _address, ...asSeenByLeader } = follower ?? { node: null, address };
  return {
    node: own?.node ?? node ?? lastName ?? null,
    address,
    reachable: own !== undefined,
    loading: member.isLoading ?? false,
    role: own?.role ?? (follower ? "follower" : null),
    membership: nonVoterRole(member, group) ?? (own?.members.length === 0 ? null : "voter"),
    ...Object.fromEntries(JSON_FIELDS.map((field) => [field, own?.[field] ?? null])),
    leaderPriority: priorityOf(member) ?? null,
    ...resourcesJson(own),
    possibleLoss: own?.possibleLoss ?? [],
    repairedKeys: own?.repairedKeys ?? 0,
    ledEpoch: lastLeaderEpoch(member, group),
    ...(follower ? { asSeenByLeader } : {}),
    problem,
  };
}
