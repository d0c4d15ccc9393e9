/** Commands that read and write whole values. */

import type { Operation } from "../../api/transaction.ts";
import { toBytes } from "../../base/value-bytes.ts";
import {
  invalidExpiry,
  TIME_UNITS,
  type TimeUnit,
  toInteger,
  toKey,
  toTtlMs,
  toValue,
  valueTooLarge,
} from "../arguments.ts";
import type { Client, Command, Commands, Plan } from "../client.ts";
import { syntaxError, wrongArity } from "../errors.ts";
import type { Found } from "../keyspace.ts";
import type { Args } from "../parser.ts";
import { array, integer, nil, OK, type Reply } from "../reply.ts";
import { storedBulk } from "../stored-reply.ts";
import {
  counted,
  firstValue,
  forEachKey,
  guarded,
  reading,
  renewal,
  valueOrNil,
  whetherDone,
  writing,
} from "./shapes.ts";

const done = () => OK;
const remove = forEachKey("delete", (all) => integer(all.filter(({ existed }) => existed).length));

export const STRINGS: Commands = {
  get: { ...reading(valueOrNil), fastPath: getStored },
  mget: forEachKey("get", (all, client) =>
    array(all.map((one) => valueOrNil(counted(one, client), client))),
  ),
  exists: forEachKey("get", (all, client) =>
    integer(all.filter((one) => counted(one, client).value !== undefined).length),
  ),
  type: reading(({ value }) => (value === undefined ? "+none\r\n" : "+string\r\n")),
  strlen: reading(lengthOf),
  set: writing(-3, set),
  setnx: writing(3, (key, [, , value], client) => ifAbsent([put(key, value, client)])),
  setex: setFor("setex", "EX"),
  psetex: setFor("psetex", "PX"),
  mset: setMany("mset", (operations) => ({ operations, reply: done })),
  msetnx: setMany("msetnx", ifAbsent),
  getset: writing(3, (key, [, , value], client) => getAnd(key, [put(key, value, client)])),
  getdel: writing(2, (key) => getAnd(key, [{ do: "delete", key }])),
  getex: writing(-2, getAndRenew),
  append: writing(3, append),
  del: remove,
  unlink: remove,
};

function getStored(args: Args, client: Client): Reply | undefined {
  const stored = client.keyspace.peek(toKey(args[1]));
  const reply = stored && storedBulk(stored);
  if (reply !== undefined) client.server.counts.hits += 1;
  return reply;
}

function put(key: string, arg: string | undefined, client: Client): Operation & { do: "put" } {
  const { value, raw } = toValue(arg, client.server.maxValueBytes);
  return raw ? { do: "put", key, value, raw } : { do: "put", key, value };
}

function set(key: string, args: Args, client: Client): Plan {
  const plain = put(key, args[2], client);
  if (args.length === 3) return { operations: [plain], reply: done };
  const { flags, time } = readOptions(args.slice(3), ["NX", "XX", "GET", "KEEPTTL"]);
  const ttlMs = time && ttlMsOf(time.arg, time.unit, "set");
  const expiry = flags.has("KEEPTTL") ? { keepsTtl: true as const } : ttlMs ? { ttlMs } : {};
  const write: Operation = ttlMs === 0 ? { do: "delete", key } : { ...plain, ...expiry };
  const is = flags.has("NX") ? "absent" : flags.has("XX") ? "present" : undefined;
  const operations = guarded(is === undefined ? [] : [{ key, is }], [write]);
  if (flags.has("GET")) return getAnd(key, operations);
  return { operations, reply: (results) => (results[0]?.failed ? nil(client.protocol) : OK) };
}

function setFor(name: string, unit: TimeUnit): Command {
  return writing(4, (key, [, , time, value], client) => {
    const ttlMs = ttlMsOf(time, unit, name);
    return { operations: [{ ...put(key, value, client), ttlMs }], reply: done };
  });
}

function setMany(name: string, planOf: (puts: Operation[]) => Plan): Command {
  function plan(args: Args, client: Client): Plan {
    if (args.length % 2 === 0) throw wrongArity(name);
    const pair = (arg: string, at: number) =>
      at % 2 === 1 ? put(toKey(arg), args[at + 1], client) : [];
    return planOf(args.flatMap(pair));
  }
  return { arity: -3, needs: "write", keys: [1, -1, 2], plan };
}

function ifAbsent(puts: readonly Operation[]): Plan {
  const tests = puts.map(({ key }) => ({ key, is: "absent" as const }));
  return { operations: guarded(tests, puts), reply: whetherDone };
}

function getAnd(key: string, operations: readonly Operation[]): Plan {
  return { operations: [{ do: "get", key }, ...operations], reply: firstValue };
}

function getAndRenew(key: string, args: Args): Plan {
  const { flags, time } = readOptions(args.slice(2), ["PERSIST"]);
  if (time === undefined) {
    return getAnd(
      key,
      flags.size === 0 ? [] : guarded([{ key, is: "ending" }], [renewal(key, null)]),
    );
  }
  try {
    const ttlMs = ttlMsOf(time.arg, time.unit, "getex");
    return getAnd(key, guarded([{ key, is: "present" }], [renewal(key, ttlMs)]));
  } catch (error) {
    // Redis validates the expiry only if the key exists.
    const reply: Plan["reply"] = ([found], client) => {
      if (counted(found, client).value === undefined) return nil(client.protocol);
      throw error;
    };
    return { ...getAnd(key, []), reply };
  }
}

function append(key: string, args: Args, client: Client): Plan {
  const bytesMax = client.server.maxValueBytes;
  return {
    operations: [{ do: "append", key, ...toValue(args[2], bytesMax), bytesMax }],
    reply([found = {}]) {
      if (found.failed) throw valueTooLarge(bytesMax);
      return integer(Number(found.value));
    },
  };
}

function lengthOf({ value, raw }: Found): Reply {
  return integer(value === undefined ? 0 : Buffer.byteLength(toBytes(value, raw)));
}

/** Parses the options of SET and GETEX: the `known` flags and an expiry. */
function readOptions(args: Args, known: readonly string[]) {
  const flags = new Set<string>();
  let time: { readonly unit: TimeUnit; readonly arg: string | undefined } | undefined;
  for (let at = 0; at < args.length; at++) {
    const option = args[at]?.toUpperCase() ?? "";
    const unit = TIME_UNITS.find((each) => each === option);
    if (unit !== undefined && at + 1 < args.length) time = { unit, arg: args[++at] };
    else if (!known.includes(option)) throw syntaxError();
    flags.add(option);
  }
  for (const exclusive of [
    ["NX", "XX"],
    [...TIME_UNITS, "KEEPTTL", "PERSIST"],
  ]) {
    if (exclusive.filter((option) => flags.has(option)).length > 1) throw syntaxError();
  }
  return { flags, time };
}

function ttlMsOf(arg: string | undefined, unit: TimeUnit, command: string): number {
  const amount = toInteger(arg);
  if (amount <= 0) throw invalidExpiry(command);
  return toTtlMs(amount, unit, command);
}
