/** The statistics that all kinds of torture run share. */

import type { Operation } from "#tools/lab/linearizability/history.ts";
import type { TortureOptions } from "./options.ts";
import { OverloadCounts } from "./overload/overload.ts";

export class Counts {
  rounds = 0;
  acknowledged = 0;
  refused = 0;
  indeterminate = 0;
  reads = 0;
  unansweredReads = 0;
  fullDisks = 0;
  refusedByFullDisks = 0;
  /** Starts from an image, in the rounds that shut down all nodes. */
  imageStarts = 0;
  splits = 0;
  disturbances = 0;
  lost = 0;
  visibleRefused = 0;
  /** How many times a lock was held. */
  held = 0;
  /** Applied increments. */
  increments = 0;
  /** Increments whose outcome had to be looked up with POST /settle. */
  settled = 0;
  /** Increments without an idempotency key. A slow one has waited through a failover. */
  readonly keyless = { applied: 0, indeterminate: 0, slowestMs: 0 };
  readonly overload = new OverloadCounts();

  /** Counts a completed operation. */
  count({ kind, outcome }: Operation): void {
    if (kind === "read") {
      if (outcome === "ok") this.reads += 1;
      else this.unansweredReads += 1;
    } else if (outcome === "ok") this.acknowledged += 1;
    else if (outcome === "refused") this.refused += 1;
    else this.indeterminate += 1;
  }

  /** Returns the lines of the summary. */
  describe({ network, overload }: TortureOptions): readonly string[] {
    const faults = network ? this.describeNetworkFaults() : this.describeFaults();
    return [
      `writes and deletes: ${this.acknowledged} acknowledged, ${this.refused} refused, ` +
        `${this.indeterminate} indeterminate`,
      `linearizable reads: ${this.reads} succeeded, ${this.unansweredReads} failed`,
      `locks: held ${this.held} times; increments: ${this.increments} applied, ` +
        `${this.settled} resolved with /settle`,
      `increments without idempotency keys: ${this.keyless.applied} applied, the slowest in ` +
        `${Math.round(this.keyless.slowestMs)} ms; ${this.keyless.indeterminate} indeterminate`,
      ...(this.imageStarts > 0 ? [`starts from an image: ${this.imageStarts}`] : []),
      ...(overload ? [this.overload.describe()] : faults),
    ];
  }

  protected describeFaults(): readonly string[] {
    return [];
  }

  protected describeNetworkFaults(): readonly string[] {
    return [`network splits: ${this.splits}; link disturbances: ${this.disturbances}`];
  }
}
