/** Schedules for writes that node 1 forwards to node 0, and then has to retry. */
import { LEDGER } from "../forwarded/clients.ts";
import type { Kind } from "../forwarded/ledger.ts";
import type { Heal } from "./play-stage.ts";
import type { Stage } from "./stage.ts";

/** The leader crashes after it has replicated the write, and its reply is lost. */
export function appliedTwice(stage: Stage): void {
  const request = loseReplyAndCrash(stage);
  stage.promote(2);
  stage.expectReply(request);
}

/** Like the above, but there is no new leader before the request's deadline. */
export function leaderlessRetry(stage: Stage): void {
  const request = loseReplyAndCrash(stage);
  stage.until("the request fails", () => request.outcome !== undefined);
}

/** Each batch has its own delay, and the leader crashes when the first one has arrived. */
export function recordLeftBehind(stage: Stage): void {
  stage.expectReply(stage.forward(0, "append"));
  stage.pass(20);
  const newest = () => Math.max(...[1, 2].map((slot) => replicaAt(stage, slot)?.newest ?? 0));
  const before = newest();
  stage.delayWrites(0, 0, 400);
  const request = stage.forward(1, "append");
  stage.until("a follower has a batch", () => newest() > before);
  stage.kill(0);
  stage.promote(2);
  stage.expectReply(request);
}

/** The retry finds the record of a write that never reaches a follower. */
export function replayedTooEarly(stage: Stage): void {
  stage.delayWrites(0, 300);
  const request = stage.forward(1, "create");
  stage.until("0 has the write", () => replicaAt(stage, 0)?.get(LEDGER) !== undefined);
  stage.breakCalls(1, 0);
  stage.pass(100);
  stage.kill(0);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [1]));
  stage.expectReply(request);
}

/** The first attempt takes a lock, so the precondition no longer holds for the retry. */
export function ownLock(stage: Stage): void {
  stage.onceSent("calls", 0, 1, () => stage.breakCalls(1, 0));
  stage.expectReply(stage.forward(1, "lock"));
}

/** The retry finds the lock taken. The first attempt arrives when it is free again. */
export function lateLock(kind: Kind): (stage: Stage) => void {
  return (stage) => {
    stage.expectReply(stage.forward(0, "lock"));
    const deliver = overtakeFirstAttempt(stage, kind);
    stage.expectReply(stage.forward(0, "unlock"));
    deliver();
    stage.pass(50);
  };
}

/** The first attempt arrives when its retry ID holds the record of the next request. */
export function lateUnderReusedId(stage: Stage): void {
  const deliver = overtakeFirstAttempt(stage, "append");
  stage.expectReply(stage.forward(1, "append"));
  deliver();
  stage.pass(50);
}

/** A second request starts between the first one's lost reply and its retry. */
export function betweenAttempts(stage: Stage): void {
  stage.onceSent("calls", 0, 1, () => {
    stage.breakCalls(1, 0);
    stage.forward(1, "append");
  });
  stage.expectReply(stage.forward(1, "append"));
}

/** Two writes are shared, and their reply is lost. The probe must fetch it. */
export function sharedReplyLost(stage: Stage): void {
  stage.onceSent("calls", 0, 1, () => stage.breakCalls(1, 0));
  shareAndProbe(stage);
}

/** The probe overtakes the shared writes, which arrive after each has been sent alone. */
export function sharedOvertaken(stage: Stage): void {
  let deliver = () => {};
  stage.onceSent("calls", 1, 0, () => {
    deliver = stage.breakCalls(1, 0);
  });
  shareAndProbe(stage);
  deliver();
  stage.pass(50);
}

function shareAndProbe(stage: Stage): void {
  const { forwarded } = stage.world;
  for (const request of forwarded.askTogether(1, ["append", "append"])) stage.expectReply(request);
}

function loseReplyAndCrash(stage: Stage) {
  const request = stage.forward(1, "append");
  let hasReplied = false;
  stage.onceSent("calls", 0, 1, () => {
    hasReplied = true;
  });
  stage.until("the reply is in flight", () => hasReplied);
  stage.breakLink(0, 1);
  stage.kill(0);
  return request;
}

/** Completes a request through its retry. The returned function delivers its first attempt. */
function overtakeFirstAttempt(stage: Stage, kind: Kind): Heal {
  let deliver = () => {};
  stage.onceSent("calls", 1, 0, () => {
    deliver = stage.breakCalls(1, 0);
  });
  stage.expectReply(stage.forward(1, kind));
  return deliver;
}

function replicaAt(stage: Stage, slot: number) {
  return stage.at(slot).process?.node.group.replica;
}
