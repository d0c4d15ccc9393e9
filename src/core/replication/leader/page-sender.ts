/**
 * Sends catch-up pages. One or two pages are in flight to each follower, or as many as a long round
 * trip needs (catch-up-meter.ts). Pages to learners share the node's rate limit. Unless writes may
 * be waiting for the follower, all pages but the first are background work.
 */

import { CLIENTS_STAY_MS } from "#base/scheduling/pacer.ts";
import type { Step, Task } from "#base/work/tasks.ts";
import type { CatchUp } from "../../contracts/api/status.ts";
import type { CatchUpPage, Storing } from "../../contracts/protocol/replica-state.ts";
import { withExtents } from "../../entries/extents.ts";
import { QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import { BulkSender } from "./bulk-sender.ts";
import { CatchUpMeter } from "./catch-up-meter.ts";
import { MESSAGE_UNITS_MAX } from "./message-batches.ts";
import type { HeldState } from "./progress.ts";
import type { SendingParts } from "./sender.ts";

/** The dependencies of the components that bring followers up to date. */
export interface PagingParts extends SendingParts {
  readonly pages: PageSender;
}

/**
 * The progress to report once all pages are sent. It stays below 1 until the follower is synced.
 */
const ALL_SENT: CatchUp = { progress: 0.99, leftMs: null };

/** The most pages sent to a follower in one turn. More would delay the leader's clients. */
const PAGES_AT_ONCE = 4;
/**
 * The page size while the node has clients, small enough for one background step. Without clients,
 * larger pages save round trips.
 */
const STEP_BUDGET = 64 * 1024;

export class PageSender {
  readonly bulk: BulkSender;
  readonly #parts: SendingParts;
  /** The learners whose next page is delayed by the rate limit. */
  readonly #waiting = new Set<number>();
  /** By follower, the meter of its current catch-up. */
  readonly #meters = new Map<number, CatchUpMeter>();
  /**
   * By follower, its progress in storing a snapshot: its first report, when that report arrived,
   * and its latest report.
   */
  readonly #storing = new Map<number, { first: Storing; sinceMs: number; latest: Storing }>();
  /** The followers whose next page waits for a background step, oldest first. */
  readonly #due = new Set<number>();
  /** The followers whose catch-up waits for the version index, which a single node may lack. */
  readonly #unindexed = new Set<number>();
  readonly #task: Task;
  readonly #owner = { hasEnded: false };

  constructor(parts: SendingParts) {
    this.#parts = parts;
    this.bulk = new BulkSender(parts);
    this.#task = parts.clock.scheduler.pacer.task(this.#owner, "bulk", (step) => this.#step(step));
  }

  stop(): void {
    this.#owner.hasEnded = true;
    this.#unindexed.clear();
    this.bulk.stop();
  }

  /** Starts catch-up for a follower that has connected and reported its state. */
  begin(follower: number, held: HeldState): void {
    this.#parts.leader.joined(follower, held);
    this.#meters.delete(follower);
    this.#storing.delete(follower);
    const { indexes } = this.#parts.leadership.replica;
    this.#unindexed.add(follower);
    if (indexes.hasVersionsAbove(0)) this.#beginIndexed();
    else indexes.whenBuilt("versions", this.#parts.clock.scheduler.pacer, this.#beginIndexed);
  }

  readonly #beginIndexed = (): void => {
    for (const follower of this.#unindexed) {
      this.#unindexed.delete(follower);
      this.bulk.offer(follower);
      this.#send(follower);
    }
  };

  /** Continues a catch-up, or resumes one, after an acknowledgement from a follower that lags. */
  advance(follower: number): void {
    const { leader, links, sender, linkQueueBytes } = this.#parts;
    this.bulk.review(follower);
    const behind = leader.followers[follower]?.behind && !this.bulk.sendingTo(follower);
    // Resume only when no data is in flight, because the pages would send that data again.
    const hasArrived = links.peers[follower]?.hasDataInFlight === false;
    if (behind && hasArrived && sender.queueBytes(follower) <= linkQueueBytes / 4) {
      leader.resume(follower);
    }
    if (leader.followers[follower]?.streaming) this.#meters.delete(follower);
    this.#continue(follower);
  }

  storing(follower: number, latest: Storing): void {
    const known = this.#storing.get(follower);
    // Start measuring again if the reported progress went down. A snapshot that does not fit in
    // memory is first staged and then loaded, and each of those phases counts from 0.
    if (known !== undefined && latest.done >= known.latest.done) known.latest = latest;
    else this.#storing.set(follower, { first: latest, sinceMs: this.#parts.clock.nowMs(), latest });
  }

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
    if (this.#unindexed.has(follower)) return estimate(0, 1, 0);
    // Count entries, not sequence numbers, most of which may belong to overwritten entries.
    const entries = leadership.replica.countAbove(unsent.from, unsent.until);
    const meter = this.#meters.get(follower);
    if (meter === undefined) return entries === 0 ? (rest ?? ALL_SENT) : estimate(0, entries, 0);
    const left = meter.leftBytes(entries, leadership.replica);
    return left === 0 ? (rest ?? ALL_SENT) : estimate(meter.doneBytes, left, meter.elapsedMs);
  }

  /** Returns the progress after the last page, while the follower stores or loads its snapshot. */
  #afterLastPage(follower: number): CatchUp {
    const reports = this.#storing.get(follower);
    if (reports === undefined) return ALL_SENT;
    const { first, sinceMs, latest } = reports;
    const left = Math.max(latest.total - latest.done, latest.total / 100, 1);
    const msPerUnit = (this.#parts.clock.nowMs() - sinceMs) / (latest.done - first.done);
    const leftMs = Number.isFinite(msPerUnit) ? Math.round(left * msPerUnit) : null;
    return { ...ALL_SENT, stored: latest.done / (latest.done + left), leftMs };
  }

  #continue(follower: number): void {
    if (this.#isUrgent(follower)) {
      this.#send(follower);
    } else {
      this.#due.add(follower);
      this.#task.wake();
    }
  }

  /**
   * Whether the next page must be sent at once instead of in the background: writes may be waiting
   * for this follower, or it gets only pages, which must outpace the new writes.
   */
  #isUrgent(follower: number): boolean {
    const { followers, writeQuorum } = this.#parts.leader;
    const progress = followers[follower];
    if (progress === undefined || (progress.learner && !progress.outgoing)) return false;
    if (progress.behind && !this.bulk.sendingTo(follower)) return true;
    // A joint configuration needs two quorums, and either may depend on this follower.
    if (followers.some(({ outgoing }) => outgoing)) return true;
    return followers.filter((it) => it.isPresent && it.streaming).length < writeQuorum;
  }

  #step(step: Step): boolean {
    const hasClients = this.#parts.clock.scheduler.pacer.aloneForMs < CLIENTS_STAY_MS;
    for (const follower of this.#due) {
      this.#due.delete(follower);
      if (this.#sendOne(follower, hasClients ? STEP_BUDGET : undefined)) this.#due.add(follower);
      if (step.over) break;
    }
    return this.#due.size > 0;
  }

  #send(follower: number): void {
    for (let pages = 0; pages < PAGES_AT_ONCE; pages++) {
      if (!this.#sendOne(follower)) return;
    }
  }

  /** Sends one page or image piece if possible. Returns whether another may follow at once. */
  #sendOne(follower: number, stepBudget?: number): boolean {
    const { leader, throttle } = this.#parts;
    const progress = leader.followers[follower];
    if (progress?.removed !== false || this.#unindexed.has(follower)) return false;
    if (progress.learner && throttle.waitMs > 0) {
      this.#sendLater(follower);
      return false;
    }
    const bytes = this.#sendNow(follower, stepBudget);
    if (progress.learner) throttle.sent(bytes);
    return bytes > 0;
  }

  #sendLater(follower: number): void {
    const { throttle, clock } = this.#parts;
    if (this.#waiting.has(follower)) {
      return;
    }
    this.#waiting.add(follower);
    clock.after(throttle.waitMs, () => {
      this.#waiting.delete(follower);
      if (!this.#owner.hasEnded) this.#continue(follower);
    });
  }

  /** Sends the next page or image piece, if any. Returns the approximate number of bytes sent. */
  #sendNow(follower: number, stepBudget?: number): number {
    const { group, leader, links, host, sender, clock, linkQueueBytes } = this.#parts;
    const peer = links.peers[follower];
    if (peer === undefined) return 0;
    const budget = Math.min(linkQueueBytes / 4, MESSAGE_UNITS_MAX);
    const queueBytes = sender.queueBytes(follower);
    const isUnderused = queueBytes < (this.#meters.get(follower)?.windowBytes ?? 0);
    const room = queueBytes > budget ? "full" : isUnderused ? "underused" : "free";
    const page = leader.nextPage(follower, budget, room, stepBudget);
    if (page === undefined) {
      return this.bulk.sendPiece(follower, room);
    }
    const meter = this.#meters.getOrInsertComputed(follower, () => new CatchUpMeter(peer, clock));
    if (!page.last) this.#sendQuorum(follower, page.upTo);
    const incarnationRecords = page.last ? host.record.incarnationRecords : [];
    const entries = page.last
      ? page.entries
      : withExtents(page.entries, page.upTo, this.#parts.leadership.replica);
    const { sentBytes } = peer.counts;
    peer.send({
      type: "page",
      group,
      epoch: leader.epoch,
      page: { ...page, entries },
      incarnationRecords,
    });
    meter.sent(page.entries.length, peer.counts.sentBytes - sentBytes);
    return sizeOf(page);
  }

  /**
   * Sends the quorum entry at once, without waiting for the page that contains it. Otherwise a
   * follower could have new entries but not know that the quorum was forced down. It might then
   * consider an election safe although that election loses writes.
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
