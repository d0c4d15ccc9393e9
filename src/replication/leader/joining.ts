/**
 * How a follower joins its leader: the leader presents itself (`lead`), the follower says what it
 * holds (`here`), and from then on it is sent what it lacks. A follower that holds nothing may have
 * to wait until others have noted its new memory (group-admission.ts). Learners join as members do:
 * they are brought up to date to become members later.
 */
import type { Copy } from "../../api/assignment.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { METADATA_KEY } from "../../entries/group-metadata.ts";
import type { Replica } from "../../entries/replica.ts";
import type { IncarnationRecordedMessage, StateMessage } from "../messages.ts";
import { GroupAdmission } from "./group-admission.ts";
import type { PagingParts } from "./page-sender.ts";
import { NOTHING } from "./progress.ts";

export class Joining {
  readonly #parts: PagingParts;
  readonly #admission: GroupAdmission;
  /** By index. Learners come behind the members, and no index is used again. */
  readonly #learners = new Map<number, Copy>();

  constructor(parts: PagingParts) {
    this.#parts = parts;
    this.#admission = new GroupAdmission(parts);
  }

  /** Brings these learners up to date from now on, and no others. */
  setLearners(learners: readonly Copy[]): void {
    for (const [index, known] of this.#learners) {
      if (!learners.some((learner) => isSameCopy(learner, known))) {
        this.#removeLearner(index);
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
    this.#admission.peerUp(index);
  }

  peerDown(index: number): void {
    this.#admission.peerDown(index);
  }

  /** The follower has a complete replica: it remembers from now on what it promises. */
  synced(index: number): void {
    this.#admission.synced(index);
  }

  /** Asks again for what others have not answered; called now and then. */
  resend(): void {
    const { leadership, links, leader } = this.#parts;
    this.#admission.resend();
    if (leadership.copies.size > 0) {
      // A worker may have learned of its replica since the leader presented itself.
      links.peers.forEach((peer, index) => {
        if (peer.connected && leader.followers[index]?.connected === false) {
          this.#present(index);
        }
      });
    }
  }

  onIncarnationRecorded(index: number, message: IncarnationRecordedMessage): void {
    this.#admission.onIncarnationRecorded(index, message);
  }

  onState(index: number, message: StateMessage): void {
    const { voteState, building } = message;
    if (message.copy !== this.#copyOf(index) || !this.#accepts(index, message)) {
      return;
    }
    const { leader, pages } = this.#parts;
    const { epoch } = leader;
    const isLearner = this.#learners.has(index);
    if (voteState.synced === epoch) {
      const { watermark } = voteState;
      this.#admission.synced(index);
      pages.begin(index, { usable: true, synced: true, watermark, pagedTo: watermark });
    } else if (
      building?.epoch === epoch &&
      (!voteState.blank || isLearner || this.#admission.has(index, voteState))
    ) {
      pages.begin(index, { usable: true, synced: false, ...building });
    } else if (voteState.blank && isLearner) {
      pages.begin(index, NOTHING);
    } else if (voteState.blank) {
      this.#admission.begin(index, voteState);
    }
  }

  #removeLearner(index: number): void {
    const { leader, sender, links } = this.#parts;
    this.#learners.delete(index);
    sender.connectionLost(index);
    leader.removeLearner(index);
    links.remove(index);
  }

  #addLearner(learner: Copy): void {
    const { leader, sender, links } = this.#parts;
    // Before its link, which may go down at once: where two addresses lead to one node.
    leader.addLearner();
    const index = links.add(learner);
    const peer = links.peers[index];
    if (peer !== undefined) {
      this.#learners.set(index, learner);
      sender.add(peer);
      if (peer.connected) {
        this.peerUp(index);
      }
    }
  }

  /** False, and the follower is sent away, if what it says can't be true or can't count here. */
  #accepts(index: number, { voteState, building, identity }: StateMessage): boolean {
    const { links, leadership, leader, host } = this.#parts;
    const peer = links.peers[index];
    if (!voteState.blank && identity?.groupId !== leadership.identity.groupId) {
      host.foundForeignData(links.slotOf(index));
      peer?.reject(
        "it holds data of another group, which is left alone; check who is at this address, or " +
          "start it with another DATA_DIR (without one, start it again) to have it join",
      );
      return false;
    }
    if (INJECTED_BUG !== "by-address" && !this.#recognizes(index, voteState.incarnation)) {
      return false;
    }
    if (peer !== undefined && links.builds.isOld(peer.address) && hasMetadata(leadership.replica)) {
      peer.reject("it is too old to keep what this group holds by now; upgrade it");
      return false;
    }
    const claimed =
      voteState.synced === leader.epoch ? voteState.watermark : (building?.watermark ?? 0);
    if (Math.max(claimed, building?.pagedTo ?? 0) > leader.sequence) {
      peer?.reject("it claims to hold more of this epoch than there is");
      return false;
    }
    return true;
  }

  /** False, and the follower is sent away, if its memory counts already at another address. */
  #recognizes(index: number, incarnation: string): boolean {
    const { leader, leadership, links } = this.#parts;
    const { peers } = links;
    const before = leader.indexOf(incarnation);
    if (before === index) {
      return true;
    }
    const isOwn = incarnation === leadership.incarnation;
    if (isOwn || peers[before]?.connected) {
      peers[index]?.reject(sameIncarnation(isOwn ? "this leader" : peers[before]?.address));
      return false;
    }
    this.#admission.forget(index);
    this.#admission.forget(before);
    leader.answeredBy(index, incarnation);
    return true;
  }

  /** The copy number of this follower's replica; 0 where nobody appoints. */
  #copyOf(index: number): number {
    const { links, leadership } = this.#parts;
    return this.#learners.get(index)?.copy ?? leadership.copies.get(links.slotOf(index)) ?? 0;
  }

  /** Tells the follower who leads; answered by `here`. */
  #present(index: number): void {
    const { group, links, leadership } = this.#parts;
    const { epoch, identity, sequence, inherited, forcedEpoch } = leadership;
    links.peers[index]?.send({
      type: "lead",
      group,
      epoch,
      identity,
      slot: links.slotOf(index),
      copy: this.#copyOf(index),
      vouched: sequence - inherited,
      forcedEpoch,
    });
  }
}

/** Two processes with one memory: somebody has copied a directory, or it has moved just now. */
function sameIncarnation(other = "another node"): string {
  return (
    `it holds the same data directory as ${other}, and counts once; if one is a copy of the ` +
    "other, stop the copy and start it with an empty DATA_DIR"
  );
}

/** The group holds what builds before batches can't keep. */
function hasMetadata(replica: Replica): boolean {
  return replica.get(METADATA_KEY)?.value !== undefined;
}

function isSameCopy(one: Copy, other: Copy): boolean {
  return one.slot === other.slot && one.copy === other.copy && one.address === other.address;
}
