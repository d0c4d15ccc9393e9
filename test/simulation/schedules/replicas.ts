/**
 * Schedules in which a replica could be counted for writes that it does not hold. Each violates an
 * invariant only with the injected bug named in schedules.ts.
 */
import type { Stage } from "./stage.ts";

/** Node 1's disk is full when a write arrives. */
export function fullDisk(stage: Stage): void {
  stage.cut([0], [2]);
  stage.fillDisk(1);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
}

/** The second write of a key is acknowledged while the first is still delayed. */
export function olderArrivesLast(stage: Stage): void {
  stage.delayWrites(0, 300);
  const first = stage.ask(0, "write", "k0");
  stage.pass(50);
  stage.delayWrites(0, 0);
  stage.until("the second write is acknowledged", stage.ask(0, "write", "k0"));
  stage.until("the first write is acknowledged", first);
}

/** A write gets its quorum from one follower while it is still delayed for the other. */
export function unequalDelays(stage: Stage): void {
  stage.delayWrites(0, 0, 300);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.delayWrites(0, 0);
  stage.pass(1_000);
  // The check at the end of the run comes too late, because any reconnection fills the gap.
  if ([1, 2].some((slot) => stage.sequenceAt(slot, "k0") < stage.sequenceAt(0, "k0"))) {
    stage.world.broken("equal", "a follower lacks k0, although there was no fault");
  }
}

/** A write needs both followers, and reaches only node 1. */
export function oneFollowerShort(stage: Stage): void {
  stage.cut([0], [2]);
  stage.ask(0, "write", "k0");
  stage.pass(200);
}

/** Node 2 misses a delete, and returns after the others could have purged the tombstone. */
export function forgottenTombstone(stage: Stage): void {
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.until("2 has the write", () => stage.sequenceAt(2, "k0") > 0);
  const apart = stage.cut([2], [0, 1]);
  stage.until("the key is deleted", stage.ask(0, "delete", "k0"));
  stage.pass(1_500);
  stage.breakLink(0, 2);
  apart();
  stage.until("2 is back", () => stage.isFollowed(0, [1, 2]));
}

/** Node 0 copies node 1's state in three pages. A write before the last is not in its state yet. */
export function halfWayThere(stage: Stage): void {
  // A leader without any write reports positions at once, which could show the bug too early.
  stage.until("the first write is acknowledged", stage.ask(0, "write", "k0"));
  const apart = stage.cut([0], [1, 2]);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
  for (const key of ["k0", "k1", "k2", "k3", "k4", "k5", "k6"]) {
    stage.until("the write is acknowledged", stage.ask(1, "write", key));
  }
  stage.cut([1], [2]);
  let arrive: (() => void) | undefined;
  stage.onceSent("page", 1, 0, () => {
    arrive = stage.cutOneWay(0, 1);
  });
  apart();
  stage.until("the first page is in flight", () => arrive !== undefined);
  const before = stage.sequenceAt(1, "k0");
  stage.ask(1, "write", "k0");
  stage.until("k0 is overwritten", () => stage.sequenceAt(1, "k0") > before);
  stage.pass(20);
  stage.cutOneWay(1, 0);
  arrive?.();
  stage.pass(50);
}

/**
 * Node 2 catches up in two pages. A key from the second page is overwritten while the first is in
 * flight, so the second page omits it, and its new value is delayed.
 */
export function overwrittenInCatchUp(stage: Stage): void {
  stage.cut([0], [1]);
  const apart = stage.cut([0], [2]);
  for (const key of ["k0", "k1", "k2", "k3"]) {
    stage.ask(0, "write", key);
    stage.pass(5);
  }
  stage.pass(100);
  stage.breakLink(0, 2);
  let arrive: (() => void) | undefined;
  stage.onceSent("page", 0, 2, () => {
    arrive = stage.cutOneWay(2, 0);
  });
  apart();
  stage.until("the first page is in flight", () => arrive !== undefined);
  const before = stage.sequenceAt(0, "k3");
  stage.ask(0, "write", "k3");
  stage.until("k3 is overwritten", () => stage.sequenceAt(0, "k3") > before);
  arrive?.();
  stage.pass(300);
}

/**
 * Node 1 is down, and its hostname resolves to node 2. Node 2 acknowledges a write once as node 1,
 * and again as itself after the hostnames are fixed.
 */
export function twoNames(stage: Stage): void {
  stage.kill(1);
  stage.kill(2);
  stage.until("0 loses contact with 2", () => !stage.isFollowed(0, [2]));
  const corrects = [stage.misroute(1, 2), stage.misroute(2, undefined)];
  stage.start(2);
  stage.until("2 is reached under the name of 1", () => stage.isFollowed(0, [2, 3]));
  stage.cut([0], [3]);
  const written = stage.ask(0, "write", "k0");
  stage.until("2 has the write", () => stage.sequenceAt(2, "k0") > 0);
  stage.pass(20);
  for (const correct of corrects) {
    correct();
  }
  stage.breakLink(0, 2);
  stage.until("the write is acknowledged", written);
  stage.kill(0);
  stage.kill(2);
  stage.start(1);
  stage.promote(3);
  stage.until("3 leads", () => stage.isFollowed(3, [1]));
}
