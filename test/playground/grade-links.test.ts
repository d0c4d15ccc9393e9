/** The links in the lessons of `kvnode grade` show what their tasks say. */
import { expect, test } from "bun:test";
import { gameOf } from "#playground/course/link.ts";
import { movesOf } from "#playground/course/moves.ts";
import { Session } from "#playground/course/session.ts";
import LESSONS from "#tools/lab/grade/lessons.json";

const LINKS = Object.values(LESSONS).flatMap((lesson) => ("link" in lesson ? lesson.link : []));

function open(link: string, task = ""): Session {
  const { settings, moves } = gameOf(link);
  return new Session(settings, [...moves, ...movesOf(task)]);
}

const outcomesOf = ({ world }: Session) => world.history.operations.map((it) => it.outcome);
const holdersOf = ({ world }: Session) =>
  world.lanes.filter((lane) => world.states.get(lane)?.values.x !== undefined);

test.each(LINKS.filter((link) => link.startsWith("#")))("%s skips no move", (link) => {
  expect(open(link).transcript.join("\n")).not.toContain("Skipped");
});

test("refusals: the write has failed, and then reaches every follower", () => {
  const { link } = LESSONS.refusals;
  expect(outcomesOf(open(link))).toEqual(["unknown"]);
  expect(holdersOf(open(link))).toEqual(["A"]);
  expect(holdersOf(open(link, "play"))).toEqual(["A", "B", "C"]);
});

test("leader-only: a write gets its OK, and the leader lacks it", () => {
  const session = open(LESSONS["leader-only"].link);
  expect(outcomesOf(session)).toEqual(["ok", "ok"]);
  expect(holdersOf(session)).toEqual(["C"]);
});

test("enough: the write fails, although one follower has it", () => {
  const session = open(LESSONS.enough.link);
  expect(outcomesOf(session)).toEqual(["unknown"]);
  expect(holdersOf(session)).toEqual(["A", "B"]);
});

test("early-answer: the write waits and times out, where quorum 1 would have answered", () => {
  const { link } = LESSONS["early-answer"];
  expect(outcomesOf(open(link))).toEqual([undefined]);
  expect(outcomesOf(open(link, "play"))).toEqual(["unknown"]);
  expect(outcomesOf(open(link.replace("quorum=2", "quorum=1")))).toEqual(["ok"]);
});

test("catch-up: the restarted follower lacks the write until the held message arrives", () => {
  const { world } = open(LESSONS["catch-up"].link, "deliver A-C-page; read 1 C x local");
  expect(world.history.succeeded("read").map(({ value }) => value)).toEqual([undefined, "1"]);
});
