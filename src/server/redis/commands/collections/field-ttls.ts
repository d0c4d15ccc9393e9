/** Commands that read or change the TTLs of a hash's fields, and HGETDEL. */
import { Hash } from "#core/engine/types/hashes.ts";
import type { View } from "#core/engine/view.ts";
import { wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, fail, integer, type Reply } from "../../resp/reply.ts";
import type { Command, Session, ViewCommand } from "../../session/client.ts";
import {
  invalidExpiry,
  TIME_UNITS,
  toCount,
  toInteger,
  toKey,
  toValue,
} from "../toolkit/arguments.ts";
import { changes, notify, OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import { bulkOrNil, lookedUp } from "./collection-parts.ts";

const NO_FIELD = -2;
const NO_TTL = -1;
/** The latest Unix time that Redis accepts for a field. It is below the limit for keys. */
const TIME_MS_MAX = 2 ** 46 - 1;
const CONDITIONS = ["NX", "XX", "GT", "LT"];
const BAD_COUNT = "ERR Number of fields must be a positive integer";

export const FIELD_TTLS = inGroup("hash", {
  httl: {
    summary: "Returns the seconds that each field has left.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    ...timeOf(1_000, "left"),
  },
  hpttl: {
    summary: "Like HTTL, in milliseconds.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    ...timeOf(1, "left"),
  },
  hexpiretime: {
    summary: "Returns when each field expires.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    ...timeOf(1_000, "unix"),
  },
  hpexpiretime: {
    summary: "Like HEXPIRETIME, in milliseconds.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    ...timeOf(1, "unix"),
  },
  hexpire: {
    summary: "Sets their TTLs.",
    syntax: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-6, OWN_EVENTS, expiring("EX")),
  },
  hpexpire: {
    summary: "Like HEXPIRE, in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-6, OWN_EVENTS, expiring("PX")),
  },
  hexpireat: {
    summary: "Sets when fields expire.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-6, OWN_EVENTS, expiring("EXAT")),
  },
  hpexpireat: {
    summary: "Like HEXPIREAT, in milliseconds.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-6, OWN_EVENTS, expiring("PXAT")),
  },
  hpersist: {
    summary: "Removes the TTLs of fields.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "7.4.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-5, changes("h hpersist"), persist),
  },
  hgetex: {
    summary: "Reads and renews fields.",
    syntax:
      "key [EX seconds | PX milliseconds | EXAT unix-time-seconds " +
      "| PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
    since: "8.0.0",
    fast: true,
    removes: true,
    ...writes(-5, OWN_EVENTS, getAndExpire),
  },
  hsetex: {
    summary: "Stores fields.",
    syntax:
      "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds " +
      "| PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
    since: "8.0.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-6, OWN_EVENTS, setAndExpire),
  },
  hgetdel: {
    summary: "Removes fields and returns their values.",
    syntax: "key FIELDS numfields field [field ...]",
    since: "8.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...writes(-5, changes("h hdel"), getAndDelete),
  },
});

function open(args: Args, session: Session, view: View): Hash {
  return new Hash(view, toKey(args[1], session));
}

/**
 * Builds HTTL and its relatives. Like TTL, they run at the leader, because a follower's clock lags.
 * Redis rounds the times of fields up.
 */
function timeOf(unitMs: number, form: "left" | "unix"): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const hash = lookedUp(open(args, session, view), session);
    const shiftMs = form === "unix" ? view.clockOriginMs : -Math.ceil(view.clockMs);
    return eachTtl(hash, args, (_, expiresAtMs) => Math.ceil((expiresAtMs + shiftMs) / unitMs));
  }
  return reads(-5, evaluate, { local: false });
}

function persist(args: Args, session: Session, view: View): Reply {
  const hash = open(args, session, view);
  return eachTtl(hash, args, (name) => Number(hash.expire(name, undefined)));
}

function eachTtl(hash: Hash, args: Args, reply: (name: string, expiresAtMs: number) => number) {
  const results = fieldsOf(args.slice(2)).map((name) => {
    const field = hash.header(name);
    if (field?.expiresAtMs === undefined) return field ? NO_TTL : NO_FIELD;
    return reply(name, field.expiresAtMs);
  });
  return array(results.map(integer));
}

function expiring(unit: string): ViewCommand["evaluate"] {
  return (args, session, view) => {
    const hash = open(args, session, view);
    const newMs = toExpiry(args, 2, unit, view);
    const { fields, condition } = conditionalFieldsOf(args);
    const results = fields.map((name) => {
      const field = hash.header(name);
      if (field === undefined) {
        deleteIfPassed(hash, name, newMs, view);
        return NO_FIELD;
      }
      const oldMs = field.expiresAtMs ?? Infinity;
      const holds = [oldMs === Infinity, oldMs < Infinity, newMs > oldMs, newMs < oldMs];
      if (condition !== undefined && !holds[CONDITIONS.indexOf(condition)]) return 0;
      return hash.expire(name, newMs) ? 1 : 2;
    });
    notify(view, eventOf(newMs, view), hash.key);
    return array(results.map(integer));
  };
}

/**
 * Applies a time in the past to a field that appears not to exist. The field may have expired and
 * still be stored, and a clock that steps back would then revive it.
 */
function deleteIfPassed(hash: Hash, name: string, expiresAtMs: number | undefined, view: View) {
  if (expiresAtMs !== undefined && expiresAtMs <= view.clockMs) hash.delete(name);
}

function eventOf(expiresAtMs: number | undefined, { clockMs }: View) {
  return expiresAtMs === undefined ? "h hpersist" : expiresAtMs > clockMs ? "h hexpire" : "h hdel";
}

function getAndExpire(args: Args, session: Session, view: View): Reply {
  const hash = open(args, session, view);
  const { fields, expiry, expiresAtMs } = optionsOf(args, [...TIME_UNITS, "PERSIST"], view);
  const values = fields.map((name) => {
    const value = hash.get(name);
    const oldMs = expiry === "PERSIST" ? hash.header(name)?.expiresAtMs : undefined;
    if (value === undefined) deleteIfPassed(hash, name, expiresAtMs, view);
    else if ((expiresAtMs ?? oldMs) !== undefined) hash.expire(name, expiresAtMs);
    return bulkOrNil(value, session);
  });
  notify(view, eventOf(expiresAtMs, view), hash.key);
  return array(values);
}

function getAndDelete(args: Args, session: Session, view: View): Reply {
  const hash = open(args, session, view);
  const values = fieldsOf(args.slice(2)).map((name) => {
    const value = hash.get(name);
    hash.delete(name);
    return bulkOrNil(value, session);
  });
  return array(values);
}

function setAndExpire(args: Args, session: Session, view: View): Reply {
  const known = ["FNX", "FXX", ...TIME_UNITS, "KEEPTTL"];
  const { fields, condition, expiry, expiresAtMs } = optionsOf(args, known, view);
  const hash = open(args, session, view);
  for (const each of fields) toValue(each, session.server.maxValueBytes);
  const names = fields.filter((_, at) => at % 2 === 0);
  const fails = (name: string) => (hash.header(name) === undefined) === (condition === "FXX");
  if (condition !== undefined && names.some(fails)) return integer(0);
  const event = eventOf(expiresAtMs, view);
  for (const [at, name] of names.entries()) {
    const value = fields[2 * at + 1] as string;
    if (expiry === "KEEPTTL") hash.update(name, value);
    else hash.set(name, value, event === "h hexpire" ? expiresAtMs : undefined);
    if (event === "h hdel") hash.delete(name);
  }
  view.events?.stored("h hset", hash.key);
  if (expiresAtMs !== undefined) view.events?.add(event, hash.key);
  if (!hash.exists) view.events?.add("g del", hash.key);
  return integer(1);
}

/** Converts the argument at this position to a time by the group clock. */
function toExpiry(args: Args, at: number, unit: string, view: View): number {
  const ms = toInteger(args[at] ?? fail("missing expire time")) * (unit[0] === "E" ? 1_000 : 1);
  if (ms < 0) fail("invalid expire time, must be >= 0");
  const isAbsolute = unit.endsWith("AT");
  const unixMs = isAbsolute ? ms : ms + view.timeOfDayMs;
  if (unixMs > TIME_MS_MAX) throw invalidExpiry(`${args[0]}`.toLowerCase());
  return isAbsolute ? ms - view.clockOriginMs : (view.expiryOf(ms) as number);
}

/** Parses `FIELDS numfields field …`, which must end the command, and returns the fields. */
function fieldsOf([word = "", count, ...fields]: Args, badCount = BAD_COUNT): Args {
  const hasKeyword = word.toUpperCase() === "FIELDS";
  if (!hasKeyword) fail("Mandatory argument FIELDS is missing or not at the right position");
  const length = toCount(count, badCount, 1);
  if (length === fields.length) return fields;
  return fail("The `numfields` parameter must match the number of arguments");
}

/**
 * Parses the fields and condition of HEXPIRE and its relatives. As in Redis 8, the condition may
 * also follow the fields.
 */
function conditionalFieldsOf([, , , ...words]: Args) {
  const at = words.length === Number(words[1]) + 3 ? words.length - 1 : 0;
  const condition = CONDITIONS.find((one) => one === words[at]?.toUpperCase());
  const rest = condition === undefined ? words : words.toSpliced(at, 1);
  const fields = fieldsOf(rest, "ERR Parameter `numFields` should be greater than 0");
  return { fields, condition };
}

/** Reads FIELDS and the `known` options of HGETEX or HSETEX, which may come in any order. */
function optionsOf(args: Args, known: readonly string[], view: View) {
  const found: { fields?: Args; condition?: string; expiry?: string; expiresAtMs?: number } = {};
  const repeated = (options: string) => fail(`Only one of ${options} arguments can be specified`);
  for (let at = 2; at < args.length; at++) {
    const word = args[at]?.toUpperCase() ?? "";
    if (word === "FIELDS") {
      if (found.fields !== undefined) fail("FIELDS keyword specified multiple times");
      found.fields = countedAt(args, ++at, known);
      at += found.fields.length;
    } else if (!known.includes(word)) fail(`unknown argument: ${args[at]}`);
    else if (word.startsWith("F")) {
      if (found.condition !== undefined) repeated("FXX or FNX");
      found.condition = word;
    } else {
      if (found.expiry !== undefined) repeated(`EX, PX, EXAT, PXAT or ${known.at(-1)}`);
      found.expiry = word;
      if (word !== known.at(-1)) found.expiresAtMs = toExpiry(args, ++at, word, view);
    }
  }
  return { ...found, fields: found.fields ?? fail("missing FIELDS argument") };
}

/** The arguments after the `numfields` at this position. In HSETEX, each field has a value. */
function countedAt(args: Args, at: number, known: readonly string[]): Args {
  const error = "invalid number of fields";
  if (at === args.length) throw wrongArity(`${args[0]}`.toLowerCase());
  const count = toCount(args[at], `ERR ${error}`, 1);
  const end = at + 1 + (known.includes("KEEPTTL") ? 2 : 1) * count;
  if (end > args.length) fail(count < 2 ** 31 ? "wrong number of arguments" : error);
  return args.slice(at + 1, end);
}
