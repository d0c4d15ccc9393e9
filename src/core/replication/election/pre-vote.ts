/**
 * The first step of an election, which changes no state on any node. The candidate queries the
 * other members and decides from their replies whether to request votes, bootstrap a new group, or
 * wait.
 */

import type { KvError } from "#base/errors.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { HANDSHAKE_STEP_MS } from "#base/work/watchdog.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupIdentity } from "../../contracts/protocol/group-record.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { hasData } from "../../contracts/protocol/replica-state.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { isVoter } from "../../entries/group/membership.ts";
import type { Link } from "../../links/network.ts";
import { SILENCE_MAX_MS } from "../../links/peer-connection.ts";
import { ADVANCING_MS, type PeerLink } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import { givesWay } from "../founding.ts";
import { HANDOVER_MS, slowDiskAllowanceMs } from "../leader/handover.ts";
import { notEnoughReplicas } from "../leader/refusals.ts";
import { inPlace } from "../members.ts";
import * as advice from "../membership/advice.ts";
import { addressesIn } from "../membership/replies.ts";
import { type Answers, decideBootstrap, emptyNeeded, obstacleToBootstrap } from "./bootstrap.ts";
import { addressesOf, type Campaign, copyOf, newVoteCount } from "./campaign.ts";
import { contenderAt, Deferral, ownContender } from "./deferral.ts";
import type { GroupView } from "./hosts.ts";
import { outranks } from "./preference.ts";
import { anotherLeads, ledWithoutThisNode, notMember, outranked, whyUnsafe } from "./refusals.ts";
import { electionTimeouts } from "./timeouts.ts";
import { newestMembership } from "./vote-count.ts";

/** How long it normally takes to connect to the previous leader and to get its reply. */
const CONTACT_MS = 150;
/** How long an assigned primary waits for the previous leader to commit its pending writes. */
export const LAST_LEADER_MS = HANDOVER_MS + CONTACT_MS;

/** The candidate's next step after the pre-vote. */
export type PreVoteResult =
  | { readonly step: "wait"; readonly reason: KvError }
  /** Enough members would grant their vote. */
  | { readonly step: "vote" }
  | PreVoteEnd;

/** Results that end a campaign before any vote is cast. */
export type PreVoteEnd =
  /** A manual election is not possible right now. */
  | { readonly step: "fail"; readonly reason: KvError }
  /** Another node has been leader since this one, so this node waits as a follower. */
  | { readonly step: "withdraw" }
  /**
   * This empty node belongs to a group that the others have stored. It campaigns again as a member.
   */
  | { readonly step: "join"; readonly identity: GroupIdentity; readonly slot: number }
  /** A reply names voters that this campaign has not contacted, so it starts again with them. */
  | { readonly step: "widen" }
  /**
   * No member has state, so a new group is created. `silent` lists the slots that did not reply.
   */
  | { readonly step: "bootstrap"; readonly silent: readonly number[] };

export interface PreVoteOptions {
  readonly campaign: Campaign;
  readonly state: GroupView;
  readonly links: PeerLinks;
}

export class PreVote {
  readonly #options: PreVoteOptions;
  readonly #startedMs: number;
  readonly #answers = new Map<number, StateMessage>();
  readonly #deferral: Readonly<Deferral> = new Deferral();
  /** When part of a large message from the previous leader last arrived. */
  #leaderSentAtMs = Number.NEGATIVE_INFINITY;
  /** The leader that a manual campaign has asked to commit its pending writes, and when. */
  #drain: { readonly slot: number; readonly generation: number; readonly atMs: number } | undefined;
  /** By slot, how many queries are unanswered, apart from those that ask for a drain. */
  readonly #unanswered = new Map<number, number>();

  constructor(options: PreVoteOptions) {
    this.#options = options;
    this.#startedMs = options.state.options.clock.nowMs();
  }

  /**
   * Whether a member that replied has data that derives from a forced election later than `epoch`.
   */
  knowsForcedAfter(epoch: number): boolean {
    const states = [...this.#answers.values()].map(({ voteState }) => voteState);
    return states.some(
      ({ syncedEpoch, forcedEpoch }) => Math.min(syncedEpoch, forcedEpoch) > epoch,
    );
  }

  /** The highest epoch in which a member has voted; 0 if none has replied. */
  get promised(): number {
    return maxOf(
      [...this.#answers.values()].map(({ promised }) => promised),
      0,
    );
  }

  /**
   * Whether writes of the previous leader are still arriving. If the election went ahead, the
   * candidate would have to fetch those writes from the start.
   */
  get awaitsTransfer(): boolean {
    const { options, follower, contents } = this.#options.state;
    const peer = this.#lastLeader;
    if (peer === undefined || follower.leadership === undefined) return false;
    const answer = this.#answers.get(peer.slot);
    const isBehind = answer === undefined || answer.voteState.watermark > contents.watermark;
    return isBehind && options.clock.nowMs() - this.#leaderSentAtMs < ADVANCING_MS;
  }

  /** Called when part of a large message has arrived on this link. */
  delayed(link: Link): void {
    const { options, follower } = this.#options.state;
    // Let the transfer extend the wait only if the leader is reachable, or this node's dial may
    // still succeed. A leader that never gets the `preVote` might keep sending new writes forever.
    const isAsked = this.#lastLeader?.isReachable || this.#elapsedMs < SILENCE_MAX_MS;
    if (isAsked && follower.leadership?.link === link) this.#leaderSentAtMs = options.clock.nowMs();
  }

  /** Sends `preVote` to this peer, which replies with `state`. */
  query(index: number): void {
    const { campaign, state, links } = this.#options;
    const { group } = state.options;
    const slot = links.slotOf(index);
    const copy = copyOf(campaign, slot);
    const drain = slot === this.#drain?.slot ? this.#drain : undefined;
    if (drain === undefined && links.peers[index]?.connected) {
      this.#unanswered.set(slot, (this.#unanswered.get(slot) ?? 0) + 1);
    }
    const generation = (drain ?? campaign.assigned)?.generation;
    const defers = slot === this.#deferral.preferred;
    const positions = state.knownPositions;
    const preVote = { group, copy, generation: generation ?? 0, defers, positions };
    links.peers[index]?.send({ type: "preVote", ...preVote });
  }

  /** Queries the members again that still had a leader when they replied. */
  queryFollowers(): void {
    for (const [slot, { leader }] of this.#answers) {
      if (leader !== "") this.query(this.#options.links.indexOf(slot));
    }
  }

  /** Records a reply. Returns false if it is outdated, or describes an unexpected replica. */
  onState(slot: number, reply: StateMessage): boolean {
    if (reply.copy !== copyOf(this.#options.campaign, slot)) {
      return false;
    }
    const unanswered = this.#unanswered.get(slot) ?? 0;
    if (unanswered > 0) {
      this.#unanswered.set(slot, unanswered - 1);
      // This replies to a query from before the drain, so the leader may still have pending writes.
      if (slot === this.#drain?.slot) return false;
    }
    // Each incarnation counts once, even if it has already replied at another address.
    for (const [other, { voteState }] of this.#answers) {
      if (voteState.incarnation === reply.voteState.incarnation && INJECTED_BUG !== "by-address") {
        this.#answers.delete(other);
      }
    }
    this.#answers.set(slot, reply);
    return true;
  }

  /** Discards the reply of a member whose link has closed. */
  forget(slot: number): void {
    this.#unanswered.delete(slot);
    this.#answers.delete(slot);
  }

  /** Returns the candidate's next step, or undefined if it is too early to decide. */
  decide(): PreVoteResult | undefined {
    const { campaign, state } = this.#options;
    if (this.#drain !== undefined) return this.#isDrained ? { step: "vote" } : undefined;
    const result = this.#decideAlone();
    if (result?.step === "fail" && this.#awaitsHandshake(HANDSHAKE_STEP_MS)) return undefined;
    const isAutomatic = state.options.failoverMs !== undefined;
    if (result?.step === "vote" && campaign.manual?.force === false && isAutomatic) {
      return this.#takeOver();
    }
    if (result?.step !== "vote" || campaign.automatic !== true || this.#isStillNamed) {
      this.#deferral.end();
      return result;
    }
    const tell = (slot: number) => this.query(this.#options.links.indexOf(slot));
    const defers = this.#deferral.waits(this.#answers, this.#options, tell);
    return defers || this.#mayFindBetter ? undefined : result;
  }

  /** Whether the last leader has named this node, and so has compared the members already. */
  get #isStillNamed(): boolean {
    const { campaign, state } = this.#options;
    const isNewer = ({ voteState }: StateMessage) => voteState.syncedEpoch > state.kept.epoch;
    return campaign.successor === true && !this.#answers.values().some(isNewer);
  }

  /**
   * Whether a member that has yet to reply may have a faster disk, or is known to have a higher
   * priority. Newer data needs no wait, because any quorum includes an up-to-date member.
   */
  get #mayFindBetter(): boolean {
    const { state, links } = this.#options;
    const { disk, leaderPriority } = state.options;
    const isPreferred = (link: PeerLink | undefined) =>
      link?.connected === true && (link.peer?.leaderPriority ?? 0) > leaderPriority;
    const isWanted = disk.status.slow || this.#silent.some((slot) => isPreferred(links.at(slot)));
    return isWanted && this.#waitsForMore;
  }

  /**
   * Decides for a promotion that would succeed. A running leader is first asked to commit its
   * pending writes, so that none of them becomes indeterminate.
   */
  #takeOver(): PreVoteResult | undefined {
    const { state, links } = this.#options;
    const link = links.peers.find(({ slot, peer }) => {
      const reply = this.#answers.get(slot);
      const led = reply !== undefined && reply.voteState.led === reply.promised;
      return led && reply.leader === peer?.address;
    });
    const reply = link && this.#answers.get(link.slot);
    if (link === undefined || reply === undefined) return { step: "vote" };
    const [leader, own] = [contenderAt(link, reply.voteState), ownContender(state)];
    if (outranks(leader, own)) {
      return { step: "fail", reason: outranked(link.address, leader.priority, own.priority) };
    }
    const generation = generationOf(reply.promised) + 1;
    this.#drain = { slot: link.slot, generation, atMs: this.#elapsedMs };
    this.#answers.delete(link.slot);
    this.query(links.indexOf(link.slot));
    return undefined;
  }

  /** Whether the leader has committed its pending writes, or has had enough time for that. */
  get #isDrained(): boolean {
    const { slot = -1, atMs = 0 } = this.#drain ?? {};
    const allowanceMs = slowDiskAllowanceMs(this.#options.links.at(slot)?.disk);
    return this.#answers.has(slot) || this.#elapsedMs - atMs >= LAST_LEADER_MS + allowanceMs;
  }

  /** Decides the next step, without checking whether another member would make a better leader. */
  #decideAlone(): PreVoteResult | undefined {
    const { campaign, state } = this.#options;
    const { manual, assigned } = campaign;
    // A rolled-back node knows its group, and must never create a new one.
    const isEmpty = state.empty && !state.rolledBack;
    if (assigned !== undefined && !isEmpty) {
      return this.#waitsForLastLeader ? undefined : { step: "vote" };
    }
    if (campaign.automatic === true && !isEmpty) {
      return this.#decideAutomatic();
    }
    if (campaign.successor === true && this.#dryRun().step === "vote") {
      return { step: "vote" };
    }
    if (this.#waitsForMore) {
      return undefined;
    }
    const leader = livingLeader(this.#answers, state.options.address);
    if (manual === undefined && leader !== undefined) {
      return { step: "wait", reason: anotherLeads(leader) };
    }
    if (isEmpty) {
      return this.#begin();
    }
    const { led } = state.record;
    const ledSince = [...this.#answers.values()].some(
      ({ voteState }) => voteState.syncedEpoch > led,
    );
    return manual === undefined && ledSince ? { step: "withdraw" } : this.#dryRun();
  }

  /**
   * An automatic election starts only if so many members are leaderless that no leader can have a
   * write quorum. An isolated or flapping node therefore cannot depose a leader.
   */
  #decideAutomatic(): PreVoteResult | undefined {
    if (INJECTED_BUG === "stands-unasked") return { step: "vote" };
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

  /** Whether a member has not replied yet and still has time to. */
  get #waitsForMore(): boolean {
    const { allRepliesMs } = electionTimeouts(this.#options.state.options.failoverMs);
    if (this.#elapsedMs < allRepliesMs) return this.#silent.length > 0;
    return this.#awaitsHandshake(allRepliesMs);
  }

  /**
   * Whether the handshake with a member that has not replied has made progress within this time.
   */
  #awaitsHandshake(withinMs: number): boolean {
    return this.#silent.some((slot) => this.#options.links.at(slot)?.hasAdvancedWithin(withinMs));
  }

  get #elapsedMs(): number {
    return this.#options.state.options.clock.nowMs() - this.#startedMs;
  }

  /** The slots of the other members that have not replied. */
  get #silent(): number[] {
    const { members, slot: own } = this.#options.campaign;
    const slots = members.map(({ slot }) => slot);
    return slots.filter((slot) => slot !== own && !this.#answers.has(slot));
  }

  /** The slots of the members that have replied and hold data. */
  get #holders(): number[] {
    return [...this.#answers].flatMap(([slot, reply]) => (hasData(reply.voteState) ? slot : []));
  }

  /** The link to the previous leader, if this node is an assigned primary. */
  get #lastLeader(): PeerLink | undefined {
    const { campaign, links } = this.#options;
    return links.peers.find(({ address }) => address === campaign.assigned?.lastLeader);
  }

  /** Whether the previous leader may still be committing its pending writes. */
  get #waitsForLastLeader(): boolean {
    const peer = this.#lastLeader;
    if (peer === undefined) return false;
    if (this.awaitsTransfer) return true;
    if (this.#answers.has(peer.slot)) return false;
    const allowanceMs = slowDiskAllowanceMs(this.#options.state.options.dialerDisk(peer.address));
    if (this.#elapsedMs < LAST_LEADER_MS + allowanceMs) return true;
    // Keep waiting while the handshake with the previous leader makes progress, because that leader
    // accepts writes until it gets the `preVote`. Progress in the first CONTACT_MS does not count,
    // because the port of a frozen process accepts a connection too.
    const withinMs = Math.min(HANDSHAKE_STEP_MS + allowanceMs, this.#elapsedMs - CONTACT_MS);
    return peer.hasAdvancedWithin(withinMs);
  }

  /** Decides for an empty node, based on what the other members have stored. */
  #begin(): PreVoteResult | undefined {
    const { campaign, state } = this.#options;
    const { address, hello } = state.options;
    const required = emptyNeeded(campaign, state);
    const decision = decideBootstrap(this.#answers, required);
    const obstacle = obstacleToBootstrap(campaign, state, this.#answers);
    if (obstacle !== undefined && (decision.step === "bootstrap" || decision.step === "wait")) {
      return waitFor(obstacle);
    }
    switch (decision.step) {
      case "conflict": {
        const groups = decision.groups.map((slots) => addressesOf(campaign, slots));
        return waitFor(advice.conflict(groups, hello.instance));
      }
      case "bootstrap": {
        // If some members have not replied, do not bootstrap during the period in which this node
        // waits for others to dial it. New members may have replaced the silent ones, and be about
        // to dial.
        const silent = this.#silent;
        const listens = silent.length > 0 && state.sightings.listening;
        return listens ? undefined : { step: "bootstrap", silent };
      }
      case "wait":
        return { step: "wait", reason: this.#tooFewEmpty(decision.empty, required) };
      case "recover": {
        const { identity } = decision;
        const ofGroup = [...this.#answers.values()].filter(
          (reply) => reply.identity?.groupId === identity.groupId,
        );
        const membership = newestMembership(ofGroup.map(({ voteState }) => voteState));
        const members = membership?.members.filter(isVoter) ?? inPlace(identity.members);
        const own = members.find((member) => member.address === address);
        const isKnown = state.record.identity?.groupId === identity.groupId;
        if (isKnown && (membership === undefined || own?.slot === campaign.slot)) {
          return this.#dryRun();
        }
        if (campaign.assigned !== undefined || own === undefined) {
          const addresses = members.map((member) => member.address);
          return { step: "wait", reason: notMember(addresses, address) };
        }
        if (members.length === 1 && membership?.outgoing === undefined) {
          // Only former or read-only members have replied. As the only voter, this node would ask
          // nobody in its next campaign, and create a new group although they hold data.
          const [holder = ""] = addressesOf(campaign, this.#holders);
          return waitFor(advice.groupExists({ ...hello, address: holder }));
        }
        state.roster.led(membership);
        return { step: "join", identity, slot: own.slot };
      }
    }
  }

  #tooFewEmpty(connected: number, required: number): KvError {
    const { campaign, links } = this.#options;
    const missing = this.#silent.flatMap((slot) => {
      const peer = links.at(slot);
      return peer === undefined ? [] : [{ peer, joined: false }];
    });
    const replaced = campaign.assigned !== undefined;
    return notEnoughReplicas({ connected, required, missing, replaced });
  }

  /** Checks whether the election would succeed if all these members voted. */
  #dryRun(answers: Answers = this.#answers): PreVoteResult {
    const { campaign, state } = this.#options;
    const { manual } = campaign;
    const own = state.record.identity;
    const count = newVoteCount(campaign, state);
    // Add the replies twice. One reply can put an earlier reply in doubt, and the earlier one
    // counts only after it has been requested again.
    for (let round = 0; round < 2; round++) {
      answers.forEach((reply, slot) => {
        const { identity, voteState } = reply;
        if (!hasData(voteState) || identity?.groupId === own?.groupId) {
          count.addVote(slot, count.requestVote(slot), voteState);
        } else if (own !== undefined && givesWay(reply, own)) {
          count.addVote(slot, count.requestVote(slot), { ...voteState, empty: true });
        }
      });
    }
    const decision = count.decide({ force: manual?.force ?? false });
    if (decision.step !== "wait") {
      return { step: "vote" };
    }
    const reason = whyUnsafe(decision, campaign, state);
    return { step: manual === undefined ? "wait" : "fail", reason };
  }
}

function waitFor(explanation: advice.Explanation): PreVoteResult {
  return { step: "wait", reason: advice.toError("recovering", explanation) };
}

/**
 * Returns the URL of another node that some member reports as the current leader of this node's
 * group.
 */
export function livingLeader(answers: Answers, ownAddress: string): string | undefined {
  const ack = [...answers.values()].find(
    (reply) =>
      reply.leader !== "" && reply.leader !== ownAddress && addressesIn(reply).includes(ownAddress),
  );
  return ack?.leader;
}
