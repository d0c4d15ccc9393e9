/** Scripted schedules that random runs rarely or never produce. `run` throws on a violation. */

import { Violation } from "./invariants.ts";
import { Scene } from "./scene.ts";

export interface Scripted {
  readonly name: string;
  readonly run: (trace?: (line: string) => void) => void;
}

type Trace = { trace?: (line: string) => void };

/**
 * Member 2 votes for 1, loses its data, and acknowledges a write to 0. With the vote of 5, member 1
 * has R votes. Member 2 must not be synced to 0's second epoch when it votes; otherwise 1 would
 * fetch from it and notice the new incarnation.
 */
function forgottenVote(options: Trace): void {
  const scene = new Scene({ size: 6, writeQuorum: 3, ...options });
  scene.elect(0, 7, [3, 4]);
  for (const follower of [1, 3, 4, 5]) {
    scene.follow(0, follower);
  }
  scene.member(1).campaign(20);
  scene.answer(1, [2]);
  scene.member(2).loseData();
  scene.follow(0, 2, [3, 4, 5]);
  scene.write(0, "a", [2, 3, 4]);
  scene.answer(1, [5]);
  // It asks 2 again, which now votes with its current state.
  if (scene.member(1).leading === undefined) {
    scene.answer(1, [2]);
  }
  mustLead(scene, 1);
}

/** Like the above, but a holder of the incarnation record loses its data and is admitted again. */
function recorderLosesData(options: Trace): void {
  const scene = new Scene({ size: 6, writeQuorum: 2, ...options });
  scene.member(1).campaign(20);
  scene.answer(1, [2]);
  scene.member(2).loseData();
  scene.follow(0, 2, [3, 5]);
  scene.member(3).loseData();
  scene.elect(4, 10, [0, 2, 5]);
  scene.follow(4, 3, [0, 2]);
  scene.elect(0, 13, [2, 5, 4]);
  scene.follow(0, 2);
  scene.follow(0, 5);
  scene.member(1).retry();
  scene.answer(1, [3, 4]);
  scene.write(0, "a", [2, 5]);
}

/** Member 0, the former leader, restarts. It must find out that 1 has led since. */
function ledSince(options: Trace): void {
  const scene = new Scene({ size: 3, writeQuorum: 1, ...options });
  scene.elect(1, 2, [2]);
  scene.follow(1, 2);
  scene.write(1, "a", [2]);
  scene.member(0).restart();
  scene.member(0).campaign(7);
  if (scene.member(0).leading === undefined) {
    scene.answer(0, [2]);
  }
  mustLead(scene, 0);
}

/** Member 0 fences 1 before requesting its vote. Member 1 must remember its previous leader. */
function knownBeforeAsked(options: Trace): void {
  const scene = new Scene({ size: 3, writeQuorum: 1, ...options });
  scene.elect(1, 2, [2]);
  scene.follow(1, 2);
  scene.write(1, "a", [2]);
  scene.member(0).campaign(7);
  scene.member(1).reach(0);
  scene.deliver(1, 0, "hello");
  scene.deliver(0, 1, "fenced");
  scene.answer(0, [1]);
  mustLead(scene, 0);
}

function mustLead(scene: Scene, slot: number): void {
  if (scene.member(slot).leading === undefined) {
    throw new Violation(`stuck: ${slot} has enough votes but is not the leader`);
  }
}

export const SCRIPTED: readonly Scripted[] = [
  ["forgotten-promise", forgottenVote] as const,
  ["noter-forgets", recorderLosesData] as const,
  ["led-since", ledSince] as const,
  ["known-before-asked", knownBeforeAsked] as const,
].map(([name, play]) => ({ name, run: (trace) => play(trace === undefined ? {} : { trace }) }));
