/** Commands on the members of sorted sets. See also sorted-ranges.ts and sorted-unions.ts. */

import type { View } from "#core/engine/view.ts";
import type { End } from "#core/entries/collections/member-entry.ts";
import { fromSortable, type Scored, toScored } from "#core/entries/collections/sortable.ts";
import { syntaxError, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, fail, integer, nil, type Reply } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { formatDouble } from "../../values/double-text.ts";
import {
  bulkOrNil,
  deleting,
  lookedUp,
  randomMembers,
  reading,
  scanning,
} from "../collections/collection-parts.ts";
import { blockingOnKeys, multiPop, type Popped } from "../collections/pops.ts";
import { toCount, toInteger, toValue } from "../toolkit/arguments.ts";
import { changes, notify, OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import { membersOf, openSorted, pairsOf, scoreOrNil, toScore } from "./scores.ts";

const POPPED: Popped = {
  type: "zset",
  ends: { MIN: "first", MAX: "last" },
  events: { first: "z zpopmin", last: "z zpopmax" },
  replyOf: (members, session) => pairsOf(members.map(toScored), session, true),
};
const ADD_FLAG = /^(?:nx|xx|gt|lt|ch|incr)$/i;

type AddFlags = Record<"nx" | "xx" | "gt" | "lt" | "ch" | "incr", boolean>;

export const SORTED_SETS = inGroup("sorted-set", {
  zcard: {
    summary: "Counts the members.",
    syntax: "key",
    since: "1.2.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(openSorted, 2, (set) => integer(set.size)),
  },
  zscore: {
    summary: "Returns a member's score.",
    syntax: "key member",
    since: "1.2.0",
    fast: true,
    ...reading(openSorted, 3, (set, [, , member = ""], session) =>
      scoreOrNil(set.score(member), session),
    ),
  },
  zmscore: {
    summary: "Returns each member's score, or nil for one that is absent.",
    syntax: "key member [member ...]",
    since: "6.2.0",
    fast: true,
    ...reading(openSorted, -3, (set, args, session) =>
      array(args.slice(2).map((member) => scoreOrNil(set.score(member), session))),
    ),
  },
  zrank: {
    summary: "Counts the members that come before this one.",
    syntax: "key member [WITHSCORE]",
    since: "2.0.0",
    fast: true,
    ...ranking(false),
  },
  zrevrank: {
    summary: "Counts the members that come after this one.",
    syntax: "key member [WITHSCORE]",
    since: "2.0.0",
    fast: true,
    ...ranking(true),
  },
  zrandmember: {
    summary: "Picks members at random.",
    syntax: "key [count [WITHSCORES]]",
    since: "6.2.0",
    ...reads(-2, random),
  },
  zscan: {
    summary: "Returns a page of members with their scores.",
    syntax: "key cursor [MATCH pattern] [COUNT count]",
    since: "2.8.0",
    ...scanning(openSorted, ({ name, value }) => [name, formatDouble(fromSortable(value))]),
  },
  zadd: {
    summary: "Stores members with their scores and counts the new ones.",
    syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
    since: "1.2.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-4, OWN_EVENTS, adding(false)),
  },
  zincrby: {
    summary: "Adds a number to a member's score.",
    syntax: "key amount member",
    since: "1.2.0",
    fast: true,
    ...writes(4, OWN_EVENTS, adding(true)),
  },
  zrem: {
    summary: "Removes members and counts those that existed.",
    syntax: "key member [member ...]",
    since: "1.2.0",
    fast: true,
    keyFlags: ["RW delete"],
    removes: true,
    ...deleting(openSorted, "z zrem"),
  },
  zpopmin: {
    summary: "Takes members from the low end.",
    syntax: "key [count]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...popping("first"),
  },
  zpopmax: {
    summary: "Takes members from the high end.",
    syntax: "key [count]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...popping("last"),
  },
  bzpopmin: {
    summary: "Like ZPOPMIN on the first key that has a member, or waits.",
    syntax: "key [key ...] timeout",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...poppingFirst("first"),
  },
  bzpopmax: {
    summary: "Like ZPOPMAX on the first key that has a member, or waits.",
    syntax: "key [key ...] timeout",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW access delete"],
    removes: true,
    ...poppingFirst("last"),
  },
  zmpop: {
    summary: "Takes members from the first key that has any.",
    syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
    since: "7.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...multiPop(POPPED, false),
  },
  bzmpop: {
    summary: "Like ZMPOP, but waits.",
    syntax: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
    since: "7.0.0",
    keyFlags: ["RW access delete"],
    removes: true,
    ...multiPop(POPPED, true),
  },
});

function ranking(reverse: boolean): Command {
  return reads(-3, ([name = "", key, member = "", option, ...others], session, view) => {
    if (others.length > 0) throw wrongArity(name.toLowerCase());
    if (option !== undefined && option.toUpperCase() !== "WITHSCORE") throw syntaxError();
    const set = lookedUp(openSorted(key, session, view), session);
    const rank = set.rankOf(member);
    if (rank === undefined) return nil(session.protocol, option ? "*" : "$");
    const reply = integer(reverse ? set.length - 1 - rank : rank);
    return option ? array([reply, scoreOrNil(set.score(member), session)]) : reply;
  });
}

function random(args: Args, session: Session, view: View): Reply {
  const count = args.length === 2 ? -1 : toInteger(args[2]);
  const withScores = args.length === 4 && args[3]?.toUpperCase() === "WITHSCORES";
  if (args.length > 3 && !withScores) throw syntaxError();
  if (withScores && Math.abs(count) > 2 ** 62) fail("value is out of range");
  const members = randomMembers(openSorted(args[1], session, view), count);
  if (args.length === 2) return bulkOrNil(members[0]?.name, session);
  return membersOf(members.map(toScored), session, withScores);
}

export function adding(incr: boolean) {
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
    notify(view, flags.incr ? "z zincr" : "z zadd", set.key);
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
    fail("XX and NX options at the same time are not compatible");
  }
  if (Number(flags.nx) + Number(flags.gt) + Number(flags.lt) > 1) {
    fail("GT, LT, and/or NX options at the same time are not compatible");
  }
  if (flags.incr && count > 1) {
    fail("INCR option supports a single increment-element pair");
  }
  const members: Scored[] = [];
  for (; at < args.length; at += 2) {
    members.push({ score: toScore(args[at]), member: toValue(args[at + 1], server.maxValueBytes) });
  }
  return { flags, members };
}

/**
 * Returns a member's new score, or undefined if the flags rule the change out. Only INCR can throw
 * here, and it has just one member, so no write precedes the error.
 */
function newScore(old: number | undefined, given: number, flags: AddFlags): number | undefined {
  if (old === undefined) return flags.xx ? undefined : given;
  if (flags.nx) return undefined;
  const score = flags.incr ? old + given : given;
  if (Number.isNaN(score)) fail("resulting score is not a number (NaN)");
  return (flags.gt && score <= old) || (flags.lt && score >= old) ? undefined : score;
}

function popping(end: End): Command {
  return writes(-2, changes(POPPED.events[end]), (args, session, view) => {
    if (args.length > 3) throw syntaxError();
    const count = args.length === 3 ? toCount(args[2]) : 1;
    const members = openSorted(args[1], session, view).take(end, count).map(toScored);
    return pairsOf(members, session, session.protocol === 3 && args.length === 3);
  });
}

function poppingFirst(end: End): Command {
  return blockingOnKeys(POPPED, end, (name, session, view) => {
    const [taken] = openSorted(name, session, view).take(end, 1).map(toScored);
    return taken && array([echoed(name), echoed(taken.member), scoreOrNil(taken.score, session)]);
  });
}
