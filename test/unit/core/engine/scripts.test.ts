/** A script may use keys that it did not declare, and still depends on no uncommitted write. */

import { expect, test } from "bun:test";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import {
  asScript,
  SCRIPT_INTERPRETER,
  valuesOfScript,
} from "../../../simulation/transactions/scripts.ts";
import { ManualLeader, written } from "./manual-leader.ts";

const increment = (key: string): Operation => ({ do: "increment", key, by: "1" });

test("a script waits for an uncommitted key that it did not declare", async () => {
  const leader = new ManualLeader(undefined, SCRIPT_INTERPRETER);
  void leader.redis(increment("a"));
  const answer = leader.redis(asScript([increment("b"), increment("a")]));
  expect(written(leader)).toEqual(["a=1"]);
  expect(valuesOfScript(await leader.finish(answer))).toEqual(["1", "2"]);
  expect(written(leader)).toEqual(["a=1", "b=1 a=2"]);
});

test("scripts on one undeclared key share a batch, and overtake no waiting request", async () => {
  const leader = new ManualLeader(undefined, SCRIPT_INTERPRETER);
  void leader.redis(increment("a"));
  const both = leader.redis(increment("a"), increment("b"));
  const scripts = [1, 2].map(() => leader.redis(asScript([increment("b")])));
  const answers = await leader.finish(Promise.all([both, ...scripts]));
  expect(answers.slice(1).map(valuesOfScript)).toEqual([["2"], ["3"]]);
  expect(written(leader)).toEqual(["a=1", "a=2 b=3"]);
});

test("a script whose key is never committed is refused, and writes nothing", async () => {
  const leader = new ManualLeader(undefined, SCRIPT_INTERPRETER);
  leader.redis(increment("a")).catch(() => {});
  const answer = leader.redis(asScript([increment("b"), increment("a")]));
  leader.timeOut();
  await expect(answer).rejects.toMatchObject({ code: "quorum_timeout", outcome: "refused" });
  expect(written(leader)).toEqual(["a=1"]);
});

test("scripts wait during a pause, while other requests run", async () => {
  let resume: (() => void) | undefined;
  let isPaused = true;
  const admits = (_: unknown, retry: () => void) => {
    resume = retry;
    return !isPaused;
  };
  const leader = new ManualLeader(undefined, { ...SCRIPT_INTERPRETER, admits });
  const late = leader.redis(asScript([increment("a")]));
  leader.timeOut();
  await expect(late).rejects.toMatchObject({ code: "overloaded", outcome: "refused" });
  leader.nowMs += 1;
  const answer = leader.redis(asScript([increment("a")]));
  await leader.finish(leader.redis(increment("b")));
  expect(written(leader)).toEqual(["b=1"]);
  isPaused = false;
  resume?.();
  expect(valuesOfScript(await leader.finish(answer))).toEqual(["1"]);
});

test("at a single node, a request waits for as long as its client does", async () => {
  const leader = new ManualLeader(undefined, { ...SCRIPT_INTERPRETER, isFlooded: () => true });
  leader.isSingle = true;
  const timing = new Timing();
  const first = leader.redis(increment("a"));
  const left = leader.engine.execute({ conditions: [], operations: [increment("a")] }, timing);
  const waiting = [leader.redis(asScript([increment("a")])), leader.redis(increment("a"))];
  timing.isWithdrawn = () => true;
  leader.engine.expire(60_000);
  await expect(left).rejects.toMatchObject({ code: "overloaded", outcome: "refused" });
  await leader.finish(Promise.all([first, ...waiting]));
  expect(written(leader)).toEqual(["a=1", "a=3"]);
});
