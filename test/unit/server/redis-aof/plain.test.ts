/** Plain keys end in the state that the real commands give. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { attempt } from "#base/attempt.ts";
import { toBytes } from "#server/redis/resp/reply.ts";
import { Keyspace } from "#server/redis-aof/keyspace.ts";
import { EFFECTS } from "#server/redis-aof/plain/effects.ts";
import { PlainKeys } from "#server/redis-aof/plain/keys.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { cases } from "../../../support/runner/tier.ts";
import { contentsOf } from "./replayed.ts";

const OPTIONS = { temporaryDirectory: "", memoryBytes: 2 ** 25, stringBytesMax: 999, nowMs: 7 };

/** The choices for each placeholder. The first is an ordinary one. */
const WORDS: Record<string, string[]> = {
  key: ["a", "a", "a", "\xff", "\xc3\xa9"],
  word: ["1", "10", "2", "-3", "x", "", "\xff\0"],
  number: ["1", "1", "1", "-1", "-1", "0", "0", "2", "-0", "01", "0.1", "9007199254740993", "inf"],
  id: ["1-1", "1-2", "1-10", "9-0", "10-0", "11-1", "12-0", "0-0", "013-1", "14"],
};
const FORMS = {
  string: [
    "SET key word",
    "SET key number PXAT number",
    "INCR key",
    "DECR key",
    "INCRBY key number",
  ],
  hash: [
    "HSET key word word word word",
    "HMSET key word number",
    "HINCRBY key word number",
    "HDEL key word",
  ],
  set: ["SADD key word word", "SADD key word", "SREM key word word"],
  zset: [
    "ZADD key number word number word",
    "ZINCRBY key number word",
    "ZPOPMIN key",
    "ZREM key word",
  ],
  list: [
    ...["LPUSH key word word", "RPUSH key word word word", "LPOP key", "RPOP key"],
    ...["LREM key number word", "LTRIM key 0 number", "RPOPLPUSH key \xff"],
  ],
  stream: ["XADD key id word word", "XADD key MAXLEN number 9-1 f v", "XTRIM key MAXLEN number"],
};
const GENERIC = ["PEXPIREAT key number", "DEL key key", "UNLINK key"];
const OTHERS = ["RENAME key key", "SET key 1 NX", "LPOP key 2", "HSET key a b c", "XDEL key id"];

function commandsOf(forms: readonly string[]) {
  const choices = (word: string) => fc.constantFrom(...(WORDS[word] ?? [word]));
  return fc.oneof(...forms.map((form) => fc.tuple(...form.split(" ").map(choices))));
}

test.each(Object.entries(FORMS))("a plain %s changes like a real one", (_, forms) => {
  const usual = { arbitrary: commandsOf(forms), weight: 12 };
  const commands = fc.array(fc.oneof(usual, commandsOf(GENERIC), commandsOf(OTHERS)));
  forAll(cases(40), [commands, commands], (...files) => {
    const real = new Keyspace(OPTIONS);
    for (const file of files) {
      // The result of the first file is the base of the second.
      const plain = new Keyspace(OPTIONS);
      for (const record of real.records()) plain.add(record);
      for (const args of file) {
        const command = { args, db: 3, file: 0, offset: 0 };
        // A script's commands are always the real ones.
        const fails = toBytes(real.run(command, true)).startsWith("-");
        expect(attempt(() => plain.run(command)) === undefined).toBe(fails);
        expect(contentsOf(plain.records(), true)).toEqual(contentsOf(real.records(), true));
      }
    }
  });
});

test("the ordinary form of each command keeps its key plain, and its memory is released", () => {
  const keys = new PlainKeys(OPTIONS, () => false);
  const untested = new Set(EFFECTS.keys());
  for (const form of Object.values(FORMS).flatMap((forms) => [...forms, "DEL key \xff"])) {
    const args = form.split(" ").map((word) => WORDS[word]?.[0] ?? word);
    expect(keys.run(args[0] ?? "", args, 0), form).toBe(true);
    untested.delete(args[0] ?? "");
  }
  expect({ untested: [...untested], bytes: keys.bytes }).toEqual({
    untested: ["PEXPIREAT"],
    bytes: 0,
  });
});

test.each(["SET key# v", "RPUSH key #", "HSET key # v"])("%s stays within the memory", (form) => {
  const keys = new PlainKeys({ ...OPTIONS, memoryBytes: 10_000 }, () => false);
  const taken = Array.from({ length: 200 }, (_, at) =>
    form.replace("#", `${at}`).split(" "),
  ).filter((args) => keys.run(args[0] ?? "", args, 0));
  expect(taken.length).toBeWithin(10, 100);
});
