/** The statistics of a run with network faults. */
import { Counts } from "../counts.ts";

export class NetworkTally extends Counts {
  splits = 0;
  disturbances = 0;
  promotions = 0;
  refusedPromotions = 0;
  elections = 0;
  deposed = 0;

  override describe(): readonly string[] {
    return [
      ...super.describe(),
      `network splits: ${this.splits}; link disturbances: ${this.disturbances}`,
      `elections: ${this.elections}; promotions: ${this.promotions} succeeded, ` +
        `${this.refusedPromotions} refused; leaders deposed: ${this.deposed}`,
    ];
  }
}
