/**
 * The first step of a takeover binds nobody: a candidate hears the other members out, and learns
 * from their answers whether it should ask for promises, begin a new group, or wait.
 */

import type { GroupIdentity } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { maxOf } from "../../base/arrays.ts";
import type { KvError } from "../../base/errors.ts";
import type { GroupState } from "../group-state.ts";
import { notEnoughReplicas } from "../leader/refusals.ts";
import type { PeerLinks } from "../links/peer-links.ts";
import type { StateMessage } from "../messages.ts";
import { type AssignedElection, type Campaign, copyOf } from "./campaign.ts";
import { HANDOVER_MS } from "./handover.ts";
import {
  anotherLeads,
  conflict,
  ledWithoutThisNode,
  notMember,
  tooFewNodes,
  unsafeElection,
} from "./refusals.ts";
import { electionTimeouts } from "./timeouts.ts";
import { type ElectionDecision, VoteCount } from "./vote-count.ts";

/** How long an appointed one waits for the leader that it hears to settle what that accepted. */
export const LAST_LEADER_MS = HANDOVER_MS + 150;

/** What a candidate should do after what it has heard. */
export type PreVoteResult =
  | { readonly step: "wait"; readonly reason: KvError }
  /** Enough members would promise. */
  | { readonly step: "vote" }
  | PreVoteEnd;

/** What ends a candidacy before anybody promises. */
export type PreVoteEnd =
  /** A person asked for the takeover, and it is not possible now. */
  | { readonly step: "fail"; readonly reason: KvError }
  /** Somebody has led since: this node waits to be led. */
  | { readonly step: "withdraw" }
  /** The others remember a group to which this blank node belongs: it begins again as a member. */
  | { readonly step: "join"; readonly identity: GroupIdentity }
  /** Nobody remembers anything: a new group begins here. `silent`: slots of those not heard. */
  | { readonly step: "bootstrap"; readonly silent: readonly number[] };

export interface PreVoteOptions {
  readonly campaign: Campaign;
  readonly state: GroupState;
  readonly links: PeerLinks;
}

export class PreVote {
  readonly #options: PreVoteOptions;
  readonly #startedMs: number;
  readonly #answers = new Map<number, StateMessage>();

  constructor(options: PreVoteOptions) {
    this.#options = options;
    this.#startedMs = options.state.options.clock.nowMs();
  }

  /** The highest epoch that a member has promised; 0 where none has answered. */
  get promised(): number {
    return maxOf(
      [...this.#answers.values()].map(({ promised }) => promised),
      0,
    );
  }

  /** Asks this peer what it knows; it answers with `here`. */
  query(index: number): void {
    const { campaign, state, links } = this.#options;
    const { group } = state.options;
    const copy = copyOf(campaign, links.slotOf(index));
    const generation = campaign.assigned?.generation ?? 0;
    links.peers[index]?.send({ type: "preVote", group, copy, generation });
  }

  /** False where the answer is not about the replica that was meant, but about an older one. */
  onState(slot: number, reply: StateMessage): boolean {
    if (reply.copy !== copyOf(this.#options.campaign, slot)) {
      return false;
    }
    takeAnswer(this.#answers, slot, reply);
    return true;
  }

  /** The link to this member is gone, and with it what it said. */
  forget(slot: number): void {
    this.#answers.delete(slot);
  }

  /** Undefined: it is too early to say. */
  decide(): PreVoteResult | undefined {
    const { campaign, state } = this.#options;
    const { manual, assigned } = campaign;
    if (assigned !== undefined && !state.blank) {
      return this.#waitsForLastLeader(assigned) ? undefined : { step: "vote" };
    }
    if (campaign.automatic === true && !state.blank) {
      return this.#decideAutomatic();
    }
    if (this.#waitsForMore) {
      return undefined;
    }
    const leader = livingLeader(this.#answers, state.options.address);
    if (manual === undefined && leader !== undefined) {
      return { step: "wait", reason: anotherLeads(leader) };
    }
    if (state.blank) {
      return this.#begin();
    }
    const { led } = state.record;
    const ledSince = [...this.#answers.values()].some(({ voteState }) => voteState.synced > led);
    return manual === undefined && ledSince ? { step: "withdraw" } : this.#dryRun();
  }

  /**
   * Nobody asked for this takeover: it begins only where so many members hear no leader that none
   * can have its quorum. So a node that was cut off, or comes and goes, deposes nobody.
   */
  #decideAutomatic(): PreVoteResult | undefined {
    if (INJECTED_BUG === "stands-unasked") {
      return { step: "vote" };
    }
    const { address } = this.#options.state.options;
    const led = ({ leader }: StateMessage) => leader !== "" && leader !== address;
    const free = new Map([...this.#answers].filter(([, reply]) => !led(reply)));
    const result = this.#dryRun(free);
    if (result.step === "vote") {
      return result;
    }
    if (this.#waitsForMore) {
      return undefined;
    }
    const leader = livingLeader(this.#answers, address);
    if (leader !== undefined) {
      return { step: "wait", reason: anotherLeads(leader) };
    }
    const other = [...this.#answers.values()].find(led)?.leader;
    return other === undefined ? result : { step: "wait", reason: ledWithoutThisNode(other) };
  }

  /** Somebody has not answered yet, and may. */
  get #waitsForMore(): boolean {
    const { allRepliesMs } = electionTimeouts(this.#options.state.options.failoverMs);
    return this.#elapsedMs < allRepliesMs && this.#silent.length > 0;
  }

  get #elapsedMs(): number {
    return this.#options.state.options.clock.nowMs() - this.#startedMs;
  }

  /** The other members that have not answered, by slot. */
  get #silent(): number[] {
    const { members, slot: own } = this.#options.campaign;
    const slots = members.map(({ slot }) => slot);
    return slots.filter((slot) => slot !== own && !this.#answers.has(slot));
  }

  /** The last leader may still have to settle what it has accepted. */
  #waitsForLastLeader({ lastLeader }: AssignedElection): boolean {
    const { members } = this.#options.campaign;
    const slot = members.find(({ address }) => address === lastLeader)?.slot;
    return slot !== undefined && !this.#answers.has(slot) && this.#elapsedMs < LAST_LEADER_MS;
  }

  /** This node remembers nothing: what do the others remember? */
  #begin(): PreVoteResult {
    const { campaign, state } = this.#options;
    const { address } = state.options;
    const required = this.#blankNeeded;
    const decision = decideBootstrap(this.#answers, required);
    switch (decision.step) {
      case "conflict": {
        const groups = decision.groups.map((slots) => addressesOf(campaign, slots));
        return { step: "wait", reason: conflict(groups) };
      }
      case "bootstrap":
        return { step: "bootstrap", silent: this.#silent };
      case "wait":
        return { step: "wait", reason: this.#tooFewBlank(decision.blank, required) };
      case "recover": {
        const { identity } = decision;
        if (state.record.identity?.groupId === identity.groupId) {
          return this.#dryRun();
        }
        return campaign.assigned === undefined && identity.members.includes(address)
          ? { step: "join", identity }
          : { step: "wait", reason: notMember(identity, address) };
      }
    }
  }

  /**
   * How many others must be blank where this node is to begin the group. A member that is away may
   * hold acknowledged writes on its disk, so W blank ones are enough only where nothing was
   * acknowledged yet, or where nobody has a disk.
   */
  get #blankNeeded(): number {
    const { campaign, state } = this.#options;
    const { assigned, members, bootstrap } = campaign;
    const all = assigned?.begun === true && state.options.durable;
    return all ? members.length - 1 : (bootstrap?.writeQuorum ?? 0);
  }

  #tooFewBlank(connected: number, required: number): KvError {
    const { campaign, links } = this.#options;
    const missing = this.#silent.flatMap((slot) => {
      const peer = links.at(slot);
      return peer === undefined ? [] : [{ peer, joined: false }];
    });
    const replaced = campaign.assigned !== undefined;
    return notEnoughReplicas({ connected, required, missing, replaced });
  }

  /** Would it be enough if all of these promised? */
  #dryRun(answers: Answers = this.#answers): PreVoteResult {
    const { campaign, state } = this.#options;
    const { manual } = campaign;
    const count = newVoteCount(this.#options);
    // Twice, as an answer that another one puts in doubt is asked for again.
    for (let round = 0; round < 2; round++) {
      answers.forEach(({ identity, voteState }, slot) => {
        if (voteState.blank || identity?.groupId === state.record.identity?.groupId) {
          count.addVote(slot, count.requestVote(slot), voteState);
        }
      });
    }
    const decision = count.decide({ force: manual?.force ?? false });
    if (decision.step !== "wait") {
      return { step: "vote" };
    }
    const reason = whyUnsafe(decision, this.#options);
    return { step: manual === undefined ? "wait" : "fail", reason };
  }
}

/** The counting of promises for this candidacy, which nobody has given yet. */
export function newVoteCount({ campaign, state }: Omit<PreVoteOptions, "links">): VoteCount {
  const { slot, electorates, assigned, automatic: quorate = false } = campaign;
  const inMemory = !state.options.durable;
  const own = state.voteState;
  const kind = { inMemory, assigned: assigned !== undefined, quorate };
  return new VoteCount({ slot, electorates, own, ...kind });
}

/** Who is missing for a takeover that loses nothing, in a sentence for people. */
export function whyUnsafe(
  decision: Extract<ElectionDecision, { step: "wait" }>,
  { campaign, state }: Omit<PreVoteOptions, "links">,
): KvError {
  if (decision.tooFewReachable) {
    const silent = addressesOf(campaign, decision.missing);
    return tooFewNodes(silent, decision.needed - decision.counted.length - decision.blank.length);
  }
  const sorted = (slots: readonly number[]) => slots.toSorted((one, other) => one - other);
  const missing = {
    silent: addressesOf(campaign, sorted(decision.missing)),
    blank: addressesOf(campaign, sorted(decision.blank)),
    needed: decision.needed - decision.counted.length,
    inMemory: !state.options.durable,
    moved: campaign.moved,
  };
  return unsafeElection(missing, campaign.manual?.force === false);
}

export function addressesOf({ members }: Campaign, slots: readonly number[]): string[] {
  return slots.map((at) => members.find(({ slot }) => slot === at)?.address ?? "?");
}

/** The answers of the members by slot. */
export type Answers = ReadonlyMap<number, StateMessage>;

/** The same memory may have answered at another address before: it is counted once. */
function takeAnswer(answers: Map<number, StateMessage>, slot: number, reply: StateMessage): void {
  for (const [other, { voteState }] of answers) {
    if (voteState.incarnation === reply.voteState.incarnation && INJECTED_BUG !== "by-address") {
      answers.delete(other);
    }
  }
  answers.set(slot, reply);
}

/** URL of another node that one of them hears at this moment as the leader of this node's group. */
export function livingLeader(answers: Answers, ownAddress: string): string | undefined {
  const ack = [...answers.values()].find(
    ({ leader, identity }) =>
      leader !== "" && leader !== ownAddress && identity?.members.includes(ownAddress),
  );
  return ack?.leader;
}

export type BootstrapDecision =
  /** Somebody remembers this group: take it over. */
  | { readonly step: "recover"; readonly identity: GroupIdentity }
  /** Members remember different groups: only a person can decide. */
  | { readonly step: "conflict"; readonly groups: readonly (readonly number[])[] }
  | { readonly step: "bootstrap" }
  | { readonly step: "wait"; readonly blank: number };

/**
 * What a node without memory does that was told to lead. It begins a new group only if that
 * overwrites nobody's data: every member that answers must be blank, and with this node at least
 * W + 1 must be there. Then those that did not answer can't hold an acknowledged write of an
 * earlier life, unless more nodes were lost than the promise covers.
 */
export function decideBootstrap(answers: Answers, writeQuorum: number): BootstrapDecision {
  const groups = new Map<string, { identity: GroupIdentity; slots: number[] }>();
  let blank = 0;
  answers.forEach((reply, slot) => {
    if (reply.voteState.blank) {
      blank += 1;
    } else if (reply.identity !== undefined) {
      const { groupId } = reply.identity;
      const group = groups.get(groupId) ?? { identity: reply.identity, slots: [] };
      group.slots.push(slot);
      groups.set(groupId, group);
    }
  });
  const [first, second] = groups.values();
  if (second !== undefined) {
    return { step: "conflict", groups: [...groups.values()].map(({ slots }) => slots) };
  }
  if (first !== undefined) {
    return { step: "recover", identity: first.identity };
  }
  return blank >= writeQuorum ? { step: "bootstrap" } : { step: "wait", blank };
}
