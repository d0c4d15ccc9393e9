/** Commands on lists. Those that remove elements from the ends are in list-pops.ts. */
import { type End, List } from "../../engine/types/lists.ts";
import type { View } from "../../engine/view.ts";
import { toInteger, toKey, toValue } from "../arguments.ts";
import type { Command, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { array, echoed, integer, nil, OK, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import { listOf, lookedUp, ranksOf, reads, toCount, writes } from "./members.ts";

export const LISTS: Commands = {
  llen: reads(2, (args, session, view) =>
    integer(lookedUp(open(args, session, view), session).length),
  ),
  lindex: reads(3, (args, session, view) => {
    const list = lookedUp(open(args, session, view), session);
    const index = list.exists ? indexIn(list, args[2]) : undefined;
    return index === undefined ? nil(session.protocol) : echoed(list.at(index).value);
  }),
  lrange: reads(4, (args, session, view) => {
    const [first, last] = [toInteger(args[2]), toInteger(args[3])];
    const list = lookedUp(open(args, session, view), session);
    return listOf(list.slice(...ranksOf(first, last, list.length)).map(({ value }) => value));
  }),
  lpos: reads(-3, position),
  lpush: pushing("left", true),
  rpush: pushing("right", true),
  lpushx: pushing("left", false),
  rpushx: pushing("right", false),
  lset: writes(4, (args, session, view) => {
    const list = open(args, session, view);
    if (!list.exists) throw new ReplyError("ERR no such key");
    const index = indexIn(list, args[2]);
    if (index === undefined) throw new ReplyError("ERR index out of range");
    list.set(list.at(index).name, toValue(args[3], session.server.maxValueBytes));
    return OK;
  }),
  linsert: writes(5, insert),
  lrem: writes(4, (args, session, view) => {
    const count = toInteger(args[2]);
    const list = open(args, session, view);
    const limit = Math.abs(count) || Number.POSITIVE_INFINITY;
    const found = [...indexesOf(list, args[3], count < 0).take(Math.min(limit, list.length))];
    for (const { name } of found.map((index) => list.at(index))) list.delete(name);
    return integer(found.length);
  }),
  ltrim: writes(4, trim),
};

function open(args: Args, session: Session, view: View): List {
  return new List(view, toKey(args[1], session));
}

/** A negative index counts from the end. Undefined if it is out of range. */
function indexIn({ length }: List, arg: string | undefined): number | undefined {
  const index = toInteger(arg);
  return index >= length || index < -length ? undefined : index < 0 ? index + length : index;
}

/** Yields the indexes of an element, among the first `searched` from one end. */
function* indexesOf(
  list: List,
  element: string | undefined,
  reverse: boolean,
  searched = Infinity,
) {
  const { length } = list;
  for (let step = 0; step < Math.min(length, searched); step++) {
    const index = reverse ? length - 1 - step : step;
    if (list.at(index).value === element) yield index;
  }
}

function pushing(end: End, creates: boolean): Command {
  return writes(-3, (args, session, view) => {
    const list = open(args, session, view);
    const elements = args.slice(2).map((arg) => toValue(arg, session.server.maxValueBytes));
    if (creates || list.exists) list.push(end, elements);
    return integer(list.size);
  });
}

function insert(args: Args, session: Session, view: View): Reply {
  const side = args[2]?.toUpperCase();
  if (side !== "BEFORE" && side !== "AFTER") throw syntaxError();
  const list = open(args, session, view);
  if (!list.exists) return integer(0);
  const [pivot] = indexesOf(list, args[3], false);
  if (pivot === undefined) return integer(-1);
  list.insert(side === "AFTER" ? pivot + 1 : pivot, toValue(args[4], session.server.maxValueBytes));
  return integer(list.size);
}

function trim(args: Args, session: Session, view: View): Reply {
  const [first, last] = [toInteger(args[2]), toInteger(args[3])];
  const list = open(args, session, view);
  list.keepSlice(...ranksOf(first, last, list.length));
  return OK;
}

function position(args: Args, session: Session, view: View): Reply {
  const { rank, count, searched } = positionOptions(args);
  const list = open(args, session, view);
  const { length } = list;
  const matches = indexesOf(list, args[2], rank < 0, searched || Number.POSITIVE_INFINITY)
    .drop(Math.min(Math.abs(rank) - 1, length))
    .take(count === undefined ? 1 : Math.min(count || length, length));
  const found = [...matches].map(integer);
  return count === undefined ? (found[0] ?? nil(session.protocol)) : array(found);
}

function positionOptions(args: Args) {
  let [rank, searched] = [1, 0];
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
