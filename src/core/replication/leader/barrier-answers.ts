/**
 * Answers the followers' read barriers (follower/read-barriers.ts). An answer is sent after the
 * entries that it names, so the follower can usually serve its reads as soon as it arrives. It
 * is sent only with proof that this node still leads, or a cut-off leader would make its followers
 * serve stale reads.
 */
import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { RequestBarrierMessage } from "../../contracts/protocol/messages.ts";
import type { Lease } from "./lease.ts";
import type { SendingParts } from "./sender.ts";

interface Proofs {
  readonly lease: Lease;
  confirmLeadership(): Promise<void>;
}

export class BarrierAnswers {
  readonly #parts: SendingParts;
  readonly #proofs: Proofs;
  /** The barrier requests that wait for this turn's entries to be sent. */
  readonly #waiting: { readonly follower: number; readonly number: number }[] = [];

  constructor(parts: SendingParts, proofs: Proofs) {
    this.#parts = parts;
    this.#proofs = proofs;
  }

  requested(follower: number, { number, receivedBytes }: RequestBarrierMessage): void {
    const { leader, links } = this.#parts;
    // The request also confirms how many bytes the follower has received. Without writes the
    // follower sends no acknowledgements, so unconfirmed barrier answers would otherwise fill the
    // link's queue.
    links.peers[follower]?.confirmed(receivedBytes);
    // The request counts like an answer to a heartbeat: the follower sent it after its reads had
    // arrived, and had not voted for another leader by then.
    const isProven = leader.confirmsWith(follower) || this.#proofs.lease.holds();
    if (isProven || INJECTED_BUG === "barrier-unconfirmed") this.#answerInTurn(follower, number);
    else void this.#confirmFirst(follower, number);
  }

  async #confirmFirst(follower: number, number: number): Promise<void> {
    const peer = this.#parts.links.peers[follower]?.peer;
    try {
      await this.#proofs.confirmLeadership();
    } catch (error) {
      // The follower gives up on the barrier, and forwards its reads.
      if (error instanceof KvError) return;
      throw error;
    }
    // A follower that has restarted meanwhile may use the same number for a later request.
    if (this.#parts.links.peers[follower]?.peer === peer) this.#answerInTurn(follower, number);
  }

  #answerInTurn(follower: number, number: number): void {
    const { leader, sender } = this.#parts;
    if (sender.handedToStorage === leader.sequence) {
      this.#answer(follower, number);
    } else {
      this.#waiting.push({ follower, number });
    }
  }

  entriesSent(): void {
    if (this.#waiting.length > 0) {
      for (const { follower, number } of this.#waiting.splice(0)) {
        this.#answer(follower, number);
      }
    }
  }

  #answer(follower: number, number: number): void {
    const { group, leader, sender, links, host } = this.#parts;
    if (sender.isQueueFull(follower)) {
      // Send no answer. The follower is far behind, and will give up on the barrier.
      return;
    }
    const { epoch } = leader;
    // Answer with the newest sequence number, not the commit watermark. Writes commit out of order,
    // so some above the commit watermark are already acknowledged.
    let { sequence } = leader;
    if (INJECTED_BUG === "barrier-at-commit") sequence = leader.commitWatermark;
    // Expiry times are whole milliseconds, so rounding down changes no key's state.
    const clockMs = Math.floor(host.clock.read());
    sender.stopSparing(follower);
    links.peers[follower]?.send({ type: "barrier", group, epoch, number, sequence, clockMs });
  }
}
