/**
 * Schedules for elections. With the injected bug named in schedules.ts, most of them lose an
 * acknowledged write or bring back a discarded value. Without it, they violate nothing.
 */
import type { Stage } from "./stage.ts";

/** Node 2 misses a write and then campaigns with only its own vote. */
export function ownVoteOnly(stage: Stage): void {
  stage.cut([2], [0, 1]);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.promote(2);
  stage.until("2 leads", () => stage.leads(2));
}

/** Node 1, the only follower with a write, loses its disk. Node 2 then requests its vote. */
export function emptyVoter(stage: Stage): void {
  const apart = stage.cut([2], [0, 1]);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.cut([0], [1, 2]);
  stage.wipe(1);
  apart();
  stage.promote(2);
  stage.until("2 leads", () => stage.leads(2));
}

/** Node 0 is cut off and accepts a write. Node 1 becomes leader, and node 0 returns. */
export function deadValue(stage: Stage): void {
  stage.until("the first write is acknowledged", stage.ask(0, "write", "k0"));
  // Wait until the followers know that it is committed.
  stage.pass(600);
  const apart = stage.cut([0], [1, 2]);
  stage.ask(0, "write", "k0");
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
  stage.until("the read succeeds", stage.ask(1, "read", "k0"));
  apart();
  stage.until("0 follows", () => stage.isFollowed(1, [0, 2]));
}

/** Node 1 has sent node 2 its vote and its entries. Node 0 is unaware and continues writing. */
export function unfencedLeader(stage: Stage): void {
  stage.cut([0], [2]);
  let arrive: (() => void) | undefined;
  stage.onceSent("fetched", 1, 2, () => {
    arrive = stage.cutOneWay(2, 1);
  });
  stage.promote(2);
  stage.until("2 leads", () => stage.leads(2));
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  arrive?.();
  stage.until("1 follows 2", () => stage.isFollowed(2, [1]));
}

/** Node 2 does not know that the quorum is being lowered, and is elected under the old one. */
export function quorumUnheard(stage: Stage): void {
  stage.cut([0], [2, 3, 4]);
  stage.cut([1], [2, 3, 4]);
  stage.changeQuorum(0, 1);
  stage.pass(10);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.cut([2, 3], [4]);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [3]));
}

/** Node 0 is cut off from its peers and replaced by node 1. A client then reads from node 0. */
export function readOfTheDeposed(stage: Stage): void {
  stage.until("the first write is acknowledged", stage.ask(0, "write", "k0"));
  stage.cut([0], [1, 2]);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
  stage.until("the second write is acknowledged", stage.ask(1, "write", "k0"));
  stage.until("0 answers", stage.ask(0, "read", "k0"));
}

/** Node 0 renews its lease through node 2, until node 2 votes for node 1. */
export function readUnderLease(stage: Stage): void {
  stage.until("the first write is acknowledged", stage.ask(0, "write", "k0"));
  stage.cut([0], [1]);
  stage.onceSent("requestVote", 1, 2, () => stage.cut([0], [2]));
  stage.promote(1);
  for (let round = 0; round < 200 && !stage.at(1).process?.node.group.voting; round++) {
    stage.readFresh(0, "unused", undefined);
    if (stage.leads(1)) break;
    stage.pass(10);
  }
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
  stage.until("the second write is acknowledged", stage.ask(1, "write", "k0"));
  stage.until("0 answers", stage.readFresh(0, "k0", stage.valueAt(1, "k0")));
}

/** Nodes 0 and 1 are cut off together, and node 2 replaces node 0. A client reads at node 1. */
export function barrierOfTheDeposed(stage: Stage): void {
  stage.until("the first write is acknowledged", stage.ask(0, "write", "k0"));
  stage.cut([0, 1], [2, 3, 4]);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [3, 4]));
  stage.until("the second write is acknowledged", stage.ask(2, "write", "k0"));
  stage.until("1 answers", stage.readFresh(1, "k0", stage.valueAt(2, "k0")));
}

/** One follower acknowledges a write. The other has received only a later write. */
export function overtaken(stage: Stage): void {
  let successor: number | undefined;
  let acknowledged = () => false;
  for (let round = 0; round < 100 && successor === undefined; round++) {
    acknowledged = stage.ask(0, "write", "k0");
    stage.pass(3);
    stage.ask(0, "write", "k1");
    const has = (slot: number, key: string) => {
      return stage.sequenceAt(slot, key) >= stage.sequenceAt(0, key);
    };
    const isAhead = (slot: number) => has(slot, "k1") && !has(slot, "k0");
    stage.world.runUntil(() => {
      successor = [1, 2].find((one) => has(one, "k0") && !has(one, "k1") && isAhead(3 - one));
      return successor !== undefined;
    }, 100);
  }
  if (successor !== undefined) {
    const [one, other] = [successor, 3 - successor];
    stage.cut([0], [other]);
    stage.until("the write is acknowledged", acknowledged);
    stage.kill(0);
    stage.promote(one);
    stage.until("the promoted node leads", () => stage.isFollowed(one, [other]));
  }
}

/** Node 2 misses a write, wins an election, and crashes before the write is on its disk. */
export function crashWhileMerging(stage: Stage): void {
  const apart = stage.cut([2], [0, 1]);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.breakLink(0, 2);
  stage.kill(0);
  apart();
  stage.onceSent("fetched", 1, 2, () => stage.dieAtNextCommit(2));
  stage.promote(2);
  stage.until("2 dies", () => !stage.isRunning(2));
  stage.start(2);
  stage.pass(100);
}

/** Node 0, the former leader, restarts. None of the nodes it reaches know that node 1 has led. */
export function ledSince(stage: Stage): void {
  stage.cut([0, 4], [1, 2, 3]);
  stage.kill(0);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2, 3]));
  stage.until("the write is acknowledged", stage.ask(1, "write", "k0"));
  stage.start(0);
  stage.until("0 leads again", () => stage.leads(0));
}

/**
 * Node 1, unaware of node 2's epoch, votes for node 0 and crashes while the vote is in flight. It
 * restarts, follows node 2 and acknowledges a write. Then its vote arrives.
 */
export function voteInFlight(stage: Stage): void {
  const alone = stage.cut([1], [0, 2]);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [0]));
  stage.cut([0], [2]);
  const deaf = stage.cut([1], [2]);
  alone();
  let arrive: (() => void) | undefined;
  stage.onceSent("vote", 1, 0, () => {
    arrive = stage.cutOneWay(1, 0);
  });
  stage.promote(0);
  stage.until("1 votes", () => arrive !== undefined);
  stage.pass(1);
  stage.kill(1);
  stage.start(1);
  deaf();
  stage.until("1 follows 2", () => stage.isFollowed(2, [1]));
  stage.until("the write is acknowledged", stage.ask(2, "write", "k0"));
  arrive?.();
  stage.pass(200);
}

/**
 * Node 2, unaware of node 0's second epoch, votes for node 1 and loses its disk. Node 0 admits it
 * again, and it acknowledges a write. Then node 5 votes for node 1, which now has R = 3 votes. Only
 * node 5's record of node 2's new incarnation shows that node 2's vote is invalid.
 */
export function forgottenVote(stage: Stage): void {
  loseVote(stage, (admit) => {
    admit();
    stage.cut([0], [5]);
  });
}

/** Like the above, but node 5 never learns the new incarnation, so node 2 must not be admitted. */
export function unrecordedIncarnation(stage: Stage): void {
  loseVote(stage, (admit) => {
    stage.cut([0], [5]);
    admit();
  });
}

/** The steps shared by the two schedules above, which differ in how node 2 rejoins node 0. */
function loseVote(stage: Stage, meet: (admit: () => void) => void): void {
  const all = stage.cut([2], [0, 1, 3, 4, 5]);
  stage.kill(0);
  stage.start(0);
  stage.until("0 leads again", () => stage.isFollowed(0, [1, 3, 4, 5]));
  stage.cut([1], [0, 3, 4]);
  all();
  const aside = stage.cut([2], [0, 3, 4, 5]);
  let ask = () => {};
  let promised = false;
  stage.onceSent("requestVote", 1, 2, () => {
    ask = stage.cutOneWay(1, 5);
  });
  stage.onceSent("vote", 2, 1, () => {
    promised = true;
  });
  stage.promote(1);
  stage.until("2 votes", () => promised);
  stage.pass(20);
  stage.cut([1], [2]);
  stage.wipe(2);
  meet(() => {
    aside();
    stage.until("2 follows 0 again", () => stage.isFollowed(0, [2, 3, 4]));
  });
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  ask();
  stage.pass(200);
}

/**
 * Nodes 3 to 5 elect 5, and then lose their disks one after the other. Node 1 records the first two
 * for node 0, and follows 5 before that one is lost too. Node 0 must not admit them on the strength
 * of that old reply, because the next election would prefer node 1's state.
 */
export function votersVanish(stage: Stage): void {
  const firstTwo = stage.cut([0], [3, 4]);
  const last = stage.cut([0], [5]);
  const rival = stage.cut([1], [5]);
  const voters = stage.cut([1, 2], [3, 4]);
  stage.cut([2], [5]);
  stage.promote(5);
  stage.until("5 leads", () => stage.isFollowed(5, [3, 4]));
  stage.cut([5], [3, 4]);
  for (const slot of [3, 4]) stage.wipe(slot);
  firstTwo();
  stage.pass(2_500);
  stage.cut([0], [1]);
  rival();
  stage.until("1 follows 5", () => stage.isFollowed(5, [1]));
  stage.wipe(5);
  last();
  stage.until("3 and 4 follow 0", () => stage.isFollowed(0, [2, 3, 4]));
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  for (const slot of [0, 5]) stage.kill(slot);
  voters();
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2, 3, 4]));
}

/** Node 2 is cut off twice for longer than the failover timeout. Node 0 must remain leader. */
export function comesAndGoes(stage: Stage): void {
  const epoch = stage.epochOf(0);
  for (let round = 0; round < 2; round++) {
    const apart = stage.cut([2], [0, 1]);
    stage.pass(3_000);
    apart();
    stage.pass(3_000);
  }
  if (!stage.leads(0) || stage.epochOf(0) !== epoch) {
    stage.world.broken("calm", "node0 was deposed although it never lost its quorum");
  }
}

/** Node 0 can reach only node 1. It must step down so that the others can elect a leader. */
export function leaderWithOneFollower(stage: Stage): void {
  stage.cut([0], [2, 3, 4]);
  const slots = [1, 2, 3, 4];
  stage.pass(5_000);
  if (!slots.some((slot) => stage.leads(slot)) || stage.leads(0)) {
    stage.world.broken("progress", "node0 cannot write, and no other node has replaced it");
  }
}

/** All nodes crash and restart at the same moment. Exactly one must become leader. */
export function allAtOnce(stage: Stage): void {
  const slots = [0, 1, 2];
  for (const slot of slots) stage.kill(slot);
  for (const slot of slots) stage.start(slot);
  stage.pass(5_000);
  if (slots.filter((slot) => stage.leads(slot)).length !== 1) {
    stage.world.broken("progress", "the group does not have exactly one leader");
  }
}
