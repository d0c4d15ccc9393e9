import { describe, expect, test } from "bun:test";
import { ARRIVAL_ORDER } from "#playground/course/challenges/arrival-order.ts";
import { CLUSTER } from "#playground/course/cluster.ts";
import { findNoOrder, type LightName } from "#playground/course/lights.ts";
import { gameOf, movesUpTo } from "#playground/course/link.ts";
import { movesOf } from "#playground/course/moves.ts";
import { Session } from "#playground/course/session.ts";
import { THREE } from "#playground/course/steered-world.ts";
import { STORIES } from "#playground/course/stories/stories.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { pick } from "../simulation/draw.ts";
import { byTier, FULL_SUITE, LONG_SUITE } from "../support/runner/tier.ts";

const brokenIn = ({ findings }: Session) =>
  (Object.keys(findings) as LightName[]).filter((light) => findings[light]?.state === "broken");

/** Each template is as likely as any other, and `{a|b}` is a random choice. */
function makeRandomMoves(session: Session, seed: number, templates: string[], count: number) {
  const random = createStream(seed, "moves");
  const { world } = session;
  const nodes = world.lanes.filter((lane) => world.nodeAt(lane));
  for (let made = 0; made < count; made++) {
    const script = pick(random, templates)
      .replace(/NODE/g, () => pick(random, nodes))
      .replace(/LEADER/g, () => pick(random, [...world.leaders, { lane: "A" }]).lane)
      .replace(/MESSAGE/g, () => pick(random, [...world.traffic.flights, { id: "A-B-x" }]).id)
      .replace(/\{(.+?)\}/g, (_, choices) => pick(random, choices.split("|")));
    for (const move of movesOf(script)) session.make(move);
  }
}

test.each([
  [
    "isolate A; write 1 A x; promote B; play; write 2 B x; play; " +
      "read 2 B x local; read 2 A x local",
    "monotonic",
    "x = 1 has no OK",
  ],
  [
    "write 1 A x; write 1 A y; read 1 A y local; read 1 B x local",
    "prefix",
    "x = 1 had no OK when the read began",
  ],
  [
    "write 1 A x; write 1 A x; hold A-C-entries-2; play; read 1 C x local",
    "ownWrites",
    "x = 1 overlapped another write",
  ],
  ["write 1 A x; play; erase A; erase B; erase C", "kept", "no read proves this yet"],
] as const)("after %s, linearizability says why it holds", (script, light, excuse) => {
  const { findings } = new Session(THREE, movesOf(script));
  expect(findings.linearizable).toBeUndefined();
  expect(findings[light]?.excuse).toContain(excuse);
});

test("in random sessions, linearizability has a true excuse beside every broken light", () => {
  const excuses = new Set<string>();
  const templates = [
    "{write|write|delete} {1|2} LEADER {x|x|y}",
    "{write|write|delete} 1 LEADER {x|y}; read 1 LEADER {x|y} local",
    "read {1|1|2} NODE {x|x|y} local",
    "{deliver|hold} MESSAGE",
    "{play|play 3|isolate A; force B; play}",
  ];
  for (let seed = 0; seed < byTier({ quick: 8, all: 60, long: 600 }); seed++) {
    const session = new Session({ ...THREE, writeQuorum: seed % 2 });
    for (let round = 0; round < 4; round++) {
      makeRandomMoves(session, seed * 4 + round, templates, 4);
      const { findings, world } = session;
      for (const light of findings.linearizable ? [] : brokenIn(session)) {
        const { excuse = "", proof = [] } = findings[light] ?? {};
        const [, name, reason] =
          /^(.*?) ?(had no OK|has no OK|overlapped|it judges)/.exec(excuse) ?? [];
        expect(reason, `seed ${seed}`).toBeDefined();
        excuses.add(reason as string);
        const read = proof[1];
        if (read === undefined) continue;
        const writes = world.history.operations.filter(
          (it) => it.key === read.key && it.kind !== "read",
        );
        const isTrue = writes.some((it) => {
          if (name !== (it.value ? `${it.key} = ${it.value}` : `the delete of ${it.key}`))
            return false;
          if (it.outcome !== "ok") return reason !== "overlapped";
          if (reason === "had no OK") return it.returnedAt > read.invokedAt;
          const overlaps = writes.some(
            (other) =>
              other !== it &&
              other.invokedAt < it.returnedAt &&
              (other.outcome !== "ok" || it.invokedAt < other.returnedAt),
          );
          return reason === "overlapped" && overlaps;
        });
        expect(isTrue, `${session.moves.join("; ")}: ${excuse}`).toBe(true);
      }
    }
  }
  expect(excuses.size).toBeGreaterThanOrEqual(byTier({ quick: 1, all: 3, long: 4 }));
});

test.each([
  ["write 1 B x; write 1 A x; read 1 A x local", "2"],
  ["write 1 A x; delete 1 B x; read 1 B x local", undefined],
])("with two leaders, a client has read its writes after %s", (moves, value) => {
  const script = `isolate A; force B; play; ${moves}`;
  const { findings, world } = new Session({ ...THREE, writeQuorum: 0 }, movesOf(script));
  expect(world.history.succeeded("read").map((it) => it.value)).toEqual([value]);
  expect(findings.ownWrites).toBeUndefined();
});

test("a write that an old leader takes later is not an earlier write", () => {
  const script =
    "isolate A; force B; play; write 1 B x; play; read 1 B x local; read 1 B y local; write 2 A y";
  const { findings } = new Session({ ...THREE, writeQuorum: 0 }, movesOf(script));
  expect(findings.prefix).toBeUndefined();
});

describe("in two partitions", () => {
  /** Writes x while one follower of x lags, and y. Reads y, and then x at that follower. */
  function readAnswerFirst(between: string) {
    const session = new Session(CLUSTER);
    const { world } = session;
    expect(world.partitionOf("x")).not.toBe(world.partitionOf("y"));
    const [x, y] = ["x", "y"].map((key) => world.leadersOf(key)[0]?.lane);
    const lags = world.lanes.find((lane) => lane !== x && world.groupAt(lane, "x"));
    const script =
      `write 1 ${x} x; hold ${x}-${lags}-entries; ${between}; write 1 ${y} y; play; ` +
      `read 2 ${y} y local; read 2 ${lags} x local; play; read 2 ${y} y atleast; play`;
    for (const move of movesOf(script)) session.make(move);
    return session;
  }

  test("an answer before its question breaks the prefix, and loses nothing", () => {
    const session = readAnswerFirst("play");
    expect(brokenIn(session)).toEqual(["prefix", "linearizable"]);
    expect(session.transcript.filter((it) => it.includes("gets “OK, version 1”"))).toHaveLength(2);
  });

  test("writes that overlap have no order", () => {
    expect(brokenIn(readAnswerFirst(""))).toEqual(["linearizable"]);
  });
});

test("an append that comes after another write breaks no light", () => {
  const link = "#story=applied-twice&bug=none&moves=append+1+B+x;write+2+A+x;play;read+2+A+x+local";
  const { settings, moves } = gameOf(link);
  const session = new Session(settings, moves);
  expect(session.world.history.operations.at(-1)?.value).toBe("2a");
  expect(brokenIn(session)).toEqual([]);
});

/** Nothing here loses a write, and each read is linearizable. */
const SAFE_MOVES = [
  "{write|write|delete} {1|2} LEADER {x|x|y|z}",
  "read {1|2} {LEADER|NODE} {x|x|y|z} linearizable",
  "{deliver|hold|release|drop} MESSAGE",
  "{crash|freeze|isolate|promote|promote|drain} NODE",
  "{restart|resume|reconnect|undrain} NODE",
  "{play|play 4|pass 100|wait}",
  "play",
];

// A story with a quorum of 0 can really lose a write.
test.if(FULL_SUITE).each(STORIES.filter(({ settings }) => settings.writeQuorum > 0))(
  "after a takeover of $name on the correct code, no light is false",
  (story) => {
    // The learner can also undo a part of a step, so the long run takes over after every move.
    const moves = movesUpTo(story, story.steps.length);
    const everywhere = [...moves.keys(), ...moves.keys()].map((at) => at + 1);
    const starts = LONG_SUITE ? everywhere : [movesUpTo(story, 2).length];
    for (const [seed, start] of starts.entries()) {
      const session = new Session({ ...story.settings, bug: undefined }, moves.slice(0, start));
      const { world } = session;
      const length = LONG_SUITE ? 25 : 10;
      makeRandomMoves(session, seed * 100 + STORIES.indexOf(story), SAFE_MOVES, length);
      const where = session.moves.join("; ");
      const { kept, converges, ownWrites, monotonic, prefix } = session.findings;
      const strict = world.history.operations.filter(({ level }) => level !== "local");
      // A failover may keep a write and lose an earlier one, if that had no OK.
      const gap = prefix?.excuse?.includes("had no OK") ? undefined : prefix;
      const alarms = [kept, converges, ownWrites, monotonic, gap, findNoOrder(strict)].filter(
        (it) => it?.state === "broken" && it.proof.every(({ level }) => level !== "local"),
      );
      expect(alarms, where).toEqual([]);
      expect(world.errors, where).toEqual([]);
    }
  },
);

test.each([
  ["overtaken once", "hold A-C-entries; write 1 A x; play; deliver A-C-entries", "1"],
  [
    "that replaces another late one",
    "hold A-C-entries; write 1 A x; hold A-C-entries-2; write 1 A x; play; " +
      "deliver A-C-entries-1; deliver A-C-entries-2",
    "2",
  ],
])("replicas that differ point to the late write, %s", (_, script, value) => {
  const { findings } = new Session(ARRIVAL_ORDER.settings, movesOf(`write 1 A x; ${script}`));
  expect(findings.converges).toMatchObject({
    proof: [{ kind: "write", value }],
    lateMessage: { to: "C", text: `store x = ${value}` },
  });
});

test("replicas that differ point to the missed write, if none was late", () => {
  const { settings, moves } = gameOf("#forgotten-tombstone/bug/4");
  const { converges } = new Session(settings, moves).findings;
  expect(converges).toMatchObject({ state: "broken", proof: [{ kind: "delete" }] });
  expect(converges?.lateMessage).toBeUndefined();
});
