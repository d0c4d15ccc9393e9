/** Schedules for groups and clusters, in which a link fails again between a request's steps. */

import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { isProbe } from "#core/links/mtu-probe.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { responseMsMaxOf } from "../forwarded/flapping.ts";
import type { Heal, PlayStage, StagedWorld } from "./play-stage.ts";

export const FLAPPING = {
  needsEpilogue: true,
  forwarded: {
    clients: 1,
    thinkMs: 100,
    breakShare: 0,
    turnsPerSecond: 0,
    shareAfterMs: 0,
    flaps: true,
  },
};

/** Shared writes are lost, and only after their deadline does a probe show that they never ran. */
export function lateProbe<Name>(
  stage: PlayStage<StagedWorld, Name>,
  leader: Name,
  other: Name,
): void {
  const { sums } = stage.world.forwarded;
  stage.expectReply(stage.forward(other, "append"));
  const heal = cutOff(stage, other);
  writeTwice(stage, other);
  stage.pass(1_500);
  stage.breakCalls(other, leader);
  stage.pass(1_000);
  heal();
  stage.until("the probe arrives", () => sums.probes > 0);
  runUntilSent(stage, other, "calls");
  cutOff(stage, other);
  stage.pass(3_000);
}

/** Just before its deadline, a write is retried. It waits for its key, and then for its quorum. */
export function lateRetry<Name>(stage: PlayStage<StagedWorld, Name>, leader: Name): void {
  stage.expectReply(stage.forward(leader, "append"));
  let heal = cutOff(stage, leader);
  stage.world.network.breakLinks(() => true, 0);
  stage.pass(10);
  writeTwice(stage, leader);
  for (let flap = 0; flap < 2; flap++) {
    stage.pass(1_500);
    heal();
    runUntilSent(stage, leader, "entries");
    heal = cutOff(stage, leader);
  }
  stage.pass(2_500);
}

function writeTwice<Name>(stage: PlayStage<StagedWorld, Name>, name: Name): void {
  const { forwarded, parameters } = stage.world;
  forwarded.timed(responseMsMaxOf(parameters), () =>
    forwarded.askTogether(stage.at(name).slot, ["append", "append"]),
  );
}

function cutOff<Name>(stage: PlayStage<StagedWorld, Name>, name: Name): Heal {
  const slots = stage.world.allMachines.map(({ slot }) => slot);
  return stage.cutRoutes(routesBetween([stage.at(name).slot], slots));
}

/** It also returns if no such message follows soon, because the request may have ended. */
function runUntilSent<Name>(
  stage: PlayStage<StagedWorld, Name>,
  name: Name,
  type: PeerMessage["type"],
): void {
  let isSent = false;
  stage.world.listeners.push((message, from) => {
    isSent ||= message.type === type && !isProbe(message) && from === stage.at(name).slot;
  });
  stage.world.runUntil(() => isSent, 500);
}
