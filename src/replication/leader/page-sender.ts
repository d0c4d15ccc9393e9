/**
 * Sends followers the pages of catch-up, one under way to each at a time; to learners at the pace
 * that the node allows for all of them together.
 */
import type { CatchUpPage, Held } from "./progress.ts";
import type { SendingParts } from "./sender.ts";

/** What the parts of a leader work with that bring followers up to date. */
export interface PagingParts extends SendingParts {
  readonly pages: PageSender;
}

export class PageSender {
  readonly #parts: SendingParts;
  /** Learners whose next page waits for its time. */
  readonly #waiting = new Set<number>();
  #stopped = false;

  constructor(parts: SendingParts) {
    this.#parts = parts;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** A follower has connected and said what it holds: pages bring the rest. */
  begin(follower: number, held: Held): void {
    this.#parts.leader.joined(follower, held);
    this.#send(follower);
  }

  /** A follower that still lacks something has acknowledged: its next page may be due. */
  advance(follower: number): void {
    const { leader, sender, linkQueueBytes } = this.#parts;
    const behind = leader.followers[follower]?.behind === true;
    if (behind && sender.queueBytes(follower) <= linkQueueBytes / 4) {
      leader.resume(follower);
    }
    this.#send(follower);
  }

  #send(follower: number): void {
    const { leader, pace } = this.#parts;
    if (leader.followers[follower]?.learner !== true) {
      this.#sendNow(follower);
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

  /** Returns about how many bytes that was. */
  #sendNow(follower: number): number {
    const { group, leader, links, host } = this.#parts;
    const page = leader.nextPage(follower);
    if (page === undefined) {
      return 0;
    }
    const incarnationRecords = page.last ? host.incarnationRecords : [];
    links.peers[follower]?.send({
      type: "page",
      group,
      epoch: leader.epoch,
      page,
      incarnationRecords,
    });
    return sizeOf(page);
  }
}

/** About how many bytes the keys and values of a page are. */
function sizeOf({ entries }: CatchUpPage): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}
