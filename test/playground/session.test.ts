import { describe, expect, test } from "bun:test";
import { CLUSTER } from "#playground/course/cluster.ts";
import { findNoOrder } from "#playground/course/lights.ts";
import { BadLink, fragmentOf, gameOf } from "#playground/course/link.ts";
import { isMove, movesOf } from "#playground/course/moves.ts";
import { MOVES_MAX, Session } from "#playground/course/session.ts";
import { type Settings, THREE } from "#playground/course/steered-world.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { playClusterRandomly, playRandomly } from "./random-moves.ts";

const played = (script: string, settings: Settings = THREE) =>
  new Session(settings, movesOf(script));

test.each([
  ["write 1 A x; drop A-B-entries; play", "B gets “catch up: x = 1” from A, and adds it"],
  ["crash B; promote B", "B has crashed; restart it first."],
  ["crash A; crash B; promote C; play", "too few votes"],
  ["write 1 A x; freeze B; deliver A-B-entries", "because B is frozen."],
  ["clients on; write 1 A x; until A-1-reply; drop A-1-reply", "It cannot know whether"],
  ["deliver A-B-vote-1", "does not exist."],
  ["write 1 A x;".repeat(21), "20 requests wait already"],
  ["crash F", "there is no node F."],
])("after %s, the timeline says: %s", (script, sentence) => {
  expect(played(script).transcript.join("\n")).toContain(sentence);
});

test("on a connection, a held message blocks the later ones until the link times out", () => {
  const script = "write 1 A x; hold A-C-entries; write 1 A y; play";
  const atC = (more: string) =>
    played(script + more, { nodes: 3, writeQuorum: 1 }).world.states.get("C");
  expect(atC("")?.values).toEqual({});
  expect(atC("; wait; wait; wait; wait")?.values).toEqual({ x: "1", y: "1" });
});

test.each([
  ["write 1 A x; play; read 1 C x local; delete 1 A x; play; wait; read 1 C x local", []],
  ["write 1 A x; hold A-C-entries; play; read 2 C x local", ["linearizable"]],
  [
    "write 1 A x; play; delete 1 A x; hold A-C-entries; play; read 1 C x local",
    ["ownWrites", "linearizable"],
  ],
  ["write 1 A x; play; erase A; erase B; erase C", ["kept"]],
])("%s breaks only %j", (script, lights) => {
  const broken = Object.entries(played(script).findings).filter(([, it]) => it?.state === "broken");
  expect(broken.map(([name]) => name)).toEqual(lights);
});

test.each([
  ["wait", "simulated seconds"],
  ["read 1 A x local", "moves"],
])("repeating %s ends at the limit of %s", (move, unit) => {
  const session = new Session(THREE, Array(MOVES_MAX + 1).fill(move));
  expect(session.limit).toContain(unit);
  expect(session.moves.length).toBeLessThanOrEqual(MOVES_MAX);
});

test.if(LONG_SUITE)("a cluster limits its keys and its messages", () => {
  const session = played(`batch 1 A abc; batch 1 A de; ${"crowd even;".repeat(100)}`, CLUSTER);
  expect(session.transcript.join()).toContain("too many keys");
  expect(session.limit).toContain("messages");
});

describe("links", () => {
  test("a link replays, also from the middle of playing", () => {
    const { session } = playRandomly(4, 20);
    for (const move of ["restart B", "resume B", "promote B"]) session.make(move);
    session.stepsOf("play").next();
    const { settings, moves } = gameOf(
      fragmentOf({ settings: session.world.settings, moves: session.moves }),
    );
    expect(new Session(settings, moves).transcript).toEqual(session.transcript);
  });

  test.each([
    "#%",
    "#challenge=99",
    "#nodes=3&quorum=3",
    "#challenge=1&bug=no-fence",
    "#moves=constructor",
    "#moves=crash+<b>",
  ])("%s is damaged", (fragment) => {
    expect(() => gameOf(fragment)).toThrow(BadLink);
  });
});

const RUNS = 50;
const TESTS = byTier({ quick: 1, all: 4, long: 20 });
const FIRST_SEEDS = Array.from({ length: TESTS }, (_, at) => at * RUNS + 1);

test.each(FIRST_SEEDS)("random moves from seed %d keep the guarantees", (first) => {
  let acknowledged = 0;
  for (let seed = first; seed < first + RUNS; seed++) {
    const { session, isSafe } = playRandomly(seed);
    const { world } = session;
    // A loss shows once there is a leader again.
    const repairs = world.lanes.map((it) => `reconnect ${it}; crash ${it}; restart ${it}`);
    const elections = world.lanes.map(
      (it) => `promote ${it}; play; read 1 ${it} x linearizable; play`,
    );
    for (const move of movesOf(`heartbeats off; ${repairs.join(";")}; play`)) session.make(move);
    for (const script of elections) {
      for (const move of movesOf(script)) session.make(move);
      if (world.leaders.length > 0) break;
    }
    const { kept, converges } = session.findings;
    if (world.settings.bug === undefined) expect(world.errors, `seed ${seed}`).toEqual([]);
    if (!isSafe) continue;
    const strict = world.history.operations.filter(
      ({ level }) => !level || level === "linearizable",
    );
    const broken = [kept, converges, findNoOrder(strict)].filter((it) => it?.state === "broken");
    expect(broken, `seed ${seed}`).toEqual([]);
    acknowledged += world.history.succeeded("write").length;
  }
  expect(acknowledged).toBeGreaterThan(RUNS);
});

const CLUSTER_RUNS = byTier({ quick: 1, all: 10, long: 1_000 });
const CLUSTER_SEEDS = Array.from({ length: CLUSTER_RUNS }, (_, at) => at + 1);

test.each(CLUSTER_SEEDS)("random moves in cluster %d keep the guarantees", (seed) => {
  const { session, isSafe } = playClusterRandomly(seed);
  const { world } = session;
  expect(session.moves.filter((it) => !isMove(it))).toEqual([]);
  const before = session.findings;
  const make = (script: string) => {
    for (const move of movesOf(script)) session.make(move);
  };
  make("heartbeats off; clients off");
  for (const { id, isHeld } of world.traffic.flights) if (isHeld) make(`release ${id}`);
  for (const it of "ABCDE") make(`free ${it}; point ${it} ${it}`);
  for (const it of world.lanes) make(`reconnect ${it}; resume ${it}; restart ${it}`);
  make("play; play; read 1 A x linearizable; read 1 B y linearizable; play; play");
  expect(world.errors).toEqual([]);
  expect(session.limit).toBeUndefined();
  const after = session.findings;
  if (!isSafe) return;
  const { operations } = world.history;
  const isStrict = ({ level = "linearizable" }) => level === "linearizable";
  const broken = [before, after, { strict: findNoOrder(operations.filter(isStrict)) }]
    .flatMap((findings) => Object.values(findings))
    // Only a read that may be stale can break a light.
    .filter((it) => it?.state === "broken" && it.proof.every(isStrict));
  expect(broken).toEqual([]);
  expect(operations.slice(-2).map(({ outcome }) => outcome)).toEqual(["ok", "ok"]);
});
