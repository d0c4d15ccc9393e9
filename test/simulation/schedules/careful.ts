/**
 * Schedules for the client that relies on WAIT and Unix times. They violate an invariant only with
 * the injected bug named in schedules.ts.
 */
import { call } from "../collections/workload.ts";
import { DAY_MS } from "../world/wall-offsets.ts";
import type { Stage } from "./stage.ts";

function finish(stage: Stage, request: Promise<void>): void {
  let isDone = false;
  void request.then(() => (isDone = true));
  stage.until("the client has its reply", () => isDone);
}

/** The leader dies with a write that node 1 has forwarded, and node 1 is promoted by force. */
export function waitAfterLoss(stage: Stage): void {
  const loss = stage.beginLoss();
  const client = stage.connectCareful(1);
  finish(stage, client.append(undefined, "WAIT 2 0"));
  finish(stage, client.append());
  loss.isolate([stage.at(1), stage.at(2)]);
  loss.strike();
  loss.elect(stage.at(1), true);
  // The connection's last write is one that the new leader has.
  finish(stage, client.append());
  finish(stage, client.wait("WAITAOF 1 1 0"));
  loss.recover();
  loss.restartModel([call("LLEN", "jobs")]);
  loss.end();
}

/** Node 1's wall clock is a day ahead of the leader's, and node 2's a day behind. */
export function clocksApart(stage: Stage): void {
  const { clock } = stage.world;
  for (const [slot, errorMs] of [DAY_MS, -DAY_MS].entries()) {
    const machine = stage.at(slot + 1);
    const client = stage.connectCareful(machine.slot);
    machine.wallErrorMs = errorMs;
    for (const how of ["SET", "GETEX", "PEXPIREAT"]) {
      finish(stage, client.expireAt(Math.round(clock.timeOfDayMs() + errorMs / 2), how));
    }
    machine.wallErrorMs = 0;
    client.close();
  }
}
