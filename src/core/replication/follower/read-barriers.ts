/**
 * Read barriers make a local read current: it sees every write that was acknowledged before it
 * began. A follower asks for the leader's newest sequence number and its group clock, waits until
 * it shows everything up to that number, and then serves the reads by that clock. A leader needs
 * only its lease, or a confirmation by its followers. A node that can't pass a barrier soon is
 * `behind`, and its reads take the path of a write, which waits for a leader until their deadline.
 *
 * A barrier serves only the reads that arrived before it was sent, because the leader may
 * acknowledge a write right after it has answered. The reads of one turn share a barrier, and
 * several barriers may be in flight.
 */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { BarrierReader, Freshness } from "../../contracts/interfaces/service.ts";
import type { BarrierMessage } from "../../contracts/protocol/messages.ts";
import type { Link } from "../../links/network.ts";
import { assertRule } from "../assert-rule.ts";
import { joinLast } from "../bug-effects.ts";
import type { FollowedLeader } from "./group-follower.ts";
import type { FollowerHost, OwnLeadership } from "./host.ts";

/** How long reads wait for this follower before they go to the leader instead. */
export const BARRIER_WAIT_MS = 100;
/** How long they wait if no answer arrives at all, which may only be due to a distant node. */
export const SILENT_WAIT_MS = 500;
/** How often to check the deadlines of the barriers in flight. */
const TIMEOUT_CHECK_MS = 20;

interface Barrier {
  readonly number: number;
  readonly leadership: FollowedLeader;
  readonly deadlineMs: number;
  readonly readers: BarrierReader[];
  answer: BarrierMessage | undefined;
}

export class ReadBarriers {
  readonly #state: FollowerHost;
  /** The readers of this turn, which have no barrier yet. */
  #readers: BarrierReader[] = [];
  /** The barriers in flight, oldest first. */
  readonly #sent: Barrier[] = [];
  #lastNumber = 0;
  /** The last barrier that was reached, until another leader takes over. */
  #reached: BarrierMessage | undefined;
  /** Whether the readers of the `#reached` barrier are being served right now. */
  #serving = false;
  /**
   * The last barrier that timed out. Until the follower has caught up to that barrier, later
   * barriers would time out too.
   */
  #overdue: Barrier | undefined;
  #isCheckScheduled = false;

  constructor(state: FollowerHost) {
    this.#state = state;
  }

  /** Returns the freshness if it is known now. Otherwise `reader` receives it in a later step. */
  request(reader: BarrierReader): Freshness | undefined {
    const known = this.#knownFreshness();
    if (known !== undefined) {
      return known;
    }
    if (INJECTED_BUG === "barrier-reused" && joinLast(this.#sent, reader)) return undefined;
    this.#enqueue(reader);
    return undefined;
  }

  #enqueue(reader: BarrierReader): void {
    if (this.#readers.push(reader) === 1) {
      this.#state.options.requestClock.endOfTurn(this.#send);
    }
  }

  /**
   * The time by which reads judge expiry. The reads of a barrier use exactly the time in the
   * leader's answer. With a later time, a key could look expired although the leader has renewed it
   * since.
   */
  clockMs(): number {
    const reached = this.#reached;
    if (reached === undefined || INJECTED_BUG === "barrier-own-clock") {
      return this.#state.clock.read();
    }
    return this.#serving ? reached.clockMs : Math.max(reached.clockMs, this.#state.clock.read());
  }

  answered(link: Link, answer: BarrierMessage): void {
    const barrier = this.#sent.find(({ number }) => number === answer.number);
    if (barrier?.leadership.link === link && barrier.leadership.epoch === answer.epoch) {
      barrier.answer = answer;
      this.#release(Number.NEGATIVE_INFINITY);
    }
  }

  /**
   * Called while a large message arrives on this link, which may delay the answers to barriers. The
   * message shows that the leader is alive, so the reads of overdue barriers are forwarded to it.
   */
  delayed(link: Link): void {
    if (this.#sent[0]?.leadership.link === link) this.#release(this.#state.options.clock.nowMs());
  }

  /**
   * Serves the barriers that are now reached. Called after each turn, in which entries may have
   * arrived or the leader may have changed.
   */
  turnEnded(): void {
    if (this.#reached !== undefined) {
      const { leader, follower } = this.#state;
      const epoch = leader?.epoch ?? follower.leadership?.epoch;
      if (epoch !== undefined && epoch !== this.#reached.epoch) {
        // Forget the previous leader's barrier and its time, because the new leader's clock may be
        // behind that time.
        this.#reached = undefined;
      }
    }
    this.#release(Number.NEGATIVE_INFINITY);
  }

  /** Returns how fresh a read would be right now, or undefined if it needs a round trip. */
  #knownFreshness(): Freshness | undefined {
    const { leader, follower } = this.#state;
    if (leader !== undefined) return leader.lease.holds() ? "fresh" : undefined;
    const { leadership, core } = follower;
    if (leadership === undefined) return "behind";
    const overdue = this.#overdue?.leadership === leadership ? this.#overdue.answer : undefined;
    return core.catchingUp || core.view.shownUpTo < (overdue?.sequence ?? 0) ? "behind" : undefined;
  }

  readonly #send = (): void => {
    const { leader, follower, options } = this.#state;
    const { leadership } = follower;
    const readers = this.#readers;
    this.#readers = [];
    const known = this.#knownFreshness();
    if (known === undefined && leader !== undefined) {
      void this.#confirm(leader, readers);
      return;
    }
    if (known !== undefined || leadership === undefined) {
      tell(readers, known ?? "behind");
      return;
    }
    const { link, epoch } = leadership;
    const { group, clock } = options;
    const number = ++this.#lastNumber;
    const deadlineMs = clock.nowMs() + BARRIER_WAIT_MS;
    this.#sent.push({ number, leadership, deadlineMs, readers, answer: undefined });
    link.send({ type: "requestBarrier", group, epoch, number, receivedBytes: link.receivedBytes });
    this.#scheduleTimeoutCheck();
  };

  /** Serves the reads of a leader without a lease, once its followers have confirmed it. */
  async #confirm(leader: OwnLeadership, readers: BarrierReader[]): Promise<void> {
    const end = (freshness: Freshness) => tell(readers.splice(0), freshness);
    const cancelTimer = this.#state.options.requestClock.after(SILENT_WAIT_MS, () => end("behind"));
    let isConfirmed = true;
    try {
      await leader.confirmLeadership();
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      isConfirmed = false;
    }
    cancelTimer();
    end(isConfirmed && this.#state.leader === leader ? "fresh" : "behind");
  }

  /** Ends the barriers that are reached or obsolete, and those with a deadline up to `giveUpMs`. */
  #release(giveUpMs: number): void {
    for (let barrier = this.#sent[0]; barrier !== undefined; barrier = this.#sent[0]) {
      const freshness = this.#freshnessOf(barrier);
      if (freshness === undefined && barrier.deadlineMs > giveUpMs) {
        return;
      }
      this.#sent.shift();
      if (freshness === "reached") {
        this.#serve(barrier);
      } else if (freshness === "obsolete") {
        for (const reader of barrier.readers) this.#enqueue(reader);
      } else {
        this.#overdue = barrier;
        tell(barrier.readers, "behind");
      }
    }
  }

  #freshnessOf({ leadership, answer }: Barrier): "reached" | "obsolete" | undefined {
    const { follower } = this.#state;
    if (follower.leadership !== leadership || follower.core.catchingUp) {
      return "obsolete";
    }
    const upTo = INJECTED_BUG === "barrier-unawaited" ? Infinity : follower.core.view.shownUpTo;
    return answer !== undefined && answer.sequence <= upTo ? "reached" : undefined;
  }

  #serve({ answer, readers }: Barrier): void {
    const isShown = (answer?.sequence ?? Infinity) <= this.#state.follower.core.view.shownUpTo;
    assertRule(isShown, "a fresh read sees every write up to its barrier");
    this.#reached = answer;
    this.#serving = true;
    tell(readers, "fresh");
    this.#serving = false;
  }

  /**
   * Schedules the next check of the barriers' deadlines. One timer serves all barriers, and also
   * notices that the leader is lost.
   */
  #scheduleTimeoutCheck(): void {
    const oldest = this.#sent[0];
    if (this.#isCheckScheduled || oldest === undefined) {
      return;
    }
    this.#isCheckScheduled = true;
    const { requestClock: clock } = this.#state.options;
    const { link } = oldest.leadership;
    const { receivedBytes } = link;
    clock.after(TIMEOUT_CHECK_MS, () => {
      this.#isCheckScheduled = false;
      // A timeout forwards the reads to the leader. That is less urgent if the leader is silent,
      // because it would not answer a forwarded read sooner.
      const isAlive = this.#sent[0]?.answer !== undefined || link.receivedBytes > receivedBytes;
      this.#release(clock.nowMs() - (isAlive ? 0 : SILENT_WAIT_MS - BARRIER_WAIT_MS));
      this.#scheduleTimeoutCheck();
    });
  }
}

function tell(readers: readonly BarrierReader[], freshness: Freshness): void {
  for (const reader of readers) {
    reader(freshness);
  }
}
