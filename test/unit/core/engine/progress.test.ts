/** A request that finds its keys while it runs is not starved by their writers, nor they by it. */
import { expect, test } from "bun:test";
import { times } from "../../../redis/wire.ts";
import { PENDING, RedisLeader, stateOf } from "./redis-leader.ts";

const KEYS = 1_500;
const READ_ALL = `for i = 0, ${KEYS - 1} do redis.call('GET', 'w' .. i) end return 1`;
const COUNT = ["EVAL", "return redis.call('DBSIZE')", "0"];

test.each([
  ["SORT BY", "SORT ids BY w* LIMIT 0 1"],
  ["SORT GET", "SORT ids BY nosort GET w* STORE sorted"],
  ["a script", ["EVAL", READ_ALL, "0"]],
  ["a script's KEYS", ["EVAL", "return #redis.call('KEYS', 'w*')", "0"]],
  ["a script's DBSIZE", COUNT],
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

/** Commits `rounds` times, each time with a write in flight that creates a key. */
function createKeys(leader: RedisLeader, rounds: number): Promise<string>[] {
  return times(rounds, () => {
    const { sequence } = leader;
    const write = leader.ask(`SET new${sequence} 1`);
    leader.commit(...times(sequence, (at) => at + 1));
    return write;
  });
}

test.each([
  ["DBSIZE", "return redis.call('DBSIZE')"],
  ["KEYS", "return #redis.call('KEYS', '*')"],
  ["SCAN", "return #redis.call('SCAN', 0, 'COUNT', 100)[2]"],
  ["RANDOMKEY", "for i = 1, 500 do redis.call('GET', redis.call('RANDOMKEY')) end return 3"],
])("a script's %s ends within a few commits while others create keys", async (_, script) => {
  const leader = new RedisLeader();
  void leader.ask("SET first 1");
  const reply = leader.ask(["EVAL", script, "0"]);
  const writes = createKeys(leader, 3);
  expect(await stateOf(reply)).toMatch(/^:[23]\r\n$/);
  leader.commit();
  expect(await stateOf(Promise.all(writes))).not.toBe(PENDING);
});

test("a series of listings that write does not starve other writers", async () => {
  const leader = new RedisLeader();
  const script = "return redis.call('SET', ARGV[1], redis.call('DBSIZE'))";
  const writes = times(20, (at) => {
    void leader.ask(["EVAL", script, "0", `count${at}`]);
    return createKeys(leader, 1);
  });
  expect(await stateOf(Promise.all(writes.slice(0, -3).flat()))).not.toBe(PENDING);
});

test("a listing that times out holds back nobody", async () => {
  const leader = new RedisLeader();
  void leader.ask("SET first 1");
  const reply = leader.ask(COUNT);
  void createKeys(leader, 2);
  leader.nowMs += 1;
  const { sequence } = leader;
  void leader.ask("SET held 1");
  expect(leader.sequence).toBe(sequence);
  leader.nowMs -= 1;
  leader.timeOut();
  expect(await reply).toBe("refused");
  expect(leader.replica.get("held")).toBeDefined();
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
