/** Commands on lists. */

import { List } from "#core/engine/types/lists.ts";
import type { View } from "#core/engine/view.ts";
import type { CollectionMember, End } from "#core/entries/collections/member-entry.ts";
import { syntaxError, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, fail, integer, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { toCount, toInteger, toKey, toValue } from "../toolkit/arguments.ts";
import { changes, needsWrite, notify, OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, reads, TWO_KEYS, writes } from "../toolkit/shapes.ts";
import { bulkOrNil, listOf, lookedUp, ranksOf, reading } from "./collection-parts.ts";
import { blockingOnKeys, multiPop, type Popped, toTimeoutMs } from "./pops.ts";

const PUSH_EVENTS = { first: "l lpush", last: "l rpush" } as const;
const POPPED: Popped = {
  type: "list",
  ends: { LEFT: "first", RIGHT: "last" },
  events: { first: "l lpop", last: "l rpop" },
  replyOf: valuesOf,
};

export const LISTS = inGroup("list", {
  llen: {
    summary: "Counts the elements.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(open, 2, (list) => integer(list.length)),
  },
  lindex: {
    summary: "Returns the element at an index.",
    syntax: "key index",
    since: "1.0.0",
    ...reading(open, 3, (list, args, session) => {
      const index = list.exists ? indexIn(list, args[2]) : undefined;
      return index === undefined ? nil(session.protocol) : echoed(list.at(index).value);
    }),
  },
  lrange: {
    summary: "Returns the elements between two indexes, inclusive.",
    syntax: "key start stop",
    since: "1.0.0",
    ...reads(4, (args, session, view) => {
      const [first, last] = [toInteger(args[2]), toInteger(args[3])];
      const list = lookedUp(open(args[1], session, view), session);
      return valuesOf(list.slice(...ranksOf(first, last, list.length)));
    }),
  },
  lpos: {
    summary: "Finds an element's indexes.",
    syntax: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
    since: "6.0.6",
    ...reads(-3, position),
  },
  lpush: {
    summary: "Adds elements at the head.",
    syntax: "key element [element ...]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...pushing("first", true),
  },
  rpush: {
    summary: "Adds elements at the tail.",
    syntax: "key element [element ...]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...pushing("last", true),
  },
  lpushx: {
    summary: "Like LPUSH, if the list exists.",
    syntax: "key element [element ...]",
    since: "2.2.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...pushing("first", false),
  },
  rpushx: {
    summary: "Like RPUSH, if the list exists.",
    syntax: "key element [element ...]",
    since: "2.2.0",
    fast: true,
    keyFlags: ["RW insert"],
    ...pushing("last", false),
  },
  lset: {
    summary: "Replaces the element at an index.",
    syntax: "key index element",
    since: "1.0.0",
    keyFlags: ["RW update"],
    ...writes(4, changes("l lset"), (args, session, view) => {
      const list = open(args[1], session, view);
      if (!list.exists) fail("no such key");
      const index = indexIn(list, args[2]);
      if (index === undefined) fail("index out of range");
      list.set(list.at(index, false).name, toValue(args[3], session.server.maxValueBytes));
      return OK;
    }),
  },
  linsert: {
    summary: "Adds an element next to another.",
    syntax: "key <BEFORE | AFTER> pivot element",
    since: "2.2.0",
    keyFlags: ["RW insert"],
    ...writes(5, changes("l linsert"), insert),
  },
  lrem: {
    summary: "Removes the elements that equal this one.",
    syntax: "key count element",
    since: "1.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...writes(4, changes("l lrem"), (args, session, view) => {
      const count = toInteger(args[2]);
      const list = open(args[1], session, view);
      const limit = Math.abs(count) || Number.POSITIVE_INFINITY;
      const ranks = list.ranksOf(args[3] ?? "", count < 0 ? "last" : "first");
      const found = [...ranks.take(Math.min(limit, list.length))];
      list.deleteAt(count < 0 ? found.reverse() : found);
      return integer(found.length);
    }),
  },
  ltrim: {
    summary: "Keeps only the elements between two indexes.",
    syntax: "key start stop",
    since: "1.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...writes(4, changes("l ltrim"), trim),
  },
  lpop: {
    summary: "Takes elements from the head.",
    syntax: "key [count]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...popping("first"),
  },
  rpop: {
    summary: "Takes elements from the tail.",
    syntax: "key [count]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...popping("last"),
  },
  blpop: {
    summary: "Takes the head of the first list that has one, or waits for it.",
    syntax: "key [key ...] timeout",
    since: "2.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...poppingFirst("first"),
  },
  brpop: {
    summary: "Takes the tail of the first list that has one, or waits for it.",
    syntax: "key [key ...] timeout",
    since: "2.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...poppingFirst("last"),
  },
  lmove: {
    summary: "Transfers an element between lists.",
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
    since: "6.2.0",
    keyFlags: ["RW access delete", "RW insert"],
    removes: true,
    ...moving(5, (args) => [toEnd(args[3]), toEnd(args[4])]),
  },
  blmove: {
    summary: "Like LMOVE, but waits.",
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
    since: "6.2.0",
    keyFlags: ["RW access delete", "RW insert"],
    removes: true,
    ...moving(6, (args) => [toEnd(args[3]), toEnd(args[4])], 5),
  },
  rpoplpush: {
    summary: "Transfers one list's tail to another's head.",
    syntax: "source destination",
    since: "1.2.0",
    keyFlags: ["RW access delete", "RW insert"],
    removes: true,
    ...moving(3, () => ["last", "first"]),
  },
  brpoplpush: {
    summary: "Like RPOPLPUSH, but waits.",
    syntax: "source destination timeout",
    since: "2.2.0",
    keyFlags: ["RW access delete", "RW insert"],
    removes: true,
    ...moving(4, () => ["last", "first"], 3),
  },
  lmpop: {
    summary: "Takes elements from the first list that has any.",
    syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    since: "7.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...multiPop(POPPED, false),
  },
  blmpop: {
    summary: "Like LMPOP, but waits.",
    syntax: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    since: "7.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...multiPop(POPPED, true),
  },
});

function open(key: string | undefined, session: Session, view: View): List {
  return new List(view, toKey(key, session));
}

function valuesOf(members: readonly CollectionMember[]): Reply {
  return listOf(members.map(({ value }) => value));
}

/** Parses an index, which counts from the end if negative. Undefined if it is out of range. */
function indexIn({ length }: List, arg: string | undefined): number | undefined {
  const index = toInteger(arg);
  return index >= length || index < -length ? undefined : index < 0 ? index + length : index;
}

function pushing(end: End, creates: boolean): Command {
  return writes(-3, changes(PUSH_EVENTS[end]), (args, session, view) => {
    const list = open(args[1], session, view);
    const elements = args.slice(2);
    for (const element of elements) toValue(element, session.server.maxValueBytes);
    if (creates || list.exists) list.push(end, elements);
    return integer(list.size);
  });
}

function insert(args: Args, session: Session, view: View): Reply {
  const side = args[2]?.toUpperCase();
  if (side !== "BEFORE" && side !== "AFTER") throw syntaxError();
  const list = open(args[1], session, view);
  if (!list.exists) return integer(0);
  const [pivot] = list.ranksOf(args[3] ?? "", "first");
  if (pivot === undefined) return integer(-1);
  list.insert(side === "AFTER" ? pivot + 1 : pivot, toValue(args[4], session.server.maxValueBytes));
  return integer(list.size);
}

function trim(args: Args, session: Session, view: View): Reply {
  const [first, last] = [toInteger(args[2]), toInteger(args[3])];
  const list = open(args[1], session, view);
  list.keepSlice(...ranksOf(first, last, list.length));
  if (list.exists && needsWrite(view, "l ltrim")) list.touch();
  return OK;
}

function position(args: Args, session: Session, view: View): Reply {
  const { rank, count, searched } = positionOptions(args);
  const list = open(args[1], session, view);
  const { length } = list;
  const matches = list
    .ranksOf(args[2] ?? "", rank < 0 ? "last" : "first", searched || length)
    .drop(Math.min(Math.abs(rank) - 1, length))
    .take(count === undefined ? 1 : Math.min(count || length, length));
  const found = Array.from(matches, (index) => {
    view.work.readMember(list.id, index);
    return integer(index);
  });
  return count === undefined ? (found[0] ?? nil(session.protocol)) : array(found);
}

function positionOptions(args: Args) {
  let rank = 1;
  let searched = 0;
  let count: number | undefined;
  for (let at = 3; at < args.length; at += 2) {
    const [option, arg] = [args[at]?.toUpperCase(), args[at + 1]];
    if (arg === undefined) throw syntaxError();
    if (option === "RANK") rank = toInteger(arg);
    else if (option === "COUNT") count = toCount(arg, "ERR COUNT can't be negative");
    else if (option === "MAXLEN") searched = toCount(arg, "ERR MAXLEN can't be negative");
    else throw syntaxError();
    if (rank === 0) throw new ReplyError(ZERO_RANK);
  }
  return { rank, count, searched };
}

const ZERO_RANK =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use " +
  "negative to start from the end of the list";

function toEnd(arg = ""): End {
  const end = POPPED.ends[arg.toUpperCase()];
  if (end === undefined) throw syntaxError();
  return end;
}

function popping(end: End): Command {
  return writes(-2, changes(POPPED.events[end]), (args, session, view) => {
    if (args.length > 3) throw wrongArity((args[0] ?? "").toLowerCase());
    const count = args.length === 3 ? toCount(args[2]) : undefined;
    const list = open(args[1], session, view);
    if (count === undefined) return bulkOrNil(list.pop(end), session);
    return list.exists ? valuesOf(list.take(end, count)) : nil(session.protocol, "*");
  });
}

function poppingFirst(end: End): Command {
  return blockingOnKeys(POPPED, end, (name, session, view) => {
    const element = open(name, session, view).pop(end);
    return element === undefined ? undefined : listOf([name, element]);
  });
}

/** Builds LMOVE and its relatives. `timeoutAt` is the position of a blocking form's timeout. */
function moving(arity: number, endsOf: (args: Args) => [End, End], timeoutAt?: number): Command {
  function timeoutMs(args: Args): number {
    endsOf(args);
    return toTimeoutMs(args[timeoutAt ?? 0]);
  }
  function evaluate(args: Args, session: Session, view: View): Reply {
    const [from, to] = endsOf(args);
    if (timeoutAt !== undefined) timeoutMs(args);
    const source = open(args[1], session, view);
    if (source.length === 0) return nil(session.protocol);
    const target = args[1] === args[2] ? source : open(args[2], session, view);
    const element = source.pop(from) as string;
    target.push(to, [element]);
    notify(view, PUSH_EVENTS[to], target.key);
    notify(view, POPPED.events[from], source.key);
    return echoed(element);
  }
  const blocking = { type: "list", keyCount: 1, timeoutMs } as const;
  const more = timeoutAt === undefined ? TWO_KEYS : { ...TWO_KEYS, blocking };
  return writes(arity, OWN_EVENTS, evaluate, more);
}
