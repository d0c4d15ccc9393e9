/** Keeping metadata decoded within a batch changes no entry, reply or count of bytes. */
import { expect, spyOn, test } from "bun:test";
import type { KvError } from "#base/errors.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { TypeAccess } from "#core/engine/type-access.ts";
import * as metadata from "#core/entries/collections/metadata.ts";
import { toEntry } from "#core/entries/formats/entry.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "#server/redis/interpreter/script-session.ts";
import { scriptOf } from "#server/redis/scripts/cache.ts";
import { Scripts } from "#server/redis/scripts/scripts.ts";
import { times } from "../../../redis/wire.ts";
import { call } from "../../../simulation/collections/workload.ts";
import { asScript, SIMULATED_SCRIPTS } from "../../../simulation/transactions/scripts.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { ManualLeader } from "./manual-leader.ts";

const SCRIPT_BYTES_MAX = 5_000;
const VALUE_BYTES_MAX = 6_000;
const server = {
  maxValueBytes: VALUE_BYTES_MAX,
  counts: { hits: 0, misses: 0, addReply(_: string) {} },
  scripts: new Scripts({ ...SIMULATED_SCRIPTS.parts, scriptMemoryBytes: SCRIPT_BYTES_MAX }),
};
const REDIS = createInterpreter({ server } as InterpreterParts);
const RUN_ALL = scriptOf(`local replies = {}
  for at, args in ipairs(cjson.decode(ARGV[1])) do replies[at] = redis.pcall(unpack(args)) end
  return replies`);

const KEYS = ["l", "m", "h", "s", "z", "x"];
/** `#` is a small number and `$` a value. What follows `|` may be repeated. */
const COMMANDS = [
  ...times(4, () => ["RPUSH l | $", "LPUSH l | $", "XADD x * f $"]).flat(),
  ...["LPOP l", "RPOP l", "LPOP l #", "RPOP l #", "LSET l -1 $", "LINSERT l BEFORE $ $"],
  ...["LREM l -2 $", "LTRIM l 1 #", "LRANGE l 0 -1", "LMOVE l l LEFT RIGHT", "RPOPLPUSH l m"],
  ...["HSET h | # $", "HDEL h | #", "HSETEX h EX 100 FIELDS 1 # $", "HGETALL h", "HSET l # $"],
  ...["SADD s | # $", "SREM s | #", "SMEMBERS s", "ZADD z | # #", "ZPOPMIN z #", "ZRANGE z 0 -1"],
  ...["XTRIM x MAXLEN #", "XDEL x 1-#", "XRANGE x - +", "XGROUP CREATE x g 0 MKSTREAM"],
  ...["XREADGROUP GROUP g c COUNT 2 STREAMS x >", "XACK x g 1-#", "RENAME l m", "RENAME h m"],
  "COPY m l REPLACE",
];
const ABORTS = ["RPUSH", "l", "v".repeat(VALUE_BYTES_MAX + 1)];

/** Every request declares all keys, so that none overtakes another. */
const command = (args: string[]) => ({ ...call(...args), keys: KEYS });

function script(...commands: string[][]): Operation {
  const args = ["0", JSON.stringify(commands)];
  return { ...asScript([]), keys: KEYS, args, script: { ...RUN_ALL, sendsSource: false } };
}

function randomRequests(seed: number): Operation[][] {
  const random = createSeededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const value = () => "v".repeat(below(12) > 0 ? below(12) : 250 + below(12));
  function args(): string[] {
    const [start = "", repeated = ""] = COMMANDS[below(COMMANDS.length)]!.split(" |");
    const line = start + repeated.repeat(below(4) > 0 ? 1 : 1 + below(70));
    return line.replace(/[#$]/g, (mark) => (mark === "#" ? `${below(120)}` : value())).split(" ");
  }
  return times(250, (): Operation[] => {
    const commands = times(1 + below(10), args);
    if (below(5) === 0) commands.push(ABORTS);
    if (below(2) === 0) return [script(...commands)];
    const renewal = { do: "renew", key: KEYS[below(KEYS.length)]!, ttlMs: 1e6 } as const;
    return [...commands.map(command), ...(below(8) === 0 ? [renewal] : [])];
  });
}

/** The reference commits each request alone, and formats the metadata at each change. */
async function outcomeOf(requests: Operation[][], mode: "batched" | "reference") {
  const writtenBytes: number[] = [];
  let ids = 0;
  const run: Interpreter["run"] = (operation, view) => {
    // IDs would otherwise depend on the batches, and with them the order of a hash's fields.
    view.types.pending.newId = (type) => metadata.collectionId(type, 1, ids++);
    if (mode === "reference") {
      view.types.putMetadata = (item) =>
        TypeAccess.prototype.putMetadata.call(view.types, { ...item, value: item.value });
    }
    const interpreted = REDIS.run(operation, view);
    writtenBytes.push(view.work.writtenBytes);
    return interpreted;
  };
  const leader = new ManualLeader(undefined, { run });
  const answers = requests.map((operations) => {
    const answer = leader.redis(...operations).then(
      ({ results }) => results.map(({ value }) => value).join(""),
      ({ code }: KvError) => code,
    );
    return mode === "reference" ? leader.finish(answer) : answer;
  });
  const replies = await leader.finish(Promise.all(answers));
  const entries = new Map(leader.batches.flat().map((entry) => [entry.key, toEntry(entry, 0, 0)]));
  for (const [key, { type }] of entries) if (type === undefined) entries.delete(key);
  return { replies, writtenBytes, entries, batches: leader.batches.length };
}

test.each([0, 1])("shared batches equal one batch for each request (%d)", async (offset) => {
  const requests = randomRequests(SEED + offset);
  const batched = await outcomeOf(requests, "batched");
  const reference = await outcomeOf(requests, "reference");
  expect(batched.replies).toEqual(reference.replies);
  expect(batched.writtenBytes).toEqual(reference.writtenBytes);
  expect(batched.entries).toEqual(reference.entries);
  expect(batched.replies).toContain("too_large");
  expect(batched.batches).toBeLessThan(reference.batches / 10);
});

test("a script may write exactly its limit, and one byte more leaves nothing behind", async () => {
  const fill = [command(["RPUSH", "l", ...times(70, String)])];
  const push = (bytes: number) => [script(["RPUSH", "l", "a", "v".repeat(bytes)])];
  const { writtenBytes } = await outcomeOf([fill, fill, push(1_000)], "reference");
  const fitting = 1_000 + SCRIPT_BYTES_MAX - writtenBytes[2]!;
  const batched = await outcomeOf([fill, fill, push(fitting + 1), push(fitting)], "batched");
  expect(batched.replies.slice(2)).toEqual(["too_large", "*1\r\n:142\r\n"]);
  const reference = await outcomeOf([fill, fill, push(fitting)], "reference");
  expect(batched.entries).toEqual(reference.entries);
});

test("a batch formats a collection once", async () => {
  using format = spyOn(metadata, "formatMetadata");
  const pushes = times(200, () => [command(["RPUSH", "l", "a", "b"])]);
  expect((await outcomeOf(pushes, "batched")).batches).toBe(2);
  expect(format).toHaveBeenCalledTimes(2);
});

test.each(["L", "R"])("%sPUSH takes the position that a pop has just freed", async (end) => {
  const push = [command([`${end}PUSH`, "l", ...times(70, String)])];
  const requests = [push, push, [command([`${end}POP`, "l"])], push];
  const batched = await outcomeOf(requests, "batched");
  expect(batched.entries).toEqual((await outcomeOf(requests, "reference")).entries);
});
