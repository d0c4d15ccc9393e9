/** Commands on the members of sorted sets. See also sorted-ranges.ts and sorted-unions.ts. */
import { formatDouble } from "../../base/double-text.ts";
import type { SortedSet } from "../../engine/types/sorted-sets.ts";
import type { View } from "../../engine/view.ts";
import { type Scored, toScored } from "../../entries/collections/scored-member.ts";
import { fromSortable } from "../../entries/collections/sortable.ts";
import { toInteger, toValue } from "../arguments.ts";
import type { Command, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { array, echoed, integer, nil, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import {
  bulkOrNil,
  lookedUp,
  randomMembers,
  reads,
  scanMembers,
  toCount,
  toCursor,
  writes,
} from "./members.ts";
import { blockingOnKeys, multiPop } from "./pops.ts";
import { membersOf, openSorted, pairsOf, scoreOrNil, toScore } from "./scores.ts";

const ENDS = ["MIN", "MAX"] as const;
const ADD_FLAG = /^(?:nx|xx|gt|lt|ch|incr)$/i;

type AddFlags = Record<"nx" | "xx" | "gt" | "lt" | "ch" | "incr", boolean>;

export const SORTED_SETS: Commands = {
  zcard: reading(2, (set) => integer(set.size)),
  zscore: reading(3, (set, [, , member = ""], session) => scoreOrNil(set.score(member), session)),
  zmscore: reading(-3, (set, args, session) =>
    array(args.slice(2).map((member) => scoreOrNil(set.score(member), session))),
  ),
  zrank: ranking(false),
  zrevrank: ranking(true),
  zrandmember: reads(-2, random),
  zscan: reads(-3, (args, session, view) => {
    toCursor(args[2]);
    return scanMembers(openSorted(args[1], session, view), args, ({ name, value }) => [
      name,
      formatDouble(fromSortable(value)),
    ]);
  }),
  zadd: writes(-4, adding(false)),
  zincrby: writes(4, adding(true)),
  zrem: writes(-3, (args, session, view) => {
    const set = openSorted(args[1], session, view);
    return integer(args.slice(2).filter((member) => set.delete(member)).length);
  }),
  zpopmin: popping("MIN"),
  zpopmax: popping("MAX"),
  bzpopmin: poppingFirst("MIN"),
  bzpopmax: poppingFirst("MAX"),
  zmpop: multiPop({ ends: ENDS, blocking: false, pop: popMany }),
  bzmpop: multiPop({ ends: ENDS, blocking: true, pop: popMany }),
};

function reading(
  arity: number,
  reply: (set: SortedSet, args: Args, session: Session) => Reply,
): Command {
  return reads(arity, (args, session, view) =>
    reply(lookedUp(openSorted(args[1], session, view), session), args, session),
  );
}

function ranking(reverse: boolean): Command {
  return reading(3, (set, [, , member = ""], { protocol }) => {
    const rank = set.rankOf(member);
    return rank === undefined ? nil(protocol) : integer(reverse ? set.length - 1 - rank : rank);
  });
}

function random(args: Args, session: Session, view: View): Reply {
  const count = args.length === 2 ? -1 : toInteger(args[2]);
  const withScores = args.length === 4 && args[3]?.toUpperCase() === "WITHSCORES";
  if (args.length > 3 && !withScores) throw syntaxError();
  if (withScores && Math.abs(count) > 2 ** 62) throw new ReplyError("ERR value is out of range");
  const members = randomMembers(openSorted(args[1], session, view), count);
  if (args.length === 2) return bulkOrNil(members[0]?.name, session);
  return membersOf(members.map(toScored), session, withScores);
}

function adding(incr: boolean) {
  return (args: Args, session: Session, view: View): Reply => {
    const { flags, members } = parseAdd(args, incr, session);
    const set = openSorted(args[1], session, view);
    let counted = 0;
    let score: number | undefined;
    for (const given of members) {
      const old = set.score(given.member);
      score = newScore(old, given.score, flags);
      if (score === undefined || score === old) continue;
      set.setScore(given.member, score);
      if (old === undefined || flags.ch) counted += 1;
    }
    return flags.incr ? scoreOrNil(score, session) : integer(counted);
  };
}

function parseAdd(args: Args, incr: boolean, { server }: Session) {
  const flags: AddFlags = { nx: false, xx: false, gt: false, lt: false, ch: false, incr };
  let at = 2;
  for (; ADD_FLAG.test(args[at] ?? ""); at++) {
    flags[args[at]?.toLowerCase() as keyof AddFlags] = true;
  }
  const count = (args.length - at) / 2;
  if (count === 0 || !Number.isInteger(count)) throw syntaxError();
  if (flags.nx && flags.xx) {
    throw new ReplyError("ERR XX and NX options at the same time are not compatible");
  }
  if (Number(flags.nx) + Number(flags.gt) + Number(flags.lt) > 1) {
    throw new ReplyError("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (flags.incr && count > 1) {
    throw new ReplyError("ERR INCR option supports a single increment-element pair");
  }
  const members: Scored[] = [];
  for (; at < args.length; at += 2) {
    members.push({ score: toScore(args[at]), member: toValue(args[at + 1], server.maxValueBytes) });
  }
  return { flags, members };
}

/** Undefined if the flags rule the change out. Only INCR throws, and it has just one member. */
function newScore(old: number | undefined, given: number, flags: AddFlags): number | undefined {
  if (old === undefined) return flags.xx ? undefined : given;
  if (flags.nx) return undefined;
  const score = flags.incr ? old + given : given;
  if (Number.isNaN(score)) throw new ReplyError("ERR resulting score is not a number (NaN)");
  return (flags.gt && score <= old) || (flags.lt && score >= old) ? undefined : score;
}

/** `end` is one of ENDS. */
function take(set: SortedSet, end: string, count: number): Scored[] {
  const { length } = set;
  const taken = Math.min(count, length);
  const start = end === "MIN" ? 0 : length - taken;
  const members = set.scored(start, start + taken);
  set.deleteSlice(start, start + taken);
  return end === "MIN" ? members : members.reverse();
}

function popping(end: string): Command {
  return writes(-2, (args, session, view) => {
    if (args.length > 3) throw syntaxError();
    const count = args.length === 3 ? toCount(args[2]) : 1;
    const members = take(openSorted(args[1], session, view), end, count);
    return pairsOf(members, session, session.protocol === 3 && args.length === 3);
  });
}

function poppingFirst(end: string): Command {
  return blockingOnKeys((name, session, view) => {
    const [taken] = take(openSorted(name, session, view), end, 1);
    return taken && array([echoed(name), echoed(taken.member), scoreOrNil(taken.score, session)]);
  });
}

function popMany(
  name: string,
  { end, count }: { end: string; count: number },
  session: Session,
  view: View,
) {
  const members = take(openSorted(name, session, view), end, count);
  return members.length === 0 ? undefined : array([echoed(name), pairsOf(members, session, true)]);
}
