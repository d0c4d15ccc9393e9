/** Commands on hashes. */
import { looksDecimal } from "#base/numbers/long-double.ts";
import { decimalSum, sum } from "#core/engine/operations/counters.ts";
import { Hash } from "#core/engine/types/hashes.ts";
import { allOf } from "#core/engine/types/member-order.ts";
import type { View } from "#core/engine/view.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { syntaxError, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulks,
  echoed,
  fail,
  integer,
  OK,
  type Reply,
  ReplyError,
} from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { INFINITE, NO_FLOAT, OVERFLOW } from "../strings/counters.ts";
import { toInteger, toKey, toValue } from "../toolkit/arguments.ts";
import { changes } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import {
  bulkOrNil,
  deleting,
  listOf,
  nameOf,
  randomMembers,
  reading,
  scanning,
} from "./collection-parts.ts";

export const HASHES = inGroup("hash", {
  hget: {
    summary: "Returns a field's value.",
    syntax: "key field",
    since: "2.0.0",
    fast: true,
    ...reading(open, 3, (hash, [, , field = ""], session) => bulkOrNil(hash.get(field), session)),
  },
  hmget: {
    summary: "Returns the value of each field, or nil for one that is absent.",
    syntax: "key field [field ...]",
    since: "2.0.0",
    fast: true,
    ...reading(open, -3, (hash, args, session) =>
      array(args.slice(2).map((field) => bulkOrNil(hash.get(field), session))),
    ),
  },
  hexists: {
    summary: "Tells whether a field is present.",
    syntax: "key field",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 3, (hash, [, , field = ""]) => integer(hash.lengthOf(field) !== undefined)),
  },
  hstrlen: {
    summary: "Returns how many bytes a field's value has.",
    syntax: "key field",
    since: "3.2.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 3, (hash, [, , field = ""]) => integer(hash.lengthOf(field) ?? 0)),
  },
  hlen: {
    summary: "Counts the fields.",
    syntax: "key",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 2, (hash) => integer(hash.size)),
  },
  hkeys: {
    summary: "Lists the fields.",
    syntax: "key",
    since: "2.0.0",
    ...reading(open, 2, (hash) => listOf(allOf(hash, false).map(nameOf))),
  },
  hvals: {
    summary: "Lists the values of all fields.",
    syntax: "key",
    since: "2.0.0",
    ...reading(open, 2, (hash) => listOf(allOf(hash).map(({ value }) => value))),
  },
  hgetall: {
    summary: "Lists all fields with their values.",
    syntax: "key",
    since: "2.0.0",
    ...reading(open, 2, getAll),
  },
  hrandfield: {
    summary: "Picks fields at random.",
    syntax: "key [count [WITHVALUES]]",
    since: "6.2.0",
    ...reads(-2, randomFields),
  },
  hscan: {
    summary: "Returns a page of fields.",
    syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
    since: "2.8.0",
    ...scanning(open, ({ name, value }) => [name, value]),
  },
  hset: {
    summary: "Stores fields and counts the new ones.",
    syntax: "key field value [field value ...]",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-4, changes("h hset"), (args, session, view) => integer(setAll(args, session, view))),
  },
  hmset: {
    summary: "Like HSET, but replies OK.",
    syntax: "key field value [field value ...]",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-4, changes("h hset"), (args, session, view) => {
      setAll(args, session, view);
      return OK;
    }),
  },
  hsetnx: {
    summary: "Stores a field unless it exists.",
    syntax: "key field value",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...writes(4, changes("h hset"), (args, session, view) => {
      const isAbsent = open(args[1], session, view).lengthOf(args[2] ?? "") === undefined;
      return integer(isAbsent ? setAll(args, session, view) : 0);
    }),
  },
  hdel: {
    summary: "Removes fields and counts those that existed.",
    syntax: "key field [field ...]",
    since: "2.0.0",
    fast: true,
    keyFlags: ["RW delete"],
    removes: true,
    ...deleting(open, "h hdel"),
  },
  hincrby: {
    summary: "Adds an integer to a field.",
    syntax: "key field increment",
    since: "2.0.0",
    fast: true,
    ...writes(4, changes("h hincrby"), increment),
  },
  hincrbyfloat: {
    summary: "Adds a decimal number to a field.",
    syntax: "key field increment",
    since: "2.6.0",
    fast: true,
    ...writes(4, changes("h hincrbyfloat"), addDecimal),
  },
});

function open(key: string | undefined, session: Session, view: View): Hash {
  return new Hash(view, toKey(key, session));
}

function getAll(hash: Hash, _: Args, { protocol }: Session): Reply {
  const items: string[] = [];
  for (const { name, value } of allOf(hash)) items.push(name, value);
  return protocol === 3 ? bulks(`%${items.length / 2}\r\n`, items) : listOf(items);
}

function randomFields(args: Args, session: Session, view: View): Reply {
  const count = args.length === 2 ? -1 : toInteger(args[2]);
  const withValues = args.length === 4 && args[3]?.toUpperCase() === "WITHVALUES";
  if (args.length > 3 && !withValues) throw syntaxError();
  const members = pick(open(args[1], session, view), count, withValues);
  if (args.length === 2) return bulkOrNil(members[0]?.name, session);
  if (!withValues) return listOf(members.map(nameOf));
  const pairs = members.map(({ name, value }) => [name, value]);
  return session.protocol === 3 ? array(pairs.map(listOf)) : listOf(pairs.flat());
}

function pick(hash: Hash, count: number, values: boolean): CollectionMember[] {
  if (!hash.hasTtls) return randomMembers(hash, count, values);
  const picked = hash.sample(count)?.map((rank) => hash.at(rank, values));
  return picked ?? randomMembers(hash, count, values, hash.liveRanks());
}

/** Returns the number of new fields. */
function setAll(args: Args, session: Session, view: View): number {
  if (args.length % 2 === 1) throw wrongArity((args[0] ?? "").toLowerCase());
  const hash = open(args[1], session, view);
  for (let at = 2; at < args.length; at++) toValue(args[at], session.server.maxValueBytes);
  return hash.setPairs(args, 2);
}

function increment(args: Args, session: Session, view: View): Reply {
  const [, , field, by = ""] = args;
  toInteger(by);
  const name = toValue(field, session.server.maxValueBytes);
  const hash = open(args[1], session, view);
  const value = hash.get(name);
  const total = sum(value === undefined ? undefined : { value, type: "string" }, by, view);
  if (typeof total === "string") {
    throw new ReplyError(total === "overflow" ? OVERFLOW : "ERR hash value is not an integer");
  }
  hash.update(name, String(total));
  return `:${total}\r\n`;
}

function addDecimal(args: Args, session: Session, view: View): Reply {
  const [, , field, by = ""] = args;
  if (/^[+-]?inf(inity)?$/i.test(by)) fail("value is NaN or Infinity");
  if (!looksDecimal(by)) throw new ReplyError(NO_FLOAT);
  const name = toValue(field, session.server.maxValueBytes);
  const hash = open(args[1], session, view);
  const result = decimalSum(hash.get(name) ?? "0", by, view);
  if (typeof result === "string") {
    throw new ReplyError(result === "overflow" ? INFINITE : "ERR hash value is not a float");
  }
  hash.update(name, result.total);
  return echoed(result.total);
}
