/**
 * Connects followers to their leader. The leader announces itself (`lead`), the follower reports
 * its state (`state`), and the leader then sends what is missing. An empty follower may have to
 * wait until other members have recorded its new incarnation (group-admission.ts). Learners join
 * the same way, and catch up in order to become members later.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { AssignedReplica } from "../../contracts/protocol/assignment.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { hasData } from "../../contracts/protocol/replica-state.ts";
import { isRemoved } from "../../entries/group/membership.ts";
import type { Member } from "../../links/peer-link.ts";
import { givesWay } from "../founding.ts";
import { toEmpty } from "../membership/advice.ts";
import { GroupAdmission } from "./group-admission.ts";
import type { LevelCheck } from "./level-check.ts";
import type { PagingParts } from "./page-sender.ts";
import { PositionReports } from "./position-reports.ts";
import { NOTHING } from "./progress.ts";

/** If a link's round trip is at most this long, `lead` is resent even while data is in flight. */
const NEAR_MS_MAX = 10;

export class Joining {
  readonly admission: GroupAdmission;
  readonly #parts: PagingParts;
  readonly #level: LevelCheck;
  readonly #positions: PositionReports;
  /** The learners by index. They come after the members, and indexes are never reused. */
  readonly #learners = new Map<number, AssignedReplica>();

  readonly #onRemoved: (index: number) => void;

  constructor(parts: PagingParts, level: LevelCheck, onRemoved: (index: number) => void) {
    this.#onRemoved = onRemoved;
    this.#parts = parts;
    this.admission = new GroupAdmission(parts);
    this.#level = level;
    this.#positions = new PositionReports(parts);
  }

  /**
   * Checks the feature level at once, because in a group of one no follower joins to trigger that.
   */
  start(): void {
    this.#level.check();
  }

  setLearners(learners: readonly AssignedReplica[]): void {
    for (const [index, known] of this.#learners) {
      if (!learners.some((learner) => isSameCopy(learner, known))) {
        this.disconnect(index);
      }
    }
    for (const learner of learners) {
      if (![...this.#learners.values()].some((known) => isSameCopy(learner, known))) {
        this.#addLearner(learner);
      }
    }
  }

  peerUp(index: number): void {
    this.#present(index);
    this.admission.peerUp(index);
  }

  synced(index: number): void {
    this.admission.synced(index);
    // Report the members' positions at once. Before the first write, only this report shows that
    // the follower was synced. The members need that to tell a later loss of its data from an
    // interrupted first start.
    if (this.#parts.leader.sequence === 0) this.#positions.report();
  }

  peerDown(index: number): void {
    this.#positions.report();
    this.admission.peerDown(index);
    this.#level.left(index);
    this.#parts.pages.bulk.end(index);
  }

  /** Called periodically to resend unanswered requests. */
  resend(): void {
    const { leadership, links, leader } = this.#parts;
    this.admission.resend();
    this.#level.check();
    this.#positions.report();
    if (leadership.copies.size > 0) {
      // Send `lead` again to workers that have not joined. A worker may have opened its replica
      // only after the first `lead` arrived.
      links.peers.forEach((peer, index) => {
        // Do not resend `lead` while it may still be in flight. The answer to each copy would start
        // the catch-up again.
        const isFar = peer.counts.emptyRoundTripMs > NEAR_MS_MAX;
        const mayAnswer = peer.isDataCrossing || (isFar && peer.hasDataInFlight);
        if (peer.connected && !mayAnswer && leader.followers[index]?.connected === false) {
          this.#present(index);
        }
      });
    }
  }

  onState(index: number, message: StateMessage): void {
    const { voteState, building } = message;
    if (message.copy !== this.#copyOf(index) || !this.#accepts(index, message)) {
      return;
    }
    this.#level.joined(index, message.featureLevel);
    this.#positions.onState(message);
    const { leader, pages, host } = this.#parts;
    const { epoch } = leader;
    const { empty, sequence, provenance } = voteState;
    if (!empty && sequence === 0 && provenance) host.losses.dismiss(provenance.slot);
    const { learner, outgoing } = leader.followers[index] ?? {};
    const isLearner = learner === true && !outgoing;
    if (voteState.syncedEpoch === epoch && building?.epoch !== epoch) {
      const { watermark } = voteState;
      this.admission.synced(index);
      pages.begin(index, { usable: true, synced: true, watermark, pagedTo: watermark });
    } else if (
      building?.epoch === epoch &&
      (!voteState.empty || isLearner || this.admission.has(index, voteState))
    ) {
      pages.begin(index, { usable: true, synced: false, ...building });
    } else if (voteState.empty && isLearner) {
      pages.begin(index, NOTHING);
    } else if (voteState.empty) {
      this.admission.begin(index, voteState);
    }
  }

  /** Closes the link to a follower for good. */
  disconnect(index: number): void {
    const { leader, sender, links } = this.#parts;
    this.#learners.delete(index);
    this.#level.dropped(index);
    this.#parts.pages.bulk.end(index);
    this.admission.peerDown(index);
    sender.connectionLost(index);
    leader.removeFollower(index);
    links.remove(index);
    this.#onRemoved(index);
  }

  /** Opens a link to a new learner and returns its index. It may already be connected. */
  connect(member: Member): number {
    const { leader, links } = this.#parts;
    // Add the learner before its link. The link closes at once if two addresses point to the same
    // node, and the learner must exist by then.
    leader.addLearner();
    return links.add(member);
  }

  /**
   * Updates the admissions and links after the voters are set. `added` holds the indexes that
   * `connect` has returned.
   */
  votersChanged(added: readonly number[]): void {
    const { leader, links } = this.#parts;
    this.admission.votersChanged();
    for (const index of added.filter((at) => links.peers[at]?.connected)) {
      this.peerUp(index);
    }
    leader.followers.forEach(({ connected, incarnation }, index) => {
      if (connected) this.#isAtOwnAddress(index, this.#positions.slotOf(incarnation));
    });
  }

  #addLearner(learner: AssignedReplica): void {
    const index = this.connect(learner);
    this.#learners.set(index, learner);
    if (this.#parts.links.peers[index]?.connected) {
      this.peerUp(index);
    }
  }

  /**
   * Rejects the follower and returns false if it claims a different slot than that of its address.
   * This applies once the members have changed: their roles can then differ, so no member may
   * answer for another.
   */
  #isAtOwnAddress(index: number, claimed: number | undefined): boolean {
    const { leader, links } = this.#parts;
    const isOwn = claimed === undefined || claimed === links.slotOf(index);
    if (isOwn || leader.quorum.membership === undefined) {
      return true;
    }
    const problem = isRemoved(leader.quorum.membership, claimed)
      ? "it still has the data of a removed member; follow the advice of its /ready"
      : "it has the data of another member; correct the address, its DNS entry or its directory";
    this.#reject(index, problem);
    return false;
  }

  /**
   * Rejects the follower and returns false if its reported state is impossible or unusable here.
   */
  #accepts(index: number, { voteState, building, identity }: StateMessage): boolean {
    const { links, leadership, leader, host } = this.#parts;
    const peer = links.peers[index];
    if (hasData(voteState) && identity?.groupId !== leadership.identity.groupId) {
      // A node left over from an interrupted first start holds no writes. It will drop its old
      // group and join at a later attempt, so its data does not count as foreign.
      const isLeftOver = givesWay({ identity, voteState, leader: "" }, leadership.identity);
      if (!isLeftOver) host.losses.onForeignData(links.slotOf(index));
      this.#reject(
        index,
        "it holds data of another group, which is left untouched; check which node this is",
      );
      return false;
    }
    if (!this.#isAtOwnAddress(index, voteState.provenance?.slot)) {
      return false;
    }
    if (INJECTED_BUG !== "by-address" && !this.#recognizes(index, voteState.incarnation)) {
      return false;
    }
    const claimed = voteState.syncedEpoch === leader.epoch ? voteState.watermark : 0;
    if (Math.max(claimed, building?.watermark ?? 0, building?.pagedTo ?? 0) > leader.sequence) {
      peer?.reject("it reports more entries of this epoch than the leader has written");
      return false;
    }
    return true;
  }

  /**
   * Rejects the follower and returns false if its incarnation is already counted at another
   * address.
   */
  #recognizes(index: number, incarnation: string): boolean {
    const { leader, leadership, links } = this.#parts;
    const { peers } = links;
    const before = leader.indexOf(incarnation);
    if (before === index) {
      return true;
    }
    const isOwn = incarnation === leadership.incarnation;
    if (isOwn || peers[before]?.connected) {
      const other = isOwn ? "this leader" : (peers[before]?.address ?? "another node");
      this.#reject(
        index,
        `it has the same data directory as ${other} and counts only once; give it its own`,
      );
      return false;
    }
    this.admission.forget(index);
    this.admission.forget(before);
    leader.answeredBy(index, incarnation);
    return true;
  }

  /** Rejects a follower that can't be used with the data that it has. */
  #reject(index: number, problem: string): void {
    const { links, leadership } = this.#parts;
    const link = links.peers[index];
    if (link?.peer === undefined) return;
    // A worker has no stale backup, but a directory that is only moved aside loses nothing.
    const reason =
      leadership.copies.size > 0
        ? `${problem}, or move its directory aside and start it again.`
        : toEmpty(`${problem}, or`, { ...link.peer, address: link.address }).reason;
    link.reject(reason.slice(0, -1));
  }

  /** Returns this follower's replica number, or 0 without a controller. */
  #copyOf(index: number): number {
    const { links, leadership } = this.#parts;
    return this.#learners.get(index)?.copy ?? leadership.copies.get(links.slotOf(index)) ?? 0;
  }

  /** Sends `lead` to the follower, which replies with `state`. */
  #present(index: number): void {
    const { group, links, leadership, host } = this.#parts;
    const { epoch, identity, sequence, inherited, forcedEpoch } = leadership;
    links.peers[index]?.send({
      type: "lead",
      group,
      epoch,
      identity,
      slot: links.slotOf(index),
      copy: this.#copyOf(index),
      sharedUpTo: sequence - inherited,
      forcedEpoch,
      leaderSlot: leadership.slot,
      membership: this.#parts.leader.quorum.membership,
      history: host.lineage.history,
      positions: host.knownPositions,
    });
  }
}

function isSameCopy(one: AssignedReplica, other: AssignedReplica): boolean {
  return one.slot === other.slot && one.copy === other.copy && one.address === other.address;
}
