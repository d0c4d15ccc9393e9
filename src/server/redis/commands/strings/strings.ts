/** Commands that read and write whole values. */

import type { StringOrBytes } from "#base/encoding/received-bytes.ts";
import type { ExpiryTime, Operation, Put } from "#core/contracts/requests/operations.ts";
import { checkValueBytes } from "#core/contracts/requests/transaction.ts";
import { StringValue } from "#core/engine/types/strings.ts";
import type { View } from "#core/engine/view.ts";
import { isCollection } from "#core/entries/formats/value.ts";
import { syntaxError, WRONG_TYPE, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, fail, integer, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Command, Plan, Session } from "../../session/client.ts";
import type { CommandFacts, KeyFlags } from "../../session/command-facts.ts";
import type { Found } from "../../session/keyspace.ts";
import {
  invalidExpiry,
  TIME_UNITS,
  type TimeUnit,
  toExpiry,
  toInteger,
  toKey,
  toValue,
} from "../toolkit/arguments.ts";
import { edits } from "../toolkit/events.ts";
import {
  counted,
  guarded,
  inGroup,
  LOCAL_READ,
  planRead,
  planWrite,
  renewal,
  stringIn,
  typeNameOf,
  valueOrNil,
  whetherDone,
  writes,
} from "../toolkit/shapes.ts";
import { releasing, valueAt } from "../toolkit/stored-values.ts";
import { comparison } from "./conditions.ts";
import { getStored } from "./get-stored.ts";

type Storing = Command & Pick<CommandFacts, "stores">;

const done = () => OK;
const remove = forEachKey("delete", (all) => integer(all.filter(({ existed }) => existed).length));
const countFound: Plan["reply"] = (all, session) =>
  integer(all.filter((one) => counted(one, session).value !== undefined).length);
const getRange: Command = { kind: "plan", arity: 4, ...LOCAL_READ, plan: range };

export const STRINGS = inGroup("string", {
  get: {
    summary: "Returns a key's value.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    ...planRead(valueOrNil),
    fastPath: getStored,
  },
  mget: {
    summary: "Returns the value of each key, or nil for one that is absent.",
    syntax: "key [key ...]",
    since: "1.0.0",
    fast: true,
    ...forEachKey(
      "get",
      (all, session) => array(all.map((one) => readValue(one, session))),
      readValue,
    ),
  },
  exists: {
    summary: "Counts how many of the keys are present.",
    syntax: "key [key ...]",
    since: "1.0.0",
    group: "generic",
    fast: true,
    keyFlags: ["RO"],
    ...forEachKey("type", countFound),
  },
  touch: {
    summary: "Counts keys like EXISTS, which also counts as their use.",
    syntax: "key [key ...]",
    since: "3.2.1",
    group: "generic",
    fast: true,
    keyFlags: ["RO"],
    // TOUCH reads the length, because that counts as a use of the key, and reading its type does
    // not.
    ...forEachKey("length", countFound),
  },
  type: {
    summary: "Names the kind of value that a key holds.",
    syntax: "key",
    since: "1.0.0",
    group: "generic",
    fast: true,
    keyFlags: ["RO"],
    ...planRead((found) => `+${typeNameOf(found)}\r\n`, "type"),
  },
  strlen: {
    summary: "Returns how many bytes a value has.",
    syntax: "key",
    since: "2.2.0",
    fast: true,
    keyFlags: ["RO"],
    ...planRead((found) => integer(Number(stringIn(found))), "length"),
  },
  getrange: {
    summary: "Returns the bytes between two offsets, inclusive.",
    syntax: "key start end",
    since: "2.4.0",
    ...getRange,
  },
  substr: {
    summary: "An older name for GETRANGE.",
    syntax: "key start end",
    since: "1.0.0",
    ...getRange,
  },
  set: {
    summary: "Stores a value, optionally with a condition or a TTL.",
    syntax:
      "key value [NX | XX | IFEQ old-value | IFNE old-value] [GET] " +
      "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds " +
      "| KEEPTTL]",
    since: "1.0.0",
    keyFlags: keyFlagsOfSet,
    ...storing(-3, 2, set),
  },
  setnx: {
    summary: "Stores a value unless the key exists.",
    syntax: "key value",
    since: "1.0.0",
    fast: true,
    keyFlags: ["OW insert"],
    ...storing(3, 2, (key, value) => ifAbsent([put(key, value)])),
  },
  setex: {
    summary: "Stores a value with a TTL in seconds.",
    syntax: "key seconds value",
    since: "2.0.0",
    keyFlags: ["OW update"],
    ...setFor("setex", "EX"),
  },
  psetex: {
    summary: "Stores a value with a TTL in milliseconds.",
    syntax: "key milliseconds value",
    since: "2.6.0",
    keyFlags: ["OW update"],
    ...setFor("psetex", "PX"),
  },
  mset: {
    summary: "Stores several values atomically.",
    syntax: "key value [key value ...]",
    since: "1.0.1",
    keyFlags: ["OW update"],
    ...setMany("mset", (operations) => ({ operations, reply: done })),
  },
  msetnx: {
    summary: "Stores several values unless any of the keys exists.",
    syntax: "key value [key value ...]",
    since: "1.0.1",
    keyFlags: ["OW insert"],
    ...setMany("msetnx", ifAbsent),
  },
  getset: {
    summary: "Stores a value and returns the one it replaces.",
    syntax: "key value",
    since: "1.0.0",
    fast: true,
    ...storing(3, 2, (key, value) => getAnd(key, [put(key, value)])),
  },
  getdel: {
    summary: "Removes a key and returns the value it had.",
    syntax: "key",
    since: "6.2.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...planWrite(2, (key) => getAnd(key, [{ do: "delete", key }])),
  },
  getex: {
    summary: "Returns a value and changes its TTL.",
    syntax:
      "key [EX seconds | PX milliseconds | EXAT unix-time-seconds " +
      "| PXAT unix-time-milliseconds | PERSIST]",
    since: "6.2.0",
    fast: true,
    removes: true,
    ...planWrite(-2, getAndRenew),
  },
  append: {
    summary: "Adds bytes to the end of a value.",
    syntax: "key value",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...planWrite(3, append),
  },
  setrange: {
    summary: "Replaces bytes of a value, from an offset on.",
    syntax: "key offset value",
    since: "2.2.0",
    keyFlags: ["RW update"],
    ...writes(4, edits("$ setrange"), setRange),
  },
  del: {
    summary: "Removes keys and counts those that existed.",
    syntax: "key [key ...]",
    since: "1.0.0",
    group: "generic",
    keyFlags: ["RM delete"],
    removes: true,
    ...remove,
  },
  unlink: {
    summary: "The same as DEL.",
    syntax: "key [key ...]",
    since: "4.0.0",
    group: "generic",
    fast: true,
    keyFlags: ["RM delete"],
    removes: true,
    ...remove,
  },
});

function readValue(found: Found, session: Session): Reply {
  return valueOrNil(isCollection(counted(found, session).type) ? {} : found, session);
}

function range(args: Args, session: Session): Plan {
  const [start, end] = [toInteger(args[2]), toInteger(args[3])];
  return {
    operations: [{ do: "inspect", key: toKey(args[1], session), fact: "range", start, end }],
    reply: ([found]) => echoed(stringIn(counted(found, session))),
  };
}

/** Builds a command that stores the value at this position under its one key. */
function storing(
  arity: number,
  position: number,
  planOf: (key: string, value: StringOrBytes, args: Args) => Plan,
): Storing {
  const plan = (args: Args, session: Session) =>
    releasing(planOf(toKey(args[1], session), valueAt(args, position, session), args), args);
  return {
    kind: "plan",
    arity,
    needs: "write",
    keys: [1, 1, 1],
    stores: [position, position, 1],
    plan,
  };
}

function put(key: string, value: StringOrBytes, ttlMs?: ExpiryTime): Put {
  return { do: "put", key, value, type: "string", ttlMs, keepsTtl: false };
}

function set(key: string, value: StringOrBytes, args: Args): Plan {
  if (args.length === 3) return { operations: [put(key, value)], reply: done };
  const { only, compares, compared = "", gets, expiry, time } = readOptions(args, "set");
  const hasTime = expiry !== undefined && expiry !== "KEEPTTL" && expiry !== "PERSIST";
  const ttlMs = hasTime ? expiryOf(time, expiry, "set") : undefined;
  const write = put(key, value, ttlMs);
  const steps: Operation[] = [expiry === "KEEPTTL" ? { ...write, keepsTtl: true } : write];
  if (compares) steps.unshift(comparison(key, compares, compared, 1));
  const operations = only === undefined ? steps : guarded([{ key, is: only }], steps);
  return gets ? getAnd(key, operations) : { operations, reply: okOrNil };
}

function keyFlagsOfSet(args: Args): KeyFlags {
  return [args.slice(3).some((arg) => /^get$/i.test(arg)) ? "RW access update" : "OW update"];
}

function okOrNil(results: readonly Found[], { protocol }: Session): Reply {
  const failed = results[0]?.failed ?? results[1]?.failed;
  if (failed === "wrong type") throw new ReplyError(WRONG_TYPE);
  return failed ? nil(protocol) : OK;
}

function setFor(name: string, unit: TimeUnit): Storing {
  return storing(4, 3, (key, value, [, , time]) => {
    const ttlMs = expiryOf(time, unit, name);
    return { operations: [put(key, value, ttlMs)], reply: done };
  });
}

function setMany(name: string, planOf: (puts: Operation[]) => Plan): Storing {
  function plan(args: Args, session: Session): Plan {
    if (args.length % 2 === 0) throw wrongArity(name);
    const pair = (arg: string, at: number) =>
      at % 2 === 1 ? put(toKey(arg, session), valueAt(args, at + 1, session)) : [];
    return releasing(planOf(args.flatMap(pair)), args);
  }
  return { kind: "plan", arity: -3, needs: "write", keys: [1, -1, 2], stores: [2, -1, 2], plan };
}

function ifAbsent(puts: readonly Operation[]): Plan {
  const tests = puts.map(({ key }) => ({ key, is: "absent" as const }));
  return { operations: guarded(tests, puts), reply: whetherDone };
}

function getAnd(key: string, operations: readonly Operation[]): Plan {
  return {
    operations: [{ do: "get", key, guards: operations.length }, ...operations],
    reply: ([found], session) => valueOrNil(counted(found, session), session),
  };
}

function getAndRenew(key: string, args: Args, session: Session): Plan {
  const { expiry, time } = readOptions(args, "getex");
  if (expiry === undefined) return getAnd(key, []);
  if (expiry === "PERSIST" || expiry === "KEEPTTL") {
    return getAnd(key, guarded([{ key, is: "ending" }], [renewal(key, null)]));
  }
  try {
    const ttlMs = expiryOf(time, expiry, "getex");
    return getAnd(key, guarded([{ key, is: "present" }], [renewal(key, ttlMs)]));
  } catch (error) {
    // Redis validates the expiry only if the key exists.
    const reply: Plan["reply"] = ([found]) => {
      if (counted(found, session).value === undefined) return nil(session.protocol);
      stringIn(found ?? {});
      throw error;
    };
    return { ...getAnd(key, []), reply };
  }
}

function append(key: string, args: Args, session: Session): Plan {
  const bytesMax = session.server.maxValueBytes;
  const value = toValue(args[2], bytesMax);
  return {
    operations: [{ do: "append", key, value, type: "string", bytesMax }],
    reply([found = {}]) {
      if (found.failed === "wrong type") throw new ReplyError(WRONG_TYPE);
      return integer(Number(found.value));
    },
  };
}

function setRange([, name, at, patch = ""]: Args, session: Session, view: View): Reply {
  const { maxValueBytes } = session.server;
  const offset = toInteger(at);
  if (offset < 0) fail("offset is out of range");
  const string = new StringValue(view, toKey(name, session));
  if (patch !== "") {
    checkValueBytes(Math.max(string.bytes.length, offset + patch.length), maxValueBytes);
    string.write(offset, patch);
  }
  return integer(string.bytes.length);
}

function expiryOf(arg: string | undefined, unit: TimeUnit, command: string) {
  if (arg === undefined || toInteger(arg) <= 0) throw invalidExpiry(command);
  return toExpiry(arg, unit, command);
}

function forEachKey(
  does: "get" | "delete" | "type" | "length",
  reply: Plan["reply"],
  item?: Plan["item"],
): Command {
  const operationOf = (key: string): Operation =>
    does === "get" || does === "delete" ? { do: does, key } : { do: "inspect", key, fact: does };
  return {
    kind: "plan",
    arity: -2,
    needs: does === "delete" ? "write" : "read",
    keys: [1, -1, 1],
    divisible: true,
    local: does !== "delete",
    plan: (args, session) => ({
      operations: args.slice(1).map((arg) => operationOf(toKey(arg, session))),
      reply,
      item,
    }),
  };
}

interface SetOptions {
  /** NX or XX. */
  only: "absent" | "present" | undefined;
  /** IFEQ or the like, and its argument. */
  compares?: string;
  compared?: string | undefined;
  gets: boolean;
  expiry: TimeUnit | "KEEPTTL" | "PERSIST" | undefined;
  /** The argument after EX, PX, EXAT or PXAT. */
  time: string | undefined;
}

const NAMES = {
  set: byName([...TIME_UNITS, "NX", "XX", "GET", "KEEPTTL", "IFEQ", "IFNE", "IFDEQ", "IFDNE"]),
  getex: byName([...TIME_UNITS, "PERSIST"]),
};

/** Maps each option's name to itself. Lowercase is included, so most lookups need no conversion. */
function byName<const Name extends string>(names: readonly Name[]): ReadonlyMap<string, Name> {
  return new Map(names.flatMap((name) => [name, name.toLowerCase()].map((key) => [key, name])));
}

/** As in Redis, an option may be repeated, but not combined with one that contradicts it. */
function readOptions(args: Args, command: "set" | "getex"): SetOptions {
  const names = command === "set" ? NAMES.set : NAMES.getex;
  const options: SetOptions = { only: undefined, gets: false, expiry: undefined, time: undefined };
  for (let at = command === "set" ? 3 : 2; at < args.length; at++) {
    const arg = args[at] as string;
    const name = names.get(arg) ?? names.get(arg.toUpperCase());
    if (name === undefined) throw syntaxError();
    if (name === "GET") {
      options.gets = true;
    } else if (name === "NX" || name === "XX") {
      options.only = unlessOther(options.only, name === "NX" ? "absent" : "present");
    } else if (name === "IFEQ" || name === "IFNE" || name === "IFDEQ" || name === "IFDNE") {
      options.compares = unlessOther(options.compares, name);
      options.compared = args[++at];
      // Redis refuses a comparison such as IFEQ after NX or XX, but accepts the reverse order.
      if (options.compared === undefined || options.only) throw syntaxError();
    } else {
      options.expiry = unlessOther(options.expiry, name);
      if (name === "KEEPTTL" || name === "PERSIST") continue;
      options.time = args[++at];
      if (options.time === undefined) throw syntaxError();
    }
  }
  return options;
}

function unlessOther<T>(before: T | undefined, now: T): T {
  if (before !== undefined && before !== now) throw syntaxError();
  return now;
}
