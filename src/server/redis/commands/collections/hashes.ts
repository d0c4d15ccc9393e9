/** Commands on hashes. */
import { looksDecimal } from "#base/long-double.ts";
import { decimalSum, sum } from "#core/engine/operations/counters.ts";
import { Hash } from "#core/engine/types/hashes.ts";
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
import type { Commands, Session } from "../../session/client.ts";
import { INFINITE, NO_FLOAT, OVERFLOW } from "../strings/counters.ts";
import { toInteger, toKey, toValue } from "../toolkit/arguments.ts";
import { changes } from "../toolkit/events.ts";
import { reads, writes } from "../toolkit/shapes.ts";
import {
  allOf,
  bulkOrNil,
  deleting,
  listOf,
  nameOf,
  randomMembers,
  reading,
  scanning,
} from "./collection-parts.ts";

export const HASHES: Commands = {
  hget: reading(open, 3, (hash, [, , field = ""], session) => bulkOrNil(hash.get(field), session)),
  hmget: reading(open, -3, (hash, args, session) =>
    array(args.slice(2).map((field) => bulkOrNil(hash.get(field), session))),
  ),
  hexists: reading(open, 3, (hash, [, , field = ""]) =>
    integer(hash.lengthOf(field) !== undefined),
  ),
  hstrlen: reading(open, 3, (hash, [, , field = ""]) => integer(hash.lengthOf(field) ?? 0)),
  hlen: reading(open, 2, (hash) => integer(hash.size)),
  hkeys: reading(open, 2, (hash) => listOf(allOf(hash, false).map(nameOf))),
  hvals: reading(open, 2, (hash) => listOf(allOf(hash).map(({ value }) => value))),
  hgetall: reading(open, 2, getAll),
  hrandfield: reads(-2, randomFields),
  hscan: scanning(open, ({ name, value }) => [name, value]),
  hset: writes(-4, changes("h hset"), (args, session, view) =>
    integer(setAll(args, session, view)),
  ),
  hmset: writes(-4, changes("h hset"), (args, session, view) => {
    setAll(args, session, view);
    return OK;
  }),
  hsetnx: writes(4, changes("h hset"), (args, session, view) => {
    const isAbsent = open(args[1], session, view).lengthOf(args[2] ?? "") === undefined;
    return integer(isAbsent ? setAll(args, session, view) : 0);
  }),
  hdel: deleting(open, "h hdel"),
  hincrby: writes(4, changes("h hincrby"), increment),
  hincrbyfloat: writes(4, changes("h hincrbyfloat"), addDecimal),
};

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
