/** The reasons why a node does not take over, in sentences for people. */

import type { GroupIdentity } from "../../api/group-record.ts";
import { type ErrorCode, KvError } from "../../base/errors.ts";
import { anyOf, list } from "../../base/words.ts";
import { howToMove } from "../members.ts";

/** This node knows nothing yet of the others, of which `required` must confirm a write. */
export function lookingForLeader(required: number): KvError {
  return refused(
    "not_enough_replicas",
    "This node is asking the others who leads; try again in a moment.",
    { connected: 0, required },
  );
}

/** What clients are told while a takeover is under way. */
export function electionInProgress(): KvError {
  return refused("recovering", "This node is taking over the lead; try again in a moment.");
}

/** For the person who asked for the takeover: nobody was missing, and yet it did not end. */
export function tookTooLong(): KvError {
  return refused(
    "recovering",
    "The takeover took too long and was given up; look at kvnode status and at this node's " +
      "log, and try again.",
  );
}

/** The members that are missing for a takeover that loses nothing; all are URLs. */
export interface Missing {
  /** Members that do not answer. */
  readonly silent: readonly string[];
  /** Members that answer, and have lost what they held. */
  readonly blank: readonly string[];
  /** How many more must answer that still hold their data. */
  readonly needed: number;
  /** Nobody has a disk: a node that was started again has lost what it held. */
  readonly inMemory: boolean;
  /** Where the members would be if they have moved; see membersAsTold. */
  readonly moved?: readonly string[] | undefined;
}

/** `asked`: a person asked for the takeover and can force it; nobody else is told of that. */
export function unsafeElection(missing: Missing, asked: boolean): KvError {
  const { silent, blank, needed, moved } = missing;
  // A leader that looks for the others where they are not would have nobody to confirm a write.
  const forceHelps = asked && moved === undefined;
  const force =
    " If they are permanently lost, repeat kvnode promote with --force-unclean; writes stored " +
    "only there will be lost.";
  return refused(
    "unsafe",
    `Acknowledged writes could be lost if this node led now: ${whatItTakes(missing)}` +
      `${moved === undefined ? "" : `; if they have moved, ${howToMove(moved)}`}.` +
      (forceHelps ? force : ""),
    { missing: [...silent, ...blank], blank, needed, forceHelps },
  );
}

/** Nobody asked for this takeover, and whoever led now could not write: `silent` are URLs. */
export function tooFewNodes(silent: readonly string[], needed: number): KvError {
  const who = silent.length === 0 ? "the others" : anyOf(silent, Math.max(1, needed));
  return refused(
    "recovering",
    `Too few nodes are reachable to elect a leader: start ${who}, or see kvnode status.`,
    { missing: silent, needed },
  );
}

function whatItTakes({ silent, blank, needed, inMemory }: Missing): string {
  const lost = `${list(blank)} ${blank.length === 1 ? "has" : "have"} lost what they held`;
  if (silent.length === 0) {
    const directories = needed === 1 ? "directory of one" : `directories of ${needed}`;
    return `${lost}; put the data ${directories} back`;
  }
  if (inMemory) {
    // Where everybody has answered, nobody can come back with more: it goes on with what there is.
    return `bring ${anyOf(silent, needed)} back if they still run, or else start all of them`;
  }
  return `start ${anyOf(silent, needed)}${silent.length < needed ? ` (${lost})` : ""}`;
}

/** This node remembers nothing, so it has nothing to lead with. */
export function blankElection(members: readonly string[]): KvError {
  return refused("unsafe", "This node holds nothing of the group; promote one that does.", {
    missing: members,
    needed: 1,
  });
}

/** Another takeover was quicker, of another node or asked for by another person. */
export function superseded(): KvError {
  return refused(
    "unsafe",
    "Another takeover came in between; look at kvnode status before you try again.",
    { missing: [], needed: 0 },
  );
}

/** The controller has begun a later generation. */
export function overtaken(): KvError {
  return refused("recovering", "The controller has decided anew; this node waits to hear what.");
}

/** Another node leads, so this one stands back. */
export function anotherLeads(leader: string): KvError {
  return refused("not_leader", `This node waits to follow the leader at ${leader}; ask that one.`, {
    leader,
  });
}

/** The others have a leader and do not list this node, so starting nodes would not help. */
export function ledWithoutThisNode(leader: string): KvError {
  return refused(
    "recovering",
    `The other nodes follow ${leader}, and their group does not list this node's address; check ` +
      "ADDRESS and MEMBERS.",
  );
}

/** The others remember a group in which this node has no place. */
export function notMember({ members }: GroupIdentity, address: string): KvError {
  return refused(
    "recovering",
    `This node holds nothing, and others hold data of a group of ${members.join(", ")}, to ` +
      `which ${address} does not belong: check ADDRESS and FOLLOWERS; a new group needs new, ` +
      "empty directories for all of its nodes.",
    { members },
  );
}

/** The others remember different groups; `groups`: their URLs. */
export function conflict(groups: readonly (readonly string[])[]): KvError {
  const sides = groups.map((names) => names.join(", ")).join(" and ");
  return refused(
    "recovering",
    `This node holds nothing, and ${sides} hold data of different groups: stop those that do ` +
      "not belong here, and keep their directories; with new, empty ones they can join.",
  );
}

function refused(code: ErrorCode, message: string, details: KvError["details"] = {}): KvError {
  return new KvError({ code, message, outcome: "refused", details });
}
