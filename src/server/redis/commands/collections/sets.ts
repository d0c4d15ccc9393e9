/** Commands on sets. */
import type { EventType } from "#core/engine/key-events.ts";
import { asAdded } from "#core/engine/types/member-order.ts";
import { difference, intersection, MemberSet, union } from "#core/engine/types/sets.ts";
import type { View } from "#core/engine/view.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulks, fail, integer, type Reply } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { toCount, toInteger, toKey, toValue } from "../toolkit/arguments.ts";
import { changes, notify, OWN_EVENTS, stores } from "../toolkit/events.ts";
import { ALL_KEYS, inGroup, movableKeys, reads, TWO_KEYS, writes } from "../toolkit/shapes.ts";
import {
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

export const SETS = inGroup("set", {
  scard: {
    summary: "Counts the members.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 2, (set) => integer(set.size)),
  },
  sismember: {
    summary: "Tells whether a member is present.",
    syntax: "key member",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 3, (set, [, , name = ""]) => integer(set.has(name))),
  },
  smismember: {
    summary: "Tells for each member whether it is present.",
    syntax: "key member [member ...]",
    since: "6.2.0",
    fast: true,
    ...reading(open, -3, (set, args) => array(args.slice(2).map((name) => integer(set.has(name))))),
  },
  smembers: {
    summary: "Lists the members.",
    syntax: "key",
    since: "1.0.0",
    ...reading(open, 2, (set, _, session) => setOf(set.names(), session)),
  },
  srandmember: {
    summary: "Picks members at random.",
    syntax: "key [count]",
    since: "1.0.0",
    ...reads(-2, random),
  },
  sscan: {
    summary: "Returns a page of members.",
    syntax: "key cursor [MATCH pattern] [COUNT count]",
    since: "2.8.0",
    ...scanning(open, ({ name }) => [name]),
  },
  sunion: {
    summary: "Lists the members that are in any of the sets.",
    syntax: "key [key ...]",
    since: "1.0.0",
    ...combining(union),
  },
  sinter: {
    summary: "Lists the members that are in all of the sets.",
    syntax: "key [key ...]",
    since: "1.0.0",
    ...combining(intersection),
  },
  sdiff: {
    summary: "Lists the members that are only in the first set.",
    syntax: "key [key ...]",
    since: "1.0.0",
    ...combining(difference),
  },
  sintercard: {
    summary: "Counts the members that are in all sets.",
    syntax: "numkeys key [key ...] [LIMIT limit]",
    since: "7.0.0",
    ...reads(-3, countCommon, COUNTED_KEYS),
  },
  sadd: {
    summary: "Adds members and counts the new ones.",
    syntax: "key member [member ...]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...writes(-3, changes("s sadd"), (args, session, view) => {
      const set = open(args[1], session, view);
      const names = args.slice(2).map((name) => toValue(name, session.server.maxValueBytes));
      return integer(names.filter((name) => set.add(name)).length);
    }),
  },
  srem: {
    summary: "Removes members and counts those that existed.",
    syntax: "key member [member ...]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW delete"],
    removes: true,
    ...deleting(open, "s srem"),
  },
  spop: {
    summary: "Removes members at random and returns them.",
    syntax: "key [count]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...writes(-2, changes("s spop"), pop),
  },
  smove: {
    summary: "Transfers a member to another set.",
    syntax: "source destination member",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW access delete", "RW insert"],
    removes: true,
    ...writes(4, OWN_EVENTS, move, TWO_KEYS),
  },
  sunionstore: {
    summary: "Saves the result of SUNION.",
    syntax: "destination key [key ...]",
    since: "1.0.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(union, "s sunionstore"),
  },
  sinterstore: {
    summary: "Saves the result of SINTER.",
    syntax: "destination key [key ...]",
    since: "1.0.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(intersection, "s sinterstore"),
  },
  sdiffstore: {
    summary: "Saves the result of SDIFF.",
    syntax: "destination key [key ...]",
    since: "1.0.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(difference, "s sdiffstore"),
  },
});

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
  const takesAll = members.length === set.length;
  // If SPOP takes all members, Redis replies in the order that SUNION would have.
  const names = takesAll ? asAdded(members.map(nameOf)) : members.map(nameOf);
  if (takesAll) set.replace([]);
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
