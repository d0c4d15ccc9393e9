/** A leader and its followers under random schedules. group-world.ts lists the checks. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { runProperty } from "../../../support/runner/for-all.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { GroupWorld, type Sabotage } from "./group-world.ts";

const FOLLOWERS = 3;
/** There are few keys, so that most writes overwrite one. */
const KEYS = ["a", "b", "c", "d"];

interface Step {
  readonly kind: keyof typeof WEIGHTS;
  readonly follower: number;
  readonly pick: number;
}

/** The relative frequency of each kind of step. */
const WEIGHTS = {
  write: 10,
  remove: 4,
  endTurn: 8,
  release: 12,
  letGoTwice: 3,
  receive: 20,
  acknowledge: 12,
  receiveAck: 12,
  hearAndBreathe: 5,
  round: 4,
  cut: 2,
  restartEmpty: 1,
  greet: 3,
  join: 3,
  connect: 3,
  deliverAll: 3,
  fallBehind: 1,
} as const;

const step: fc.Arbitrary<Step> = fc.record({
  kind: fc.oneof(
    ...Object.entries(WEIGHTS).map(([kind, weight]) => ({
      weight,
      arbitrary: fc.constant(kind as Step["kind"]),
    })),
  ),
  follower: fc.nat(FOLLOWERS - 1),
  pick: fc.nat(60),
});

const schedule = fc.record({
  writeQuorum: fc.nat(FOLLOWERS),
  steps: fc.array(step, { minLength: 1, maxLength: 500, size: "max" }),
});

const STEPS: Record<keyof typeof WEIGHTS, (world: GroupWorld, step: Step) => void> = {
  write: (world, { pick }) => world.write(keyOf(pick), String(pick)),
  remove: (world, { pick }) => world.write(keyOf(pick), undefined),
  endTurn: (world) => world.endTurn(),
  release: (world, { follower, pick }) => world.release(follower, pick, false),
  letGoTwice: (world, { follower, pick }) => world.release(follower, pick, true),
  receive: (world, { follower }) => world.receive(follower),
  acknowledge: (world, { follower }) => world.acknowledge(follower),
  receiveAck: (world, { follower }) => world.receiveAck(follower, false),
  hearAndBreathe: (world, { follower }) => world.receiveAck(follower, true),
  round: (world) => world.round(),
  cut: (world, { follower }) => world.cut(follower),
  restartEmpty: (world, { follower }) => world.restartEmpty(follower),
  greet: (world, { follower }) => world.greet(follower),
  join: (world, { follower }) => world.join(follower),
  connect: (world, { follower }) => world.connect(follower),
  deliverAll: (world, { follower }) => world.deliverAll(follower),
  fallBehind: (world, { follower }) => world.fallBehind(follower),
};

function keyOf(pick: number): string {
  return KEYS[pick % KEYS.length] as string;
}

/** The property that every schedule passes the checks. `sabotage` injects a bug. */
function guarantees(sabotage: Sabotage = {}) {
  return fc.property(schedule, ({ writeQuorum, steps }) => {
    const world = new GroupWorld({ followers: FOLLOWERS, writeQuorum, sabotage });
    for (const each of steps) {
      STEPS[each.kind](world, each);
    }
    world.heal();
  });
}

describe("a leader and its followers", () => {
  test("keep every guarantee in every schedule, and converge", async () => {
    const numRuns = Number(process.env.SCHEDULES ?? byTier({ quick: 100, all: 300 }));
    await fc.assert(guarantees(), { numRuns });
  });
});

describe("the checks detect", () => {
  const faults: readonly [string, RegExp, Sabotage][] = [
    [
      "a watermark that advances before the live entries of a catch-up have arrived",
      /^(covers|acknowledges)/,
      { page: (page) => ({ ...page, needs: page.upTo }) },
    ],
    [
      "the highest sequence number seen being used as the watermark",
      /^acknowledges/,
      { ack: (ack) => ({ ...ack, watermark: Math.max(ack.watermark, ...ack.above) }) },
    ],
    [
      "an acknowledgment from a follower that is not synced",
      /^(acknowledges|ends)/,
      { ack: (ack) => ({ ...ack, synced: true, watermark: ack.pagedTo }) },
    ],
    [
      "a tombstone that is purged as soon as a quorum has it",
      /^(covers|rises|ends)/,
      {
        heartbeat: (heartbeat, leader) => ({
          ...heartbeat,
          stableWatermark: leader.commitWatermark,
        }),
      },
    ],
    [
      "a page that omits an entry",
      /^(covers|acknowledges)/,
      { page: (page) => ({ ...page, entries: page.entries.slice(1) }) },
    ],
  ];

  test.each(faults)("%s", async (_, check, sabotage) => {
    // The search expects a failure, so shrinking it would only cost time.
    const search = { numRuns: 2_000, seed: 7, endOnFailure: true };
    const error = (await runProperty(guarantees(sabotage), search)).errorInstance;
    expect(error).toBeInstanceOf(Error);
    expect((error as Error).message).toMatch(check);
  });
});

test("a snapshot ignores a late entry from before it began", () => {
  const world = new GroupWorld({ ...late, sabotage: { keepsOldCopies: true } });
  expect(() => lateCopy(world).heal()).not.toThrow();
});

const late = { followers: 1, writeQuorum: 1 };

/**
 * An entry of a deleted key is delayed in the network while its tombstone is purged and the
 * follower loses its data. It then arrives between two pages of the catch-up.
 */
function lateCopy(world: GroupWorld): GroupWorld {
  const exchange = () => {
    world.receive(0);
    world.acknowledge(0);
    world.receiveAck(0, true);
  };
  world.connect(0);
  world.deliverAll(0);
  world.write("late", "1");
  world.endTurn();
  world.release(0, 0, true);
  world.write("late", undefined);
  for (const key of ["a", "b", "c", "d", "e", "f"]) {
    world.write(key, "1");
  }
  world.endTurn();
  for (let sequence = 2; sequence <= 8; sequence++) {
    world.release(0, 1, false);
  }
  for (let frame = 0; frame < 8; frame++) {
    exchange();
  }
  world.round();
  world.restartEmpty(0);
  world.connect(0);
  world.release(0, 0, false);
  exchange();
  exchange();
  return world;
}
