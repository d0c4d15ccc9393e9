/** The errors that explain why a node has not become leader. */

import { type KvError, refusal } from "#base/errors.ts";
import { kvnodeAtNode, named } from "#base/text/terms.ts";
import { anyOf, list } from "#base/text/words.ts";
import { howToMove } from "../members.ts";
import { addressesOf, type Campaign } from "./campaign.ts";
import type { GroupView } from "./hosts.ts";
import type { ElectionDecision } from "./vote-count.ts";

/** The error while no member has replied to this node yet. `required` is the write quorum. */
export function lookingForLeader(required: number): KvError {
  return refusal(
    "not_enough_replicas",
    "This node is looking for the leader; try again in a moment.",
    { connected: 0, required },
  );
}

export function electionInProgress(): KvError {
  return refusal("recovering", "This node is being elected leader; try again in a moment.");
}

/** A manual election timed out although no member was missing. */
export function tookTooLong(): KvError {
  return refusal(
    "recovering",
    `The election timed out; check ${kvnodeAtNode("status")} and this node's log, and try again.`,
  );
}

/** The members that are missing for a safe election, as URLs. */
interface Missing {
  /** Members that do not reply. */
  readonly silent: readonly string[];
  /** Members that reply but have lost their data. */
  readonly empty: readonly string[];
  /** How many more members that still have their data must reply. */
  readonly needed: number;
  /** The nodes have no disks, so a restarted node has lost its data. */
  readonly inMemory: boolean;
  /** No reply shows a sign of an acknowledged write, so the empty members may just be new. */
  readonly unused?: boolean;
  /** This node's last catch-up was interrupted. */
  readonly catchingUp?: boolean;
  /** The members' new addresses, if they seem to have moved; see configuredMembers. */
  readonly moved?: readonly string[] | undefined;
}

/** Builds the error that names the members needed for a safe election. */
export function whyUnsafe(
  decision: Extract<ElectionDecision, { step: "wait" }>,
  campaign: Campaign,
  state: GroupView,
): KvError {
  if (decision.notVoter) {
    return notVoter();
  }
  if (decision.tooFewReachable) {
    const silent = addressesOf(campaign, decision.missing);
    return tooFewNodes(silent, decision.needed - decision.counted.length - decision.empty.length);
  }
  const sorted = (slots: readonly number[]) => slots.toSorted((one, other) => one - other);
  const missing = {
    silent: addressesOf(campaign, sorted(decision.missing)),
    empty: addressesOf(campaign, sorted(decision.empty)),
    needed: decision.needed - decision.counted.length,
    inMemory: !state.options.durable,
    unused: decision.unused,
    catchingUp: !state.empty && state.follower.core.catchingUp,
    moved: campaign.moved,
  };
  return unsafeElection(missing, campaign.manual?.force === false);
}

/**
 * Builds the error for an election that could lose writes. `asked` is true if an operator started
 * the election. Only then does the error suggest forcing it.
 */
function unsafeElection(missing: Missing, asked: boolean): KvError {
  const { silent, empty, needed, moved } = missing;
  // Forcing does not help if the members have moved: the leader could not reach any follower.
  const forceHelps = asked && moved === undefined;
  const orMove = moved === undefined ? "" : `; if they have moved, ${howToMove(moved)}`;
  const force =
    " If they are permanently lost, repeat kvnode promote with --force-unclean; writes stored " +
    "only there will be lost." +
    (missing.catchingUp ? " This node was in the middle of a catch-up, so that may be many." : "");
  const problem =
    missing.unused && !asked
      ? "This node has no writes yet, and must hear from the others before it becomes leader"
      : "Acknowledged writes could be lost if this node became leader now";
  return refusal(
    "unsafe",
    `${problem}: ${whatItTakes(missing)}${orMove}.${forceHelps ? force : ""}`,
    { missing: [...silent, ...empty], blank: empty, needed, forceHelps },
  );
}

/**
 * The error when an automatic election would produce a leader that cannot write. `silent` holds the
 * URLs of the members that did not reply.
 */
function tooFewNodes(silent: readonly string[], needed: number): KvError {
  const who = silent.length === 0 ? "the others" : anyOf(silent, Math.max(1, needed));
  return refusal(
    "recovering",
    `Too few nodes are reachable to elect a leader: start ${who}, or see ` +
      `${kvnodeAtNode("status")}.`,
    { missing: silent, needed },
  );
}

function whatItTakes({ silent, empty, needed, inMemory, unused }: Missing): string {
  // `empty` lists only the other members, so it has none if the candidate alone lost its data.
  const lost = `${list(empty) || "this node"} lost ${empty.length > 1 ? "their" : "its"} data`;
  if (silent.length === 0) {
    const directories = needed === 1 ? "directory of one node" : `directories of ${needed} nodes`;
    return `${lost}; restore the data ${directories}`;
  }
  if (inMemory) {
    // Nodes without disks need only reply, even if they are empty. Once all members have replied,
    // none can come back with data, so the election proceeds.
    return `reconnect ${anyOf(silent, needed)} if still running, or else start all nodes`;
  }
  return `start ${anyOf(silent, needed)}${silent.length < needed && !unused ? ` (${lost})` : ""}`;
}

/** An empty node cannot be promoted. */
export function emptyElection(members: readonly string[]): KvError {
  return refusal("unsafe", "This node has none of the group's data; promote a node that does.", {
    missing: members,
    needed: 1,
  });
}

export function notVoter(): KvError {
  return refusal("unsafe", "This node is not a voter of its group; promote one that is.", {
    missing: [],
    needed: 0,
  });
}

/** A promotion would not last, because the leader has a higher priority. */
export function outranked(leader: string, priority: number, own: number): KvError {
  return refusal(
    "unsafe",
    `The leader ${leader} would take the leadership back, because its ` +
      `${named("LEADER_PRIORITY")} is ${priority} and this node's is ${own}; stop the leader, ` +
      "which hands over, or restart this node with a priority that is at least as high.",
    { missing: [], needed: 0 },
  );
}

/** Another candidate or another `promote` request came first. */
export function superseded(): KvError {
  return refusal(
    "unsafe",
    `Another election interrupted this one; check ${kvnodeAtNode("status")} before you try again.`,
    { missing: [], needed: 0 },
  );
}

/** The controller has started a later generation. */
export function overtaken(): KvError {
  return refusal(
    "recovering",
    "The controller has changed this partition's assignment; this node is waiting for the new one.",
  );
}

/** The error while this node defers to a live leader. */
export function anotherLeads(leader: string): KvError {
  return refusal(
    "not_leader",
    `This node is waiting to follow the leader at ${leader}; send the request there.`,
    { leader },
  );
}

/**
 * The error when the other nodes have a leader and do not list this node as a member. Starting more
 * nodes would not help then.
 */
export function ledWithoutThisNode(leader: string): KvError {
  return refusal(
    "recovering",
    `The other nodes follow ${leader}, and their group does not list this node's address; check ` +
      `${named("ADDRESS")} and ${named("MEMBERS")}.`,
  );
}

/** The other nodes have stored a group that does not include this node. */
export function notMember(members: readonly string[], address: string): KvError {
  return refusal(
    "recovering",
    `This node is empty, and the other nodes hold data of the group ${members.join(", ")}, ` +
      `to which ${address} does not belong. It waits to be added with kvnode member add.`,
    { members },
  );
}
