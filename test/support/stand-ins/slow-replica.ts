/** A replica whose scans spend a fixed time on each page. */
import { Replica } from "#core/entries/replica.ts";
import type { TurnClock } from "./turn-clock.ts";

export function slowReplica(clock: TurnClock, pageMs: number): Replica {
  class SlowReplica extends Replica {
    override scan() {
      clock.spend(pageMs);
      return super.scan();
    }
  }
  return new SlowReplica();
}
