/**
 * The shell around admission.ts, by which a leader lets blank nodes in: it has the others note the
 * new memory, asks again until they have, and tells people where more was lost than the promise
 * covers.
 */

import type { VoteState } from "../election/vote-count.ts";
import type { IncarnationRecordedMessage } from "../messages.ts";
import { Admissions } from "./admission.ts";
import type { PagingParts } from "./page-sender.ts";
import { NOTHING } from "./progress.ts";

export class GroupAdmission {
  readonly #parts: PagingParts;
  readonly #admissions: Admissions;
  /** The memory of each blank node that has come to this leader, by index. */
  readonly #incarnations = new Map<number, string>();

  constructor(parts: PagingParts) {
    this.#parts = parts;
    const { slot, members, epoch, bootstrapped } = parts.leadership;
    this.#admissions = new Admissions({ slot, members, epoch, bootstrapped: bootstrapped });
  }

  /** This node has been admitted with the memory that it has now. */
  has(index: number, { incarnation }: VoteState): boolean {
    return this.#admissions.has(this.#parts.links.slotOf(index), incarnation);
  }

  /** A blank node is connected. */
  begin(index: number, { incarnation }: VoteState): void {
    const { links, host } = this.#parts;
    const incarnationRecord = this.#admissions.begin(
      links.slotOf(index),
      incarnation,
      this.#mayBeKnown(index),
    );
    this.#incarnations.set(index, incarnation);
    host.recordIncarnation(incarnationRecord, () => this.#admit());
    const { slot, epoch, sequence } = incarnationRecord;
    const message = {
      type: "recordIncarnation",
      group: this.#parts.group,
      slot,
      incarnation,
      epoch,
      sequence,
    } as const;
    links.peers.forEach((peer, other) => {
      if (other !== index && peer.connected && this.#isMember(other)) {
        peer.send(message);
      }
    });
  }

  onIncarnationRecorded(
    index: number,
    { slot, incarnation, blank }: IncarnationRecordedMessage,
  ): void {
    const by = this.#parts.links.slotOf(index);
    if (!this.#isMember(index)) {
      return;
    }
    this.#admissions.onReply({ by, slot, incarnation, blank });
    this.#admit();
  }

  /** This node has a complete replica: it remembers from now on what it promises. */
  synced(index: number): void {
    const incarnation = this.#incarnations.get(index);
    if (incarnation !== undefined) {
      this.#admissions.synced(this.#parts.links.slotOf(index), incarnation);
    }
  }

  peerUp(index: number): void {
    const { group, links } = this.#parts;
    if (!this.#isMember(index)) {
      return;
    }
    for (const incarnationRecord of this.#admissions.wanted(links.slotOf(index))) {
      links.peers[index]?.send({ type: "recordIncarnation", group, ...incarnationRecord });
    }
  }

  peerDown(index: number): void {
    this.#admissions.left(this.#parts.links.slotOf(index));
  }

  /** Another memory answers there than before: what the old one has answered counts no more. */
  forget(index: number): void {
    this.#incarnations.delete(index);
    this.#admissions.forget(this.#parts.links.slotOf(index));
  }

  /** Asks again for the notes that are missing. */
  resend(): void {
    if (this.#incarnations.size > 0) {
      this.#parts.links.peers.forEach((peer, index) => {
        if (peer.connected) {
          this.peerUp(index);
        }
      });
    }
  }

  /** A node that is away now said the same of itself: this may be that one, started again. */
  #mayBeKnown(index: number): boolean {
    const { peers } = this.#parts.links;
    const { node, address, instance } = peers[index]?.peer ?? {};
    return peers.some(({ connected, peer }) => {
      const alike = peer?.node === node && peer?.address === address;
      return alike && !connected && peer?.instance !== instance;
    });
  }

  #isMember(index: number): boolean {
    const { links, leadership } = this.#parts;
    return leadership.members.includes(links.slotOf(index));
  }

  #admit(): void {
    const { links, host, logger, leader, pages } = this.#parts;
    const addressOf = (slot: number) => links.at(slot)?.address ?? "this node";
    for (const { slot, because, unanswered } of this.#admissions.take(leader.writeQuorum)) {
      const node = addressOf(slot);
      logger.info("follower.admitted", { address: node, because });
      if (because === "loss") {
        const silent = unanswered.map(addressOf).join(", ");
        host.possibleLoss(
          `More nodes than the write quorum lost what they held at once; ${node}, one of them, ` +
            "was let in again, and acknowledged writes that only they held are lost." +
            (silent === "" ? "" : ` Did not answer: ${silent}.`),
        );
      }
      pages.begin(links.indexOf(slot), NOTHING);
    }
  }
}
