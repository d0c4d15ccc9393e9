/**
 * Raises the group's feature level to the highest that all members support, and sends it to the
 * followers. All members must be following this leader at that moment. The level only rises, so it
 * needs no sequence number and no quorum: any node that knows the level tells the other nodes. In a
 * partitioned cluster, only the controller raises it.
 */
import { minOf } from "#base/structures/arrays.ts";
import type { LeaderParts } from "./leadership.ts";

/**
 * How long the level stays after a removal. A removed node that has missed the last entry asks the
 * members about itself, and they refuse it once their level exceeds that of its release.
 */
const AFTER_REMOVAL_MS = 10_000;

export class LevelCheck {
  /** The level that all joined followers have been sent, and that entries may therefore use. */
  sent: number;
  readonly #parts: LeaderParts;
  /** By index, the level that each joined follower has, or has been sent. */
  readonly #joined = new Map<number, number>();
  #staysUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.sent = parts.links.builds.level.current;
  }

  /**
   * Records a follower's feature level. Call this before sending the follower any entries, so that
   * it stores the group's level before those entries.
   */
  joined(index: number, level: number): void {
    this.#joined.set(index, level);
    this.check();
  }

  left(index: number): void {
    this.#joined.delete(index);
  }

  /** Like `left`, for a link that is closed for good. */
  dropped(index: number): void {
    this.left(index);
    this.#staysUntilMs = this.#parts.clock.nowMs() + AFTER_REMOVAL_MS;
  }

  check(): void {
    const { group, links, leadership } = this.#parts;
    const { level } = links.builds;
    if (leadership.copies.size === 0 && level.known < level.max) {
      const supported = this.#awaitsRemoved() ? 0 : minOf([...this.#supported(), level.max]);
      level.raise(Math.max(level.current, supported));
    }
    // A primary must not pass on a level that its controller has not named.
    const featureLevel = level.known;
    for (const [index, known] of this.#joined) {
      if (known >= featureLevel) continue;
      this.#joined.set(index, featureLevel);
      links.peers[index]?.send({ type: "level", group, epoch: leadership.epoch, featureLevel });
    }
    this.sent = level.current;
  }

  /** Whether a removed node may not have heard of its removal yet. */
  #awaitsRemoved(): boolean {
    const { links, leader, host, clock } = this.#parts;
    const isLeaving = ({ slot }: { slot: number }, index: number) =>
      leader.followers[index]?.removed === false &&
      !host.roster.members.some((member) => member.slot === slot);
    return clock.nowMs() < this.#staysUntilMs || links.peers.some(isLeaving);
  }

  /** The highest level of each other member, including learners, or 0 if it has not joined. */
  #supported(): number[] {
    const { links, leadership, host } = this.#parts;
    const others = host.roster.members.filter(({ slot }) => slot !== leadership.slot);
    return others.map(({ slot }) => {
      const hello = this.#joined.has(links.indexOf(slot)) ? links.at(slot)?.peer : undefined;
      return hello?.featureLevelMax ?? 0;
    });
  }
}
