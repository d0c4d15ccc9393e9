/** Drops the tombstones that a heartbeat allows, a few thousand in each turn. */
import { Quota } from "../entries/quota.ts";
import { DROPPED_AT_ONCE, type Replica } from "../entries/replica.ts";
import { assertRule } from "./assert-rule.ts";

/** See HeartbeatMessage. */
export interface Allowance {
  readonly stableWatermark: number;
  readonly raisesHorizon?: boolean;
}

const NONE: readonly string[] = [];

export class TombstoneDropper {
  readonly #quota = new Quota();
  #allowance: Allowance | undefined;

  /** Whether `drop` may have work left. */
  get busy(): boolean {
    return this.#allowance !== undefined;
  }

  /** Replaces the previous allowance. Undefined withdraws it. */
  allow(allowance: Allowance | undefined): void {
    this.#allowance = allowance;
  }

  /** Drops the next tombstones and returns their keys. No entry up to `watermark` can follow. */
  drop(replica: Replica, watermark: number): readonly string[] {
    if (this.#allowance === undefined) {
      return NONE;
    }
    const { stableWatermark, raisesHorizon } = this.#allowance;
    assertRule(stableWatermark <= watermark, "no tombstone above the watermark is dropped");
    const limit = Math.max(DROPPED_AT_ONCE, this.#quota.take(replica));
    const keys = replica.dropTombstones(stableWatermark, raisesHorizon, limit);
    if (keys.length < limit) {
      this.#allowance = undefined;
    } else {
      this.#quota.carryOver();
    }
    return keys;
  }
}
