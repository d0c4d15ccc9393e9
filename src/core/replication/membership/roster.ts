/**
 * What one node knows about its group's members: the membership in its replica, newer ones that
 * other nodes have reported, and addresses that have changed since. Unused with a controller.
 */

import { isLoopback, isSamePlace } from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import { named } from "#base/text/terms.ts";
import type { Holder } from "../../contracts/api/rescue.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupRecord, KnownPositions } from "../../contracts/protocol/group-record.ts";
import type { AnnounceMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import {
  type GroupMember,
  isLeaving,
  isRemoved,
  isVoter,
  type Membership,
  memberAt,
} from "../../entries/group/membership.ts";
import type { QuorumState } from "../../entries/group/quorum-entry.ts";
import type { Member } from "../../links/peer-link.ts";
import { ownSlot } from "../members.ts";
import * as advice from "./advice.ts";
import type { RemovalReport } from "./removal-reports.ts";
import { founders } from "./steps.ts";

/** The part of a group's state that its roster reads. */
export interface RosterHost {
  readonly record: GroupRecord;
  readonly kept: { readonly epoch: number };
  readonly empty: boolean;
  readonly quorum: QuorumState;
  readonly voteState: VoteState;
  readonly knownPositions: KnownPositions | undefined;
  readonly options: { readonly address: string; readonly logger: Logger; readonly hello: Holder };
}

interface Move {
  /** The old address. The move is forgotten once the membership no longer lists it. */
  readonly from: string;
  readonly to: string;
}

/** Whether a node that advertises `address` has moved from the `expected` address. */
export function hasMoved(expected: string, address: string): boolean {
  // Without ADDRESS, a node advertises a loopback address, which other machines can't use.
  const isUsable = !isLoopback(address) || isLoopback(expected);
  return isUsable && !isSamePlace(expected, address);
}

export class Roster {
  /** Whether this process has ever been a member. If so, AUTO_JOIN must not undo its removal. */
  hasBelonged = false;
  /** Whether this process has AUTO_JOIN, and has found that it is no member. */
  hasApplied = false;
  /**
   * Whether another node has reported this node's removal. That is not stored, so it lasts until
   * the node restarts or is added again.
   */
  hasHeardOfRemoval = false;
  #report: RemovalReport | undefined;
  readonly #state: RosterHost;
  readonly #moves = new Map<number, Move>();
  /**
   * The memberships that other nodes have reported since this one last had a leader, by revision.
   */
  readonly #heard = new Map<number, Membership>();
  /** The revision of this node's stored membership at the last tick. */
  #revision = 0;
  #logged = false;

  constructor(state: RosterHost) {
    this.#state = state;
  }

  /** The membership in the quorum entry or, on an empty node, the newest that it has heard of. */
  get recorded(): Membership | undefined {
    const { kept, quorum } = this.#state;
    return kept.epoch > 0 ? quorum.membership : this.#heardInOrder().at(-1);
  }

  /** The membership with the highest revision that this node has or has heard of. */
  get newest(): Membership | undefined {
    const own = this.recorded;
    const heard = this.#heardInOrder().at(-1);
    return (heard?.revision ?? 0) > (own?.revision ?? 0) ? heard : own;
  }

  /** The membership as stored, without later address changes. Undefined if no group is known. */
  get unmoved(): Membership | undefined {
    const { identity } = this.#state.record;
    return (
      this.recorded ?? (identity && founders(identity.members, identity.defaultQuorum === true))
    );
  }

  /** All members at their current addresses. */
  get members(): readonly GroupMember[] {
    return this.unmoved?.members.map((member) => this.#moved(member)) ?? [];
  }

  get voterAddresses(): string[] {
    return this.members.filter(isVoter).map(({ address }) => address);
  }

  get own(): GroupMember | undefined {
    return this.members.find(({ slot }) => slot === this.#state.record.slot);
  }

  /** Whether this node waits for the leader to add it. A process joins by itself at most once. */
  get asksToJoin(): boolean {
    const isFirstTime = !this.hasBelonged || INJECTED_BUG === "removed-rejoins";
    return this.hasApplied && isFirstTime && !this.awaitsChoice;
  }

  /** The latest report of this node's removal, while its own data shows no sign of that. */
  get report(): RemovalReport | undefined {
    return this.isDisowned ? this.#report : undefined;
  }

  /** Whether only a person may replace this removed node's data, by choosing the other side. */
  get awaitsChoice(): boolean {
    return this.report?.hasOutlived === true;
  }

  /** What an operator can do about this node's removal. */
  get removalAdvice(): advice.Explanation {
    const { report, removedBy } = this;
    const { hello } = this.#state.options;
    return report
      ? advice.reportedRemoved(hello, report, removedBy)
      : advice.removed(hello, removedBy);
  }

  get removed(): boolean {
    const { record, kept } = this.#state;
    return kept.epoch > 0 && (this.hasHeardOfRemoval || isRemoved(this.recorded, record.slot));
  }

  /** The voters that remained after this node's removal, if they can reach it at its address. */
  get removedBy(): string[] {
    const { record, options } = this.#state;
    const known = [this.recorded, ...this.#heardInOrder()];
    const { members = [] } = known.findLast((one) => isRemoved(one, record.slot)) ?? {};
    const others = members.filter(isVoter).map(({ address }) => address);
    const canReach = !isLoopback(options.address) || others.every(isLoopback);
    return canReach ? others : [];
  }

  /**
   * Whether this node has heard of a removal of which its own data shows no sign. The nodes that
   * share that data may not know of the removal either, and must not elect a leader with its help.
   */
  get isDisowned(): boolean {
    if (!this.hasHeardOfRemoval || INJECTED_BUG === "removed-gets-votes") return false;
    return this.own !== undefined && !isLeaving(this.own);
  }

  /**
   * Whether the group has another member at this node's address. Once the members have changed, a
   * data directory keeps its slot, so this node then runs on the wrong one.
   */
  get isMisplaced(): boolean {
    const { kept, record, options } = this.#state;
    if (kept.epoch === 0 || this.newest === undefined) return false;
    const isHere = ({ address }: GroupMember) => isSamePlace(address, options.address);
    const here = this.members.filter(isHere);
    return here.length > 0 && !here.some(({ slot }) => slot === record.slot) && !this.removed;
  }

  /**
   * The members whose votes a candidate may need. A membership that this node has only heard of may
   * turn out to be the newest, or to be lost, so the voters of all known memberships are included.
   */
  get electors(): Member[] {
    const { unmoved } = this;
    const all = [...(unmoved === undefined ? [] : [unmoved]), ...this.#heardInOrder()];
    const bySlot = new Map<number, Member>();
    for (const { members, outgoing } of all.sort((one, other) => one.revision - other.revision)) {
      for (const member of members) {
        const { slot, address } = this.#moved(member);
        const votes = isVoter(member) || outgoing?.slots.includes(slot) === true;
        if (votes || slot === this.#state.record.slot) bySlot.set(slot, { slot, address });
      }
    }
    // A later member may have taken over the address of a removed one.
    const electors = [...bySlot.values()].sort((one, other) => one.slot - other.slot);
    return electors.filter(({ address }, at) =>
      electors.slice(at + 1).every((later) => later.address !== address),
    );
  }

  /**
   * The members and the slot with which this node campaigns. Until the first membership change, the
   * slot is derived from the node's address, not from its stored record. Otherwise, if two nodes'
   * data directories were swapped, a candidate would dial itself and never the other node.
   */
  get place(): { readonly members: Member[]; readonly slot: number } {
    const { record, options } = this.#state;
    const members = this.electors;
    const own = { address: options.address, dialer: "" };
    return { members, slot: this.newest ? record.slot : ownSlot(members, record.slot, own) };
  }

  /** Takes note of the membership of another node in this group. */
  hear(membership: Membership | undefined): void {
    if (membership !== undefined) this.#heard.set(membership.revision, membership);
  }

  /**
   * Called when a leader connects, whose membership replaces all that other nodes have reported.
   */
  led(membership: Membership | undefined): void {
    this.hasBelonged = true;
    // An election may have lost the removal, as a forced one can.
    const own = membership && memberAt(membership, this.#state.record.slot);
    if (own === undefined ? membership === undefined : !isLeaving(own)) this.forgetRemoval();
    this.#heard.clear();
    this.hear(membership);
  }

  believe(report: RemovalReport): void {
    this.hasHeardOfRemoval = true;
    this.#report = report;
  }

  /** Clears the removal, when this node is a member again. */
  forgetRemoval(): void {
    this.hasHeardOfRemoval = false;
    this.#report = undefined;
    this.#logged = false;
  }

  tick(): void {
    this.#forgetSuperseded();
    if (!this.#logged && this.removed) {
      this.#logged = true;
      this.#state.options.logger.warn("member.removed", { reason: this.removalAdvice.reason });
    }
  }

  /**
   * Applies the MEMBERS setting to a group whose members have changed. Returns the reason if the
   * setting is ignored.
   */
  configure(addresses: readonly string[], membership: Membership): string | undefined {
    const { record, options } = this.#state;
    const { members, formerAddresses } = membership;
    const isAmong = (known: readonly string[]) => (address: string) =>
      known.some((other) => isSamePlace(other, address));
    const current = members.map(({ address }) => address);
    const own = addresses[members.findIndex(({ slot }) => slot === record.slot)] ?? "";
    const moves = members.flatMap(({ slot, address: from }, at) => {
      const to = addresses[at] ?? from;
      return isSamePlace(from, to) ? [] : [{ slot, from, to }];
    });
    if (addresses.every(isAmong(current)) || addresses.some(isAmong(formerAddresses))) {
      // MEMBERS either changes no member's address, or predates a membership change. Neither case
      // needs a warning.
      return undefined;
    }
    const isReordered = moves.some(({ to }) => isAmong(current)(to));
    if (addresses.length !== members.length || !isSamePlace(own, options.address) || isReordered) {
      return (
        `${named("MEMBERS")} is ignored, because the group's members are ${current.join(", ")}. ` +
        "Add a node with kvnode member add; to move members, list all of them in this order."
      );
    }
    for (const { slot, ...move } of moves) this.#moves.set(slot, move);
    return undefined;
  }

  /**
   * Records a member's new address, unless the member's slot now belongs to a newer data directory.
   */
  announced({ groupId, slot, incarnation }: AnnounceMessage, address: string): void {
    const { record, knownPositions, voteState, options } = this.#state;
    const { unmoved, members } = this;
    const member = unmoved && memberAt(unmoved, slot);
    const known = [...(knownPositions?.members ?? []), ...voteState.incarnationRecords].filter(
      (each) => each.slot === slot,
    );
    const isMember = known.length === 0 || known.some((each) => each.incarnation === incarnation);
    const isTaken = members.some((each) => each.address === address);
    if (
      member &&
      isMember &&
      !isTaken &&
      groupId === record.identity?.groupId &&
      slot !== record.slot
    ) {
      this.#moves.set(slot, { from: member.address, to: address });
      options.logger.info("member.moved", { from: member.address, address });
    }
  }

  /**
   * Records this leader's own new address, if it has moved. Other members announce their moves, but
   * a leader has nobody to announce one to.
   */
  noteOwnMove(): void {
    const { address: to, logger } = this.#state.options;
    const { own, members, unmoved } = this;
    const isTaken = members.some(({ address }) => address === to);
    if (own && unmoved && !isTaken && hasMoved(own.address, to)) {
      this.#moves.set(own.slot, { from: memberAt(unmoved, own.slot)?.address ?? "", to });
      logger.info("member.moved", { from: own.address, address: to });
    }
  }

  /**
   * Forgets the reported memberships that are older than this node's own, so that a later campaign
   * does not dial removed members. If their votes are needed after all, a reply names them again.
   */
  #forgetSuperseded(): void {
    const { kept, quorum } = this.#state;
    const revision = kept.epoch > 0 ? (quorum.membership?.revision ?? 0) : 0;
    if (revision === this.#revision) return;
    this.#revision = revision;
    for (const heard of this.#heard.keys()) if (heard < revision) this.#heard.delete(heard);
  }

  #moved(member: GroupMember): GroupMember {
    const move = this.#moves.get(member.slot);
    return move?.from === member.address ? { ...member, address: move.to } : member;
  }

  #heardInOrder(): Membership[] {
    return [...this.#heard.values()].sort((one, other) => one.revision - other.revision);
  }
}
