/** Commands on sets. */
import type { EventType } from "#core/engine/key-events.ts";
import { difference, intersection, MemberSet, union } from "#core/engine/types/sets.ts";
import type { View } from "#core/engine/view.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulks, fail, integer, type Reply } from "../../resp/reply.ts";
import type { Command, Commands, Session } from "../../session/client.ts";
import { toCount, toInteger, toKey, toValue } from "../toolkit/arguments.ts";
import { changes, notify, OWN_EVENTS, stores } from "../toolkit/events.ts";
import { ALL_KEYS, movableKeys, reads, TWO_KEYS, writes } from "../toolkit/shapes.ts";
import {
  allOf,
  bulkOrNil,
  deleting,
  lengthOf,
  listOf,
  nameOf,
  randomMembers,
  reading,
  scanning,
} from "./collection-parts.ts";

type Combine = (sets: readonly MemberSet[]) => string[];

const COUNTED_KEYS = movableKeys((args) => commonOptions(args).keys);

export const SETS: Commands = {
  scard: reading(open, 2, (set) => integer(set.size)),
  sismember: reading(open, 3, (set, [, , name = ""]) => integer(set.has(name))),
  smismember: reading(open, -3, (set, args) =>
    array(args.slice(2).map((name) => integer(set.has(name)))),
  ),
  smembers: reading(open, 2, (set, _, session) => setOf(allOf(set).map(nameOf), session)),
  srandmember: reads(-2, random),
  sscan: scanning(open, ({ name }) => [name]),
  sunion: combining(union),
  sinter: combining(intersection),
  sdiff: combining(difference),
  sintercard: reads(-3, countCommon, COUNTED_KEYS),
  sadd: writes(-3, changes("s sadd"), (args, session, view) => {
    const set = open(args[1], session, view);
    const names = args.slice(2).map((name) => toValue(name, session.server.maxValueBytes));
    return integer(names.filter((name) => set.add(name)).length);
  }),
  srem: deleting(open, "s srem"),
  spop: writes(-2, changes("s spop"), pop),
  smove: writes(4, OWN_EVENTS, move, TWO_KEYS),
  sunionstore: storing(union, "s sunionstore"),
  sinterstore: storing(intersection, "s sinterstore"),
  sdiffstore: storing(difference, "s sdiffstore"),
};

function open(key: string | undefined, session: Session, view: View): MemberSet {
  return new MemberSet(view, toKey(key, session));
}

function setOf(names: readonly string[], { protocol }: Session): Reply {
  return bulks(`${protocol === 3 ? "~" : "*"}${names.length}\r\n`, names);
}

function combining(combine: Combine): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const sets = args.slice(1).map((key) => open(key, session, view));
    const names = view.work.passing(args, () => combine(sets), lengthOf);
    return setOf(names, session);
  }
  return reads(-2, evaluate, ALL_KEYS);
}

function storing(combine: Combine, event: EventType): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const sets = args.slice(2).map((key) => open(key, session, view));
    const names = view.work.passing(args, () => combine(sets), lengthOf);
    const key = toKey(args[1], session);
    if (view.has(key)) view.delete(key);
    new MemberSet(view, key).replace(names.map((name) => ({ name, value: "" })));
    return integer(names.length);
  }
  return writes(-3, stores(event), evaluate, ALL_KEYS);
}

function random(args: Args, session: Session, view: View): Reply {
  if (args.length > 3) throw syntaxError();
  const count = args.length === 3 ? toInteger(args[2]) : -1;
  const names = randomMembers(open(args[1], session, view), count).map(nameOf);
  return args.length === 3 ? listOf(names) : bulkOrNil(names[0], session);
}

function pop(args: Args, session: Session, view: View): Reply {
  if (args.length > 3) throw syntaxError();
  const count = args.length === 3 ? toCount(args[2]) : 1;
  const set = open(args[1], session, view);
  const members = randomMembers(set, count);
  const names = members.map(nameOf);
  if (names.length === set.length) set.replace([]);
  else for (const member of members) set.delete(member.name, member);
  return args.length === 3 ? setOf(names, session) : bulkOrNil(names[0], session);
}

function move([, from, to, name = ""]: Args, session: Session, view: View): Reply {
  const source = open(from, session, view);
  if (!source.exists) return integer(0);
  const target = open(to, session, view);
  if (from === to || !source.has(name)) return integer(source.has(name));
  source.delete(name);
  target.add(name);
  notify(view, "s srem", source.key);
  notify(view, "s sadd", target.key);
  return integer(1);
}

function countCommon(args: Args, session: Session, view: View): Reply {
  const { keys, limit } = commonOptions(args);
  const sets = keys.map((key) => open(key, session, view));
  return integer(view.work.passing(args, () => intersection(sets, limit)).length);
}

function commonOptions(args: Args): { keys: Args; limit: number } {
  const count = toCount(args[1], "ERR numkeys should be greater than 0", 1);
  if (count > args.length - 2) {
    fail("Number of keys can't be greater than number of args");
  }
  let limit = 0;
  for (let at = 2 + count; at < args.length; at += 2) {
    if (args[at]?.toUpperCase() !== "LIMIT" || at + 1 === args.length) throw syntaxError();
    limit = toCount(args[at + 1], "ERR LIMIT can't be negative");
  }
  return { keys: args.slice(2, 2 + count), limit: limit || Number.POSITIVE_INFINITY };
}
