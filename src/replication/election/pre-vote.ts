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
import type { HereMessage } from "../messages.ts";
import { type Appointed, type Campaign, copyOf } from "./campaign.ts";
import { HANDOVER_MS } from "./handover.ts";
import {
  anotherLeads,
  conflict,
  ledWithoutThisNode,
  notMember,
  tooFewNodes,
  unsafeElection,
} from "./refusals.ts";
import { waitsOf } from "./timeouts.ts";
import { type ElectionDecision, VoteCount } from "./vote-count.ts";

/** How long an appointed one waits for the leader that it hears to settle what that accepted. */
export const LAST_LEADER_MS = HANDOVER_MS + 150;

/** What a candidate should do after what it has heard. */
export type Heard =
  | { readonly step: "wait"; readonly reason: KvError }
  /** Enough members would promise. */
  | { readonly step: "ask" }
  | Ending;

/** What ends a candidacy before anybody promises. */
export type Ending =
  /** A person asked for the takeover, and it is not possible now. */
  | { readonly step: "fail"; readonly reason: KvError }
  /** Somebody has led since: this node waits to be led. */
  | { readonly step: "stand back" }
  /** The others remember a group to which this blank node belongs: it begins again as a member. */
  | { readonly step: "join"; readonly identity: GroupIdentity }
  /** Nobody remembers anything: a new group begins here. `silent`: slots of those not heard. */
  | { readonly step: "found"; readonly silent: readonly number[] };

export interface PreVoteOptions {
  readonly campaign: Campaign;
  readonly state: GroupState;
  readonly links: PeerLinks;
}

export class PreVote {
  readonly #options: PreVoteOptions;
  readonly #startedMs: number;
  readonly #answers = new Map<number, HereMessage>();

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
  inquire(index: number): void {
    const { campaign, state, links } = this.#options;
    const { group } = state.options;
    const copy = copyOf(campaign, links.slotOf(index));
    const generation = campaign.appointed?.generation ?? 0;
    links.peers[index]?.send({ type: "inquire", group, copy, generation });
  }

  /** False where the answer is not about the replica that was meant, but about an older one. */
  onHere(slot: number, here: HereMessage): boolean {
    if (here.copy !== copyOf(this.#options.campaign, slot)) {
      return false;
    }
    takeAnswer(this.#answers, slot, here);
    return true;
  }

  /** The link to this member is gone, and with it what it said. */
  forget(slot: number): void {
    this.#answers.delete(slot);
  }

  /** Undefined: it is too early to say. */
  decide(): Heard | undefined {
    const { campaign, state } = this.#options;
    const { told, appointed } = campaign;
    if (appointed !== undefined && !state.blank) {
      return this.#waitsForLastLeader(appointed) ? undefined : { step: "ask" };
    }
    if (campaign.heals === true && !state.blank) {
      return this.#canvass();
    }
    if (this.#waitsForMore) {
      return undefined;
    }
    const leader = livingLeader(this.#answers, state.options.address);
    if (told === undefined && leader !== undefined) {
      return { step: "wait", reason: anotherLeads(leader) };
    }
    if (state.blank) {
      return this.#begin();
    }
    const { led } = state.record;
    const ledSince = [...this.#answers.values()].some(({ voteState }) => voteState.synced > led);
    return told === undefined && ledSince ? { step: "stand back" } : this.#rehearse();
  }

  /**
   * Nobody asked for this takeover: it begins only where so many members hear no leader that none
   * can have its quorum. So a node that was cut off, or comes and goes, deposes nobody.
   */
  #canvass(): Heard | undefined {
    if (INJECTED_BUG === "stands-unasked") {
      return { step: "ask" };
    }
    const { address } = this.#options.state.options;
    const led = ({ leader }: HereMessage) => leader !== "" && leader !== address;
    const free = new Map([...this.#answers].filter(([, here]) => !led(here)));
    const heard = this.#rehearse(free);
    if (heard.step === "ask") {
      return heard;
    }
    if (this.#waitsForMore) {
      return undefined;
    }
    const leader = livingLeader(this.#answers, address);
    if (leader !== undefined) {
      return { step: "wait", reason: anotherLeads(leader) };
    }
    const other = [...this.#answers.values()].find(led)?.leader;
    return other === undefined ? heard : { step: "wait", reason: ledWithoutThisNode(other) };
  }

  /** Somebody has not answered yet, and may. */
  get #waitsForMore(): boolean {
    const { patienceMs } = waitsOf(this.#options.state.options.failoverMs);
    return this.#elapsedMs < patienceMs && this.#silent.length > 0;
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
  #waitsForLastLeader({ lastLeader }: Appointed): boolean {
    const { members } = this.#options.campaign;
    const slot = members.find(({ address }) => address === lastLeader)?.slot;
    return slot !== undefined && !this.#answers.has(slot) && this.#elapsedMs < LAST_LEADER_MS;
  }

  /** This node remembers nothing: what do the others remember? */
  #begin(): Heard {
    const { campaign, state } = this.#options;
    const { address } = state.options;
    const required = this.#blankNeeded;
    const beginning = decideBeginning(this.#answers, required);
    switch (beginning.step) {
      case "conflict": {
        const groups = beginning.groups.map((slots) => addressesOf(campaign, slots));
        return { step: "wait", reason: conflict(groups) };
      }
      case "found":
        return { step: "found", silent: this.#silent };
      case "wait":
        return { step: "wait", reason: this.#tooFewBlank(beginning.blank, required) };
      case "take over": {
        const { identity } = beginning;
        if (state.record.identity?.groupId === identity.groupId) {
          return this.#rehearse();
        }
        return campaign.appointed === undefined && identity.members.includes(address)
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
    const { appointed, members, founding } = campaign;
    const all = appointed?.begun === true && state.options.durable;
    return all ? members.length - 1 : (founding?.writeQuorum ?? 0);
  }

  #tooFewBlank(connected: number, required: number): KvError {
    const { campaign, links } = this.#options;
    const missing = this.#silent.flatMap((slot) => {
      const peer = links.at(slot);
      return peer === undefined ? [] : [{ peer, joined: false }];
    });
    const replaced = campaign.appointed !== undefined;
    return notEnoughReplicas({ connected, required, missing, replaced });
  }

  /** Would it be enough if all of these promised? */
  #rehearse(answers: Answers = this.#answers): Heard {
    const { campaign, state } = this.#options;
    const { told } = campaign;
    const rehearsal = newVoteCount(this.#options);
    // Twice, as an answer that another one puts in doubt is asked for again.
    for (let round = 0; round < 2; round++) {
      answers.forEach(({ identity, voteState }, slot) => {
        if (voteState.blank || identity?.groupId === state.record.identity?.groupId) {
          rehearsal.promised(slot, rehearsal.ask(slot), voteState);
        }
      });
    }
    const decision = rehearsal.decide({ force: told?.force ?? false });
    if (decision.step !== "wait") {
      return { step: "ask" };
    }
    const reason = whyUnsafe(decision, this.#options);
    return { step: told === undefined ? "wait" : "fail", reason };
  }
}

/** The counting of promises for this candidacy, which nobody has given yet. */
export function newVoteCount({ campaign, state }: Omit<PreVoteOptions, "links">): VoteCount {
  const { slot, electorates, appointed, heals: quorate = false } = campaign;
  const inMemory = !state.options.durable;
  const own = state.voteState;
  const kind = { inMemory, appointed: appointed !== undefined, quorate };
  return new VoteCount({ slot, electorates, own, ...kind });
}

/** Who is missing for a takeover that loses nothing, in a sentence for people. */
export function whyUnsafe(
  decision: Extract<ElectionDecision, { step: "wait" }>,
  { campaign, state }: Omit<PreVoteOptions, "links">,
): KvError {
  if (decision.lonely) {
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
  return unsafeElection(missing, campaign.told?.force === false);
}

export function addressesOf({ members }: Campaign, slots: readonly number[]): string[] {
  return slots.map((at) => members.find(({ slot }) => slot === at)?.address ?? "?");
}

/** The answers of the members by slot. */
export type Answers = ReadonlyMap<number, HereMessage>;

/** The same memory may have answered at another address before: it is counted once. */
function takeAnswer(answers: Map<number, HereMessage>, slot: number, here: HereMessage): void {
  for (const [other, { voteState }] of answers) {
    if (voteState.incarnation === here.voteState.incarnation && INJECTED_BUG !== "by-address") {
      answers.delete(other);
    }
  }
  answers.set(slot, here);
}

/** URL of another node that one of them hears at this moment as the leader of this node's group. */
export function livingLeader(answers: Answers, ownAddress: string): string | undefined {
  const said = [...answers.values()].find(
    ({ leader, identity }) =>
      leader !== "" && leader !== ownAddress && identity?.members.includes(ownAddress),
  );
  return said?.leader;
}

export type Beginning =
  /** Somebody remembers this group: take it over. */
  | { readonly step: "take over"; readonly identity: GroupIdentity }
  /** Members remember different groups: only a person can decide. */
  | { readonly step: "conflict"; readonly groups: readonly (readonly number[])[] }
  | { readonly step: "found" }
  | { readonly step: "wait"; readonly blank: number };

/**
 * What a node without memory does that was told to lead. It begins a new group only if that
 * overwrites nobody's data: every member that answers must be blank, and with this node at least
 * W + 1 must be there. Then those that did not answer can't hold an acknowledged write of an
 * earlier life, unless more nodes were lost than the promise covers.
 */
export function decideBeginning(answers: Answers, writeQuorum: number): Beginning {
  const groups = new Map<string, { identity: GroupIdentity; slots: number[] }>();
  let blank = 0;
  answers.forEach((here, slot) => {
    if (here.voteState.blank) {
      blank += 1;
    } else if (here.identity !== undefined) {
      const { groupId } = here.identity;
      const group = groups.get(groupId) ?? { identity: here.identity, slots: [] };
      group.slots.push(slot);
      groups.set(groupId, group);
    }
  });
  const [first, second] = groups.values();
  if (second !== undefined) {
    return { step: "conflict", groups: [...groups.values()].map(({ slots }) => slots) };
  }
  if (first !== undefined) {
    return { step: "take over", identity: first.identity };
  }
  return blank >= writeQuorum ? { step: "found" } : { step: "wait", blank };
}
