/**
 * Raises the feature level to the highest that all members support while they follow this leader at
 * the same time, and passes it on. The level only rises, so it needs no sequence number and no
 * quorum: whoever has it tells the others. In a partitioned cluster, only the controller raises it.
 */
import { minOf } from "#base/arrays.ts";
import { levelMaxOf } from "../../links/builds.ts";
import type { LeaderParts } from "./leadership.ts";

interface Joined {
  /** The level that the follower has, or has been sent. -1 while it may wait to be told 0. */
  level: number;
  readonly levelMax: number;
}

export class LevelCheck {
  readonly #parts: LeaderParts;
  /** The followers that have joined, by index. */
  readonly #joined = new Map<number, Joined>();

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    parts.links.builds.joined(parts.clock);
  }

  /** Call it before the follower gets any entries, so that it stores the level first. */
  joined(index: number, level: number): void {
    const hello = this.#parts.links.peers[index]?.peer;
    const levelMax = hello === undefined ? 0 : levelMaxOf(hello);
    this.#joined.set(index, { level: level === 0 && levelMax >= 3 ? -1 : level, levelMax });
    this.check();
  }

  left(index: number): void {
    this.#joined.delete(index);
  }

  /** Raises the level if it is due, and sends it to the followers that are below it. */
  check(): void {
    const { group, links, leadership, host, clock } = this.#parts;
    const { builds } = links;
    if (leadership.copies.size === 0 && builds.featureLevel < builds.featureLevelMax) {
      const others = host.roster.members.filter(({ slot }) => slot !== leadership.slot);
      const levels = others.map(({ slot }) => this.#joined.get(links.indexOf(slot))?.levelMax ?? 0);
      builds.raiseLevel(minOf([...levels, builds.featureLevelMax]));
    }
    if (builds.isLevelPending(clock)) return;
    const { featureLevel } = builds;
    for (const [index, follower] of this.#joined) {
      if (follower.level < featureLevel) {
        follower.level = featureLevel;
        const to = { group, epoch: leadership.epoch };
        links.peers[index]?.send(
          featureLevel === 1 ? { type: "upgraded", ...to } : { type: "level", ...to, featureLevel },
        );
      }
    }
  }
}
