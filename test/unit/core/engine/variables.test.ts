/** The Lua variables of a function library show no uncommitted write. */
import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { libraryOf } from "../../../redis/function-corpus.ts";
import { bulk, times } from "../../../redis/wire.ts";
import { written } from "./manual-leader.ts";
import { PENDING, RedisLeader, redisServer, stateOf } from "./redis-leader.ts";

const NIL = "$-1\r\n";
const LIBRARY = libraryOf("prices", {
  store: "redis.call('SET', keys[1], args[1]) state = args[1]",
  remember: "state = redis.call('GET', args[1])",
  copy: "redis.call('SET', keys[1], state or 'none')",
  fetch: "return state",
  count: "return redis.call('INCR', keys[1])",
  runaway: "state = 'lost' local s = 'x' while true do s = s .. s end",
});

async function start(...parts: ConstructorParameters<typeof RedisLeader>): Promise<RedisLeader> {
  const leader = new RedisLeader(...parts);
  await leader.load(LIBRARY);
  leader.batches.length = 0;
  return leader;
}

test("a function sees a variable only after the commit of the run that set it", async () => {
  const leader = await start();
  void leader.ask("FCALL store 1 price 99");
  const fetched = leader.ask("FCALL fetch 0");
  const copies = times(3, (at) => leader.ask(`FCALL copy 1 copy${at}`));
  expect([await stateOf(fetched), written(leader)]).toEqual([PENDING, ["price=99"]]);
  await leader.finish(Promise.all(copies));
  expect(await fetched).toBe(bulk("99"));
  expect(written(leader)).toEqual(["price=99", "copy0=99 copy1=99 copy2=99"]);
});

test("a variable does not show an indeterminate write, also at the next leader", async () => {
  const server = redisServer();
  const [leader, next] = [await start(server), await start(server)];
  const replies = [leader.ask("FCALL store 1 price 99"), leader.ask("FCALL fetch 0")];
  leader.timeOut();
  expect(await Promise.all(replies)).toEqual(["indeterminate", "refused"]);
  expect(await stateOf(leader.ask("FCALL fetch 0"))).toBe(PENDING);
  leader.engine.end(() => refusal("not_leader", "It has stepped down."));
  expect(await next.run("FCALL fetch 0")).toBe(NIL);
});

test("a variable does not show what a run has only read in its batch", async () => {
  const leader = await start();
  void leader.ask("INCR n");
  void leader.ask("INCR n");
  void leader.ask("FCALL remember 1 n n");
  leader.commit();
  const fetched = leader.ask("FCALL fetch 0");
  expect(await stateOf(fetched)).toBe(PENDING);
  expect(await leader.finish(fetched)).toBe(bulk("2"));
});

test("a run that is repeated or refused leaves nothing in a variable", async () => {
  const leader = await start();
  void leader.ask("SET price 99");
  void leader.ask("FCALL remember 0 price");
  const early = leader.ask("FCALL fetch 1 other");
  expect(await stateOf(early)).toBe(NIL);
  leader.commit();
  expect(await leader.run("FCALL fetch 0")).toBe(bulk("99"));

  expect(await leader.run("FCALL store 1 price 1", "FCALL runaway 0")).toBe("refused");
  expect(await leader.run("FCALL fetch 0")).toBe(NIL);
  Object.assign(leader.memory, { tight: true, full: true, overfull: true });
  expect(await leader.run("FCALL store 1 new 2")).toBe("refused");
  expect(await leader.run("FCALL fetch 0")).toBe(NIL);
});

test("partitions share committed variables, and never wait for each other", async () => {
  const server = redisServer();
  const [one, other] = [await start(server, 0), await start(server, 1)];
  await one.run("FCALL store 1 0price 10");
  expect(await other.run("FCALL fetch 0")).toBe(bulk("10"));
  void one.ask("FCALL store 1 0price 99");
  expect(await other.run("FCALL fetch 0")).toBe(NIL);
  await other.run("FCALL store 1 1price 5");
  expect(await one.run("FCALL fetch 0")).toBe(bulk("99"));
  expect(await other.run("FCALL fetch 0")).toBe(bulk("5"));
});

test("functions that change no variable do not wait for each other", async () => {
  const leader = await start();
  for (const key of ["a", "b"]) void leader.ask(`FCALL count 1 ${key}`);
  expect(written(leader)).toEqual(["a=1", "b=1"]);
});
