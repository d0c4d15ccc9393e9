/** Leader changes under random schedules. election-world.ts lists the checks. */
import { describe, expect, onTestFinished, test } from "bun:test";
import * as fc from "fast-check";
import { injectBug } from "#core/contracts/injected-bug.ts";
import { runProperty } from "../../../../support/runner/for-all.ts";
import { cases, FULL_SUITE } from "../../../../support/runner/tier.ts";
import { ElectionWorld, type Sabotage } from "./election-world.ts";

/** There are few keys, so that most writes overwrite one. */
const KEYS = ["a", "b", "c", "d"];

interface Step {
  readonly kind: keyof typeof WEIGHTS;
  readonly one: number;
  readonly other: number;
  readonly pick: number;
}

/** The relative frequency of each kind of step. */
const WEIGHTS = {
  write: 14,
  remove: 5,
  endTurn: 12,
  crashInTurn: 1,
  release: 8,
  letGoTwice: 2,
  receive: 24,
  receiveAck: 16,
  hearAndBreathe: 4,
  round: 5,
  cut: 3,
  greet: 5,
  join: 5,
  connect: 8,
  deliverAll: 6,
  fallBehind: 1,
  restart: 1,
  restartEmpty: 1,
  changeQuorum: 1,
  elect: 6,
} as const;

const step: fc.Arbitrary<Step> = fc.record({
  kind: fc.oneof(
    ...Object.entries(WEIGHTS).map(([kind, weight]) => ({
      weight,
      arbitrary: fc.constant(kind as Step["kind"]),
    })),
  ),
  one: fc.nat(5),
  other: fc.nat(5),
  pick: fc.nat(63),
});

const schedule = fc.record({
  members: fc.integer({ min: 2, max: 5 }),
  writeQuorum: fc.nat(4),
  steps: fc.array(step, { minLength: 1, maxLength: 400, size: "max" }),
});

function take(world: ElectionWorld, { kind, one, other, pick }: Step): void {
  const slot = one % world.members.length;
  const to = other % world.members.length;
  const { leaders } = world;
  const from = leaders[one % Math.max(1, leaders.length)] ?? 0;
  const steps: Record<Step["kind"], () => void> = {
    write: () => world.write(from, keyOf(pick), String(pick)),
    remove: () => world.write(from, keyOf(pick), undefined),
    endTurn: () => world.endTurn(pick % 2 === 0 ? from : to),
    crashInTurn: () => world.endTurn(pick % 2 === 0 ? from : to, true),
    release: () => world.release(from, to, { pick, twice: false }),
    letGoTwice: () => world.release(from, to, { pick, twice: true }),
    receive: () => {
      world.receive(to);
      if (pick % 3 > 0) {
        world.endTurn(to);
      }
    },
    receiveAck: () => world.receiveAck(from, to, false),
    hearAndBreathe: () => world.receiveAck(from, to, true),
    round: () => world.round(from),
    cut: () => world.cut(from, to),
    greet: () => world.greet(from, to),
    join: () => world.join(from, to),
    connect: () => {
      world.greet(from, to);
      world.join(from, to);
    },
    deliverAll: () => world.deliverAll(from, to),
    fallBehind: () => world.fallBehind(from, to),
    restart: () => world.restart(slot),
    restartEmpty: () => world.restartEmpty(slot),
    changeQuorum: () => world.changeQuorum(from, pick % world.members.length),
    elect: () => {
      // Usually enough members are asked. A candidate that asks too few only deposes the leader.
      const asked = world.members.map((member) => member.slot).filter((at) => (pick >> at) % 2 < 1);
      world.elect(slot, pick % 4 === 0 ? [slot, to] : asked);
    },
  };
  steps[kind]();
}

function keyOf(pick: number): string {
  return KEYS[pick % KEYS.length] as string;
}

/** The property that every schedule passes the checks. `sabotage` injects a bug. */
function guarantees(sabotage: Sabotage = {}) {
  const seen = { elections: 0, switches: 0 };
  const property = fc.property(schedule, ({ members, writeQuorum, steps }) => {
    const world = new ElectionWorld({ members, writeQuorum: writeQuorum % members, sabotage });
    for (const each of steps) {
      take(world, each);
    }
    world.heal(steps.length);
    seen.elections += world.elections;
    seen.switches += world.switches;
  });
  return { property, seen };
}

describe("members whose leader changes", () => {
  test("keep every guarantee in every schedule, and converge", async () => {
    const numRuns = Number(process.env.SCHEDULES ?? cases(200));
    const { property, seen } = guarantees();
    await fc.assert(property, { numRuns });
    // The checks must not pass because nothing happened.
    expect(seen.elections).toBeGreaterThan(numRuns);
    expect(seen.switches).toBeGreaterThan(numRuns);
  }, 600_000);
});

describe("the checks detect", () => {
  const faults: readonly [string, RegExp, Sabotage][] = [
    [
      "dead entries that remain because the leader's answer about them is lost",
      /^dead/,
      { compared: (compared) => ({ ...compared, absent: [] }) },
    ],
    [
      "a dead entry that is not replaced by the leader's older version",
      /^(dead|missing)/,
      { compared: (compared) => ({ ...compared, entries: [] }) },
    ],
    [
      "a page that omits an entry",
      /^(missing|acknowledges)/,
      { page: (page) => ({ ...page, entries: page.entries.slice(1) }) },
    ],
    [
      "a watermark that advances before the live entries of a catch-up have arrived",
      /^(missing|acknowledges)/,
      { page: (page) => ({ ...page, needs: page.upTo }) },
    ],
    [
      "an acknowledgment from a follower that is not synced",
      /^acknowledges/,
      { ack: (ack) => ({ ...ack, synced: true }) },
    ],
    [
      "a follower that treats its whole state as committed",
      /^(dead|missing)/,
      { allCommitted: true },
    ],
    [
      "purged keys that stay on disk",
      /^disk/,
      { change: (change) => ({ ...change, forgotten: [] }) },
    ],
    [
      "keys that are purged from disk after they were written again",
      /^disk/,
      {
        change: ({ forgotten = [], entries = [], ...rest }) => ({
          ...rest,
          forgotten,
          entries: entries.filter(({ key }) => !forgotten.includes(key)),
        }),
      },
    ],
    [
      "a snapshot that the disk does not adopt",
      /^disk/,
      { change: (change) => ({ ...change, adopt: false }) },
    ],
    [
      "a staging snapshot that is not cleared first",
      /^disk/,
      { change: (change) => ({ ...change, clearIncoming: false }) },
    ],
    [
      "an entry that does not reach the disk",
      /^disk/,
      { change: ({ entries = [], ...rest }) => ({ ...rest, entries: entries.slice(1) }) },
    ],
    ["an election that succeeds with too few votes", /^(lost|back)/, { forced: true }],
    [
      "an election that uses only the state of the most advanced node",
      /^(lost|back)/,
      {
        merge: (merge, sequenceOf) => {
          const [most = 0] = merge.sources.toSorted((a, b) => sequenceOf(b) - sequenceOf(a));
          return { ...merge, sources: [most] };
        },
      },
    ],
    [
      "sequence numbers that count as committed because their entries were overwritten",
      /^(missing|acknowledges)/,
      { usedAlone: true },
    ],
  ];

  test.if(FULL_SUITE).each(faults)("%s", async (_, check, sabotage) => {
    // Any bug switches the assertions off, which would otherwise fire before the checks. This one
    // is in the engine, which does not run here.
    injectBug("clock-old");
    onTestFinished(() => injectBug(undefined));
    const search = { numRuns: 3_000, seed: 7, endOnFailure: true };
    const error = (await runProperty(guarantees(sabotage).property, search)).errorInstance;
    expect(error).toBeInstanceOf(Error);
    expect((error as Error).message).toMatch(check);
  });
});

describe("an election", () => {
  const sharesNumbers = (sabotage: Sabotage) => {
    const world = new ElectionWorld({ members: 3, writeQuorum: 2, sabotage });
    world.write(0, "a", "1");
    world.elect(1, [0]);
    // One vote is enough, because all three members hold every acknowledged write.
    world.elect(2, []);
    world.write(2, "b", "2");
    world.endTurn(2);
    world.greet(2, 1);
    world.join(2, 1);
    world.deliverAll(2, 1);
    world.heal(2);
  };

  test("leaves no gap at a deposed leader that used the same sequence numbers (N=3, W=2)", () => {
    expect(() => sharesNumbers({})).not.toThrow();
    expect(() => sharesNumbers({ usedAlone: true })).toThrow(/^missing: "b"/);
  });

  test("gives the result in src/core/replication/election/DESIGN.md (N=5, W=2)", () => {
    const world = new ElectionWorld({ members: 5, writeQuorum: 2 });
    const held = (slot: number) =>
      [...(world.members[slot]?.replica.all() ?? [])]
        .map(({ key, value, epoch, sequence }) => `${key}=${value}@${epoch}.${sequence}`)
        .sort();
    const copy = (to: number, pick = 0) => {
      world.release(0, to, { pick, twice: false });
      world.receive(to);
      world.endTurn(to);
      world.receiveAck(0, to, false);
    };
    const write = (key: string, value: string) => {
      world.write(0, key, value);
      world.endTurn(0);
    };
    write("a", "1");
    [1, 2, 3, 4].map((to) => copy(to));
    world.round(0);
    [1, 2, 3, 4].map((to) => world.receive(to));
    write("b", "1");
    copy(1);
    copy(2);
    write("c", "1");
    copy(3, 1);
    write("a", "2");
    expect(world.members[0]?.contents).toMatchObject({ watermark: 4, commitWatermark: 2 });

    world.elect(3, [2, 4]);
    expect(held(3)).toEqual(["a=1@1.1", "b=1@4.4", "c=1@4.5"]);
    expect(world.members[3]?.contents).toMatchObject({ watermark: 5, commitWatermark: 1 });

    world.greet(3, 0);
    world.join(3, 0);
    expect(held(0)).toEqual(["a=2@1.4", "b=1@1.2", "c=1@1.3"]);
    world.deliverAll(3, 0);
    expect(held(0)).toEqual(held(3));
    world.greet(3, 2);
    world.join(3, 2);
    world.deliverAll(3, 2);
    expect(world.members[3]?.contents.commitWatermark).toBe(5);
    world.heal(0);
  });
});
