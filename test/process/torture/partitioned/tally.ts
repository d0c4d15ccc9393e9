/** The statistics of a run with partitioned clusters. */
import { Counts } from "../counts.ts";

export class ClusterTally extends Counts {
  workerKills = 0;
  /** Partitions whose primary was killed. */
  primaryKills = 0;
  controllerKills = 0;
  powerCuts = 0;
  stops = 0;
  controllerStops = 0;
  lostDirectories = 0;
  /** Workers that were disconnected from the controller. */
  cuts = 0;
  /** Workers that were shut down with SIGTERM. */
  leaves = 0;
  drains = 0;
  joins = 0;
  /** Generations after the first, summed over all partitions. */
  generations = 0;
  /** Writes during periods with only planned changes. All were acknowledged. */
  plannedWrites = 0;
  /** Rounds with such a period in which no request failed. */
  plannedRounds = 0;
  /** Rounds in which requests failed, but the machine was too busy for that to be conclusive. */
  disturbedRounds = 0;

  protected override describeNetworkFaults(): readonly string[] {
    return super.describeNetworkFaults().map((line) => `${line}; generations: ${this.generations}`);
  }

  protected override describeFaults(): readonly string[] {
    return [
      `kill -9: ${this.workerKills} workers (primaries of ${this.primaryKills} partitions), ` +
        `${this.controllerKills} controllers; power cuts: ${this.powerCuts}`,
      `SIGSTOP: ${this.stops} primaries, ${this.controllerStops} controllers; cut off from ` +
        `the controller: ${this.cuts}; wiped directories: ${this.lostDirectories}`,
      `full disks: ${this.fullDisks}, storage_failed responses: ${this.refusedByFullDisks}`,
      `SIGTERM: ${this.leaves} workers; drains: ${this.drains}; joins of a fifth worker: ` +
        `${this.joins}; generations: ${this.generations}`,
      `writes during planned changes: ${this.plannedWrites} in ${this.plannedRounds} rounds, ` +
        `none failed (${this.disturbedRounds} more rounds were inconclusive because the machine ` +
        "was too busy)",
    ];
  }
}
