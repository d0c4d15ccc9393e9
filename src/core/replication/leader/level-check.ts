/**
 * Raises the group's feature level to the highest that all members support, and sends it to the
 * followers. All members must be following this leader at that moment. The level only rises, so it
 * needs no sequence number and no quorum: any node that knows the level tells the other nodes. In a
 * partitioned cluster, only the controller raises it.
 */
import { minOf } from "#base/structures/arrays.ts";
import type { LeaderParts } from "./leadership.ts";

interface Joined {
  /** The level that the follower has, or has been sent. */
  level: number;
  /** Whether the follower may be waiting to learn whether the level will rise. */
  mayWait: boolean;
  readonly levelMax: number;
}

export class LevelCheck {
  readonly #parts: LeaderParts;
  /** The followers that have joined, by index. */
  readonly #joined = new Map<number, Joined>();

  /** The level that all joined followers have been sent, and that entries may therefore use. */
  sent: number;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.sent = parts.links.builds.featureLevel;
    parts.links.builds.joined(parts.clock);
  }

  /**
   * Records a follower's feature level. Call this before sending the follower any entries, so that
   * it stores the group's level before those entries.
   */
  joined(index: number, level: number): void {
    const hello = this.#parts.links.peers[index]?.peer;
    const levelMax = hello?.featureLevelMax ?? 0;
    this.#joined.set(index, { level, levelMax, mayWait: level < levelMax });
    this.check();
  }

  left(index: number): void {
    this.#joined.delete(index);
  }

  /**
   * Raises the level if all members support a higher one, and sends it to the followers below it.
   */
  check(): void {
    const { group, links, leadership, host, clock } = this.#parts;
    const { builds } = links;
    if (leadership.copies.size === 0 && !builds.isUpgraded) {
      const others = host.roster.members.filter(({ slot }) => slot !== leadership.slot);
      const levels = others.map(({ slot }) => this.#joined.get(links.indexOf(slot))?.levelMax ?? 0);
      builds.raiseLevel(minOf([...levels, builds.featureLevelMax]));
    }
    const { featureLevel } = builds;
    const isSettled = !builds.isLevelPending(clock);
    for (const [index, follower] of this.#joined) {
      if (follower.level < featureLevel || (follower.mayWait && isSettled)) {
        follower.level = featureLevel;
        follower.mayWait = false;
        links.peers[index]?.send({ type: "level", group, epoch: leadership.epoch, featureLevel });
      }
    }
    this.sent = featureLevel;
  }
}
