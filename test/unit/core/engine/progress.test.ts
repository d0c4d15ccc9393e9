/** A request that finds its keys while it runs is not starved by their writers, nor they by it. */
import { expect, test } from "bun:test";
import { times } from "../../../redis/wire.ts";
import { PENDING, RedisLeader, stateOf } from "./redis-leader.ts";

const KEYS = 1_500;
const READ_ALL = `for i = 0, ${KEYS - 1} do redis.call('GET', 'w' .. i) end return 1`;

test.each([
  ["SORT BY", "SORT ids BY w* LIMIT 0 1"],
  ["SORT GET", "SORT ids BY nosort GET w* STORE sorted"],
  ["a script", ["EVAL", READ_ALL, "0"]],
  ["a script's KEYS", ["EVAL", "return #redis.call('KEYS', 'w*')", "0"]],
  ["a function", "FCALL all 0"],
])("%s ends within a few commits while others write its keys", async (_, line) => {
  const leader = new RedisLeader();
  await leader.load(`#!lua name=all\nredis.register_function('all', function() ${READ_ALL} end)`);
  await leader.run(["SADD", "ids", ...times(KEYS, String)], ...times(KEYS, (at) => `SET w${at} 1`));
  let next = KEYS;
  const writes: Promise<string>[] = [];
  const write = () => writes.push(leader.ask(`SET w${--next} 2`));
  write();
  const reply = leader.ask(line);
  let commits = 0;
  for (; commits < 20 && (await stateOf(reply)) === PENDING; commits++) {
    // The next write is in flight before the last one commits.
    const { sequence } = leader;
    write();
    leader.commit(...times(sequence, (at) => at + 1));
  }
  expect(commits).toBeLessThanOrEqual(4);
  expect(await reply).toMatch(/^[:*]/);
  leader.commit();
  expect(await stateOf(Promise.all(writes))).not.toBe(PENDING);
});

test("many such requests share their waits, whatever is written between them", async () => {
  const leader = new RedisLeader();
  await leader.run(...times(20, (at) => `SADD ids${at} 0 1`));
  const replies = times(20, (at) => [
    leader.ask(`SET w0 ${at}`),
    leader.ask(`SET w1 ${at}`),
    leader.ask(`SORT ids${at} BY w*`),
  ]);
  for (let commits = 0; commits < 3; commits++) leader.commit();
  expect(await stateOf(Promise.all(replies.flat()))).not.toBe(PENDING);
});
