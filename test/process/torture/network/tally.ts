/** The counts of a run in which the network is at fault. */
import { Counts } from "../counts.ts";

export class NetworkTally extends Counts {
  partings = 0;
  unrests = 0;
  promotions = 0;
  refusedPromotions = 0;
  elections = 0;
  deposed = 0;

  override describe(): readonly string[] {
    return [
      ...super.describe(),
      `nodes parted: ${this.partings} times; links at unrest: ${this.unrests} times`,
      `takeovers: ${this.elections}, after ${this.promotions} promotions and ` +
        `${this.refusedPromotions} refused ones; leaders deposed: ${this.deposed}`,
    ];
  }
}
