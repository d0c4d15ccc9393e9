/** The order of small hashes and sets. test/redis/collections compares it with a real Redis. */
import { expect, test } from "bun:test";
import type { Entry } from "#core/entries/formats/entry.ts";
import { storedRecords } from "#server/redis-files/stored-records.ts";
import { times } from "../../../redis/wire.ts";
import { RedisLeader } from "./redis-leader.ts";

/** Returns the strings in the reply to the last line. */
async function listed(lines: string): Promise<string> {
  const leader = new RedisLeader();
  let reply = "";
  for (const line of lines.split("|")) reply = await leader.run(line);
  return reply
    .replace(/[*$]\d+\r\n/g, "")
    .replaceAll("\r\n", " ")
    .trim();
}

test.each([
  ["HGETALL h", "c 1 a 2 b 3"],
  ["HSCAN h 0 COUNT 1", "0 c 1 a 2 b 3"],
  ["HRANDFIELD h 3", "c a b"],
  ["HSET h c 4|HINCRBY h a 3|HVALS h", "4 5 3"],
  ["HDEL h a|HSET h a 1|COPY h i|RENAME i j|HKEYS j", "c b a"],
  ["HEXPIRE h 9 FIELDS 1 b|HEXPIRE h 99 FIELDS 1 a|HKEYS h", "b a c"],
  ["HEXPIRE h 9 FIELDS 2 a b|HINCRBY h a 1|COPY h i|HKEYS i", "b a c"],
  ["HEXPIRE h 9 FIELDS 2 a c|HPERSIST h FIELDS 1 c|HSET h a 1|HKEYS h", "b c a"],
])("a small hash has the order of Redis: %s", async (lines, expected) => {
  expect(await listed(`HSET h c 1 a 2 b 3|${lines}`)).toBe(expected);
});

test.each([
  ["SMEMBERS s", "z 3 1 y b"],
  ["SMEMBERS n", "-10 -9 2 10"],
  ["SADD n 07 1|SMEMBERS n", "-10 -9 2 10 07 1"],
  ["SMOVE s n y|SSCAN n 0", "0 -10 -9 2 10 y"],
  ["SADD t 9007199254740993 9007199254740992|SMEMBERS t", "9007199254740992 9007199254740993"],
  ["SADD t 9223372036854775808 1|SMEMBERS t", "9223372036854775808 1"],
  ["SADD t 5 a 0|SUNION n t", "-10 -9 2 5 10 a 0"],
  ["SADD t y 1 z|SINTERSTORE u s t|SMEMBERS u", "y 1 z"],
  ["SADD t z|SDIFF s t", "1 3 y b"],
  ["SADD t z|SDIFF s t t t", "3 1 y b"],
  ["SREM s z|SRANDMEMBER s 4", "3 1 y b"],
  ["SREM s z|SPOP s 4", "1 3 y b"],
  ["SORT n BY nosort DESC LIMIT 1 2", "-9 2"],
])("a small set has the order of Redis: %s", async (lines, expected) => {
  expect(await listed(`SADD s z 3 1 y b|SADD n 10 -9 2 -10|${lines}`)).toBe(expected);
});

test("a set that loses its last string ascends, unlike in Redis", async () => {
  expect(await listed("SADD s a 10 9|SREM s a|SMEMBERS s")).toBe("9 10");
});

test.each(["SMEMBERS s", "SINTER s s", "SUNION s", "SDIFF s t", "SORT s BY nosort", "SPOP s 512"])(
  "512 integers ascend in %s",
  async (line) => {
    const numbers = times(512, (at) => at - 200);
    expect(await listed(`SADD s ${numbers.toReversed().join(" ")}|${line}`)).toBe(
      numbers.join(" "),
    );
  },
);

test("500 integers still ascend when their set gains a string", async () => {
  const numbers = times(500, (at) => at - 200);
  const lines = `SADD s ${numbers.toReversed().join(" ")}|SADD s a -300 b|SMEMBERS s`;
  expect(await listed(lines)).toBe(`${numbers.join(" ")} a -300 b`);
});

test("the order of insertion ends above 512 members, also for a copy", async () => {
  const names = times(512, (at) => `m${511 - at}`);
  const add = `SADD s ${names.join(" ")}`;
  expect(await listed(`${add}|SMEMBERS s`)).toBe(names.join(" "));
  const shrink = `${add} a|SREM s a ${names.slice(100).join(" ")}`;
  const sorted = names.slice(0, 100).sort().join(" ");
  expect(await listed(`${shrink}|SMEMBERS s`)).toBe(sorted);
  expect(await listed(`${shrink}|COPY s t|SMEMBERS t`)).toBe(sorted);
});

test("a save has a set that was once large in the order in which commands list it", async () => {
  const leader = new RedisLeader();
  const names = times(100, (at) => `m${at}`);
  const long = "n".repeat(200);
  await leader.run(["SADD", "s", long, ...names], ["SREM", "s", long]);
  const { replica } = leader;
  expect([...storedRecords(replica, replica.get("s") as Entry, 0)]).toMatchObject([
    { members: names.sort().map((name) => ({ name })) },
  ]);
});
