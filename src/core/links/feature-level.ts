/** A node's feature level, which decides the formats that it may write; see DESIGN.md. */

import type { LevelStatus } from "../contracts/api/status.ts";
import { FEATURE_LEVEL_MIN } from "../contracts/protocol/protocol.ts";

export interface LevelOptions {
  /** The level that the node found on its disk, or 0. */
  readonly stored: number;
  /** The highest level that this build supports. */
  readonly max: number;
  store(level: number): void;
}

export class FeatureLevel {
  readonly max: number;
  readonly #store: LevelOptions["store"];
  #known: number;

  constructor({ stored, max, store }: LevelOptions) {
    this.max = max;
    this.#store = store;
    this.#known = stored < FEATURE_LEVEL_MIN ? 0 : stored;
  }

  /** The level whose formats this node uses. It only rises, and all members support it. */
  get current(): number {
    return Math.max(this.#known, FEATURE_LEVEL_MIN);
  }

  /**
   * The level that this node reports to its peers. It is 0 until the node learns that its group has
   * reached FEATURE_LEVEL_MIN. A leader of the last release adopts a higher level than its own,
   * which would lock out its older members, and answers a lower one with its own.
   */
  get known(): number {
    return this.#known;
  }

  get status(): LevelStatus {
    const { current, max } = this;
    return { upgraded: current === max, featureLevel: current, featureLevelMax: max };
  }

  /**
   * Raises and stores the level. A level at which this build does not run is ignored. If it is too
   * high, the nodes that have it will reject this node.
   */
  raise(level: number): void {
    if (level > this.#known && level >= FEATURE_LEVEL_MIN && level <= this.max) {
      this.#known = level;
      this.#store(level);
    }
  }
}
