/** A follower that can't keep up with the writes still advances through consistent states. */
import { expect, test } from "bun:test";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { Leader } from "#core/replication/leader/leader.ts";
import { NOTHING } from "#core/replication/leader/progress.ts";
import { liveOf } from "../../../../support/checks/live-entries.ts";

const KEYS = 60;
/** The minimum number of entries in a page, and how many are written while it is sent. */
const PAGE = 5;
const WRITES_PER_PAGE = 3;
/** The number of writes made while a lagging follower drains its queue. */
const WRITES_WHILE_DRAINING = 20;

test("a follower that keeps falling behind still advances to newer states", () => {
  const leader = new Leader({
    epoch: 1,
    replica: new Replica(),
    sequence: 0,
    inherited: 0,
    followerCount: 1,
    quorum: stableQuorum(0),
    pageBudget: PAGE * 24,
  });
  const follower = new Follower(() => new Replica());
  const turnPage = () => {
    const page = leader.nextPage(0);
    if (page !== undefined) follower.takePage(1, page);
    const ack = follower.takeAcknowledgement();
    if (ack !== undefined) leader.acknowledged(0, ack);
  };
  const write = () => {
    const sequence = leader.sequence + 1;
    const entries = leader.accept([{ key: `k${sequence % KEYS}`, value: `${sequence}` }], 0);
    leader.persisted(sequence);
    if (leader.followers[0]?.behind === false) {
      follower.takeEntries(1, entries);
      leader.fellBehind(0);
      for (let more = 0; more < WRITES_WHILE_DRAINING; more++) write();
      leader.resume(0);
      turnPage();
    }
  };
  leader.joined(0, NOTHING);
  const shown = new Set<string>();
  for (let round = 0; round < 500; round++) {
    turnPage();
    for (let beside = 0; beside < WRITES_PER_PAGE; beside++) write();
    const values = liveOf(follower.view.shown.walk({ prefix: "", after: null }));
    const sequences = values.map(({ value }) => Number(value));
    if (sequences.length === KEYS) {
      // The state is consistent: it has the latest writes of one moment, without gaps.
      expect(Math.max(...sequences) - Math.min(...sequences)).toBe(KEYS - 1);
      shown.add(String(Math.max(...sequences)));
    }
  }
  expect(shown.size).toBeGreaterThan(5);
});
