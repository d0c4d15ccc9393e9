/** Schedules in which the whole group is off, and node 0 returns with a wrong wall clock. */
import { HOUR_MS, WRONG_CLOCK, YEAR_MS } from "../downtime/outage.ts";
import { Sessions } from "../downtime/sessions.ts";
import type { Stage } from "./stage.ts";

/** Node 0 needs no follower, and restarts alone. */
export function onlyReport(stage: Stage): void {
  withSessions(stage, (sessions) => {
    sessions.write(HOUR_MS);
    outage(stage, 1_000);
    stage.world.machine(0).wallErrorMs = YEAR_MS;
    startLeader(stage, []);
  });
}

/** Node 2 does not know that an hour of downtime went uncounted. */
export function missedOutage(stage: Stage): void {
  withSessions(stage, (sessions) => {
    sessions.write(2 * HOUR_MS);
    stage.pass(100);
    outage(stage, HOUR_MS);
    startLeader(stage, []);
    sessions.write(HOUR_MS / 2);
    outage(stage, 1_000);
    stage.world.machine(0).wallErrorMs = YEAR_MS;
    startLeader(stage, [2]);
  });
}

/**
 * The group shrinks to node 0, whose slow wall clock is corrected just before an outage. It takes
 * the correction for downtime, so a key expires early, as the guarantees allow.
 */
export function onlyVoter(stage: Stage): void {
  const member = stage.at(0);
  stage.removeMember(0, 1);
  stage.pass(500);
  withSessions(stage, (sessions) => {
    member.wallErrorMs = -YEAR_MS;
    sessions.write(HOUR_MS);
    member.wallErrorMs = 0;
    outage(stage, 1_000);
    startLeader(stage, []);
  });
}

function withSessions({ world }: Stage, play: (sessions: Sessions) => void): void {
  world.events.add(WRONG_CLOCK);
  using sessions = new Sessions(world);
  try {
    play(sessions);
  } finally {
    // The random faults that follow have a wrong clock of their own.
    world.machine(0).wallErrorMs = 0;
  }
}

function outage(stage: Stage, downMs: number): void {
  for (const { slot } of stage.world.machines) stage.kill(slot);
  stage.world.skippedMs += downMs;
}

function startLeader(stage: Stage, followers: readonly number[]): void {
  for (const slot of [...followers, 0]) stage.start(slot);
  stage.until("node0 leads", () => stage.leads(0) && stage.isFollowed(0, followers));
  stage.pass(100);
}
