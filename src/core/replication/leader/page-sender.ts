/**
 * Sends catch-up pages, with at most two in flight to each follower. Pages to learners share the
 * node's rate limit.
 */

import type { CatchUp } from "../../contracts/api/status.ts";
import type { CatchUpPage, Storing } from "../../contracts/protocol/replica-state.ts";
import { withExtents } from "../../entries/extents.ts";
import { QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import { BulkSender } from "./bulk-sender.ts";
import { MESSAGE_UNITS_MAX } from "./message-batches.ts";
import type { HeldState } from "./progress.ts";
import type { SendingParts } from "./sender.ts";

/** The dependencies of the components that bring followers up to date. */
export interface PagingParts extends SendingParts {
  readonly pages: PageSender;
}

/** Progress stays below 1 until the follower is synced. */
const ALL_SENT: CatchUp = { progress: 0.99, leftMs: null };

export class PageSender {
  readonly bulk: BulkSender;
  readonly #parts: SendingParts;
  /** The learners whose next page is delayed by the rate limit. */
  readonly #waiting = new Set<number>();
  /** By follower, when its current catch-up began, and the entries in its pages so far. */
  readonly #sent = new Map<number, { readonly sinceMs: number; entries: number }>();
  /** By follower, its latest report on storing a snapshot, and when it made the first. */
  readonly #storing = new Map<number, { first: Storing; sinceMs: number; latest: Storing }>();
  #stopped = false;

  constructor(parts: SendingParts) {
    this.#parts = parts;
    this.bulk = new BulkSender(parts);
  }

  stop(): void {
    this.#stopped = true;
    this.bulk.stop();
  }

  /** Starts catch-up for a follower that has connected and reported its state. */
  begin(follower: number, held: HeldState): void {
    this.#parts.leader.joined(follower, held);
    this.#sent.delete(follower);
    this.#storing.delete(follower);
    this.bulk.offer(follower);
    this.#send(follower);
  }

  /** Sends the next page if one is due, after an acknowledgement from a follower that is behind. */
  advance(follower: number): void {
    const { leader, sender, linkQueueBytes } = this.#parts;
    this.bulk.review(follower);
    const behind = leader.followers[follower]?.behind && !this.bulk.sendingTo(follower);
    if (behind && sender.queueBytes(follower) <= linkQueueBytes / 4) {
      leader.resume(follower);
    }
    if (leader.followers[follower]?.streaming) this.#sent.delete(follower);
    this.#send(follower);
  }

  storing(follower: number, latest: Storing): void {
    const known = this.#storing.get(follower);
    // A snapshot that does not fit in memory is staged and then loaded, each counted from 0.
    if (known !== undefined && latest.done >= known.latest.done) known.latest = latest;
    else this.#storing.set(follower, { first: latest, sinceMs: this.#parts.clock.nowMs(), latest });
  }

  /** Counts entries, because most sequence numbers may belong to overwritten ones. */
  catchUpOf(follower: number): CatchUp | undefined {
    const { leader, leadership, clock } = this.#parts;
    const sending = this.bulk.sendingTo(follower);
    if (sending !== undefined) {
      const { received, image, sinceMs } = sending;
      return estimate(received, Math.max(1, image.count - received), clock.nowMs() - sinceMs);
    }
    const progress = leader.followers[follower];
    const unsent = progress?.unsent(leader.sequence);
    const rest = progress?.synced === false ? this.#afterLastPage(follower) : undefined;
    if (!unsent) return progress?.streaming ? rest : undefined;
    const left = leadership.replica.countAbove(unsent.from, unsent.until);
    if (left === 0) return rest ?? ALL_SENT;
    const { sinceMs = 0, entries = 0 } = this.#sent.get(follower) ?? {};
    return estimate(entries, left, clock.nowMs() - sinceMs);
  }

  /** A follower may still have to store or load a snapshot. */
  #afterLastPage(follower: number): CatchUp {
    const reports = this.#storing.get(follower);
    if (reports === undefined) return ALL_SENT;
    const { first, sinceMs, latest } = reports;
    const left = Math.max(latest.total - latest.done, latest.total / 100, 1);
    const msPerUnit = (this.#parts.clock.nowMs() - sinceMs) / (latest.done - first.done);
    const leftMs = Number.isFinite(msPerUnit) ? Math.round(left * msPerUnit) : null;
    return { ...ALL_SENT, stored: latest.done / (latest.done + left), leftMs };
  }

  #send(follower: number): void {
    const { leader, pace } = this.#parts;
    if (leader.followers[follower]?.learner !== true) {
      if (this.#sendNow(follower) > 0) this.#sendNow(follower);
    } else if (pace.waitMs === 0) {
      pace.sent(this.#sendNow(follower));
    } else {
      this.#sendLater(follower);
    }
  }

  #sendLater(follower: number): void {
    const { pace, clock, leader } = this.#parts;
    if (this.#waiting.has(follower)) {
      return;
    }
    this.#waiting.add(follower);
    clock.after(pace.waitMs, () => {
      this.#waiting.delete(follower);
      if (!this.#stopped && leader.followers[follower]?.removed === false) {
        this.#send(follower);
      }
    });
  }

  /** Returns the approximate number of bytes sent. */
  #sendNow(follower: number): number {
    const { group, leader, links, host, sender, linkQueueBytes } = this.#parts;
    const budget = Math.min(linkQueueBytes / 4, MESSAGE_UNITS_MAX);
    const hasRoom = sender.queueBytes(follower) <= budget;
    const page = leader.nextPage(follower, budget, hasRoom);
    if (page === undefined) {
      return this.bulk.sendPiece(follower, hasRoom);
    }
    const start = { sinceMs: this.#parts.clock.nowMs(), entries: 0 };
    this.#sent.getOrInsert(follower, start).entries += page.entries.length;
    if (!page.last) this.#sendQuorum(follower, page.upTo);
    const incarnationRecords = page.last ? host.record.incarnationRecords : [];
    const entries = page.last
      ? page.entries
      : withExtents(page.entries, page.upTo, this.#parts.leadership.replica);
    links.peers[follower]?.send({
      type: "page",
      group,
      epoch: leader.epoch,
      page: { ...page, entries },
      incarnationRecords,
    });
    return sizeOf(page);
  }

  /**
   * Sends the quorum entry ahead of the pages that precede it. A follower that gets new entries but
   * has missed a forced quorum would otherwise take an election that loses writes for a safe one.
   */
  #sendQuorum(follower: number, pagedTo: number): void {
    const { group, leader, leadership, links } = this.#parts;
    const entry = leadership.replica.get(QUORUM_KEY);
    if (entry === undefined || entry.sequence <= pagedTo) return;
    const { epoch, commitWatermark } = leader;
    links.peers[follower]?.send({
      type: "entries",
      group,
      epoch,
      commitWatermark,
      entries: [entry],
    });
  }
}

function estimate(done: number, left: number, elapsedMs: number): CatchUp {
  const progress = Math.min(ALL_SENT.progress, done / (done + left));
  return { progress, leftMs: done === 0 ? null : Math.round((elapsedMs * left) / done) };
}

/** Returns the approximate size of a page's keys and values in bytes. */
function sizeOf({ entries }: CatchUpPage): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}
