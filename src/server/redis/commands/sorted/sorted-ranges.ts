/**
 * Commands on a range of a sorted set. Every range becomes two ranks first, so counting it or
 * skipping to an offset reads no members.
 */

import type { SortedSet } from "#core/engine/types/sorted-sets.ts";
import type { View } from "#core/engine/view.ts";
import type { Scored } from "#core/entries/collections/sortable.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { parseDouble } from "../../values/double-text.ts";
import { lookedUp, ranksOf } from "../collections/collection-parts.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { changes, stores } from "../toolkit/events.ts";
import { inGroup, reads, TWO_KEYS, writes } from "../toolkit/shapes.ts";
import { membersOf, openSorted, store } from "./scores.ts";

type By = "rank" | "score" | "lex";

/**
 * A parsed range: a function that returns the range's ranks in a given set. Parsing is a separate
 * step because Redis parses a range before it looks at the key.
 */
type Range = (set: SortedSet) => [start: number, end: number];

/** The options that a command's name implies. Its arguments may choose the rest. */
interface Form {
  readonly by?: By;
  readonly reverse?: boolean;
  readonly stores?: true;
}

export const SORTED_RANGES = inGroup("sorted-set", {
  zcount: {
    summary: "Counts the members between two scores.",
    syntax: "key min max",
    since: "2.0.0",
    fast: true,
    ...counting("score"),
  },
  zlexcount: {
    summary: "Counts the members between two names, if all scores are equal.",
    syntax: "key min max",
    since: "2.8.9",
    fast: true,
    ...counting("lex"),
  },
  zrange: {
    summary: "Lists the members between two ranks, scores or names.",
    syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
    since: "1.2.0",
    ...listing({}),
  },
  zrevrange: {
    summary: "Like ZRANGE with REV.",
    syntax: "key start stop [WITHSCORES]",
    since: "1.2.0",
    ...listing({ by: "rank", reverse: true }),
  },
  zrangebyscore: {
    summary: "Like ZRANGE with BYSCORE.",
    syntax: "key min max [WITHSCORES] [LIMIT offset count]",
    since: "1.0.5",
    ...listing({ by: "score", reverse: false }),
  },
  zrevrangebyscore: {
    summary: "Like ZRANGE with BYSCORE REV.",
    syntax: "key max min [WITHSCORES] [LIMIT offset count]",
    since: "2.2.0",
    ...listing({ by: "score", reverse: true }),
  },
  zrangebylex: {
    summary: "Like ZRANGE with BYLEX.",
    syntax: "key min max [LIMIT offset count]",
    since: "2.8.9",
    ...listing({ by: "lex", reverse: false }),
  },
  zrevrangebylex: {
    summary: "Like ZRANGE with BYLEX REV.",
    syntax: "key max min [LIMIT offset count]",
    since: "2.8.9",
    ...listing({ by: "lex", reverse: true }),
  },
  zrangestore: {
    summary: "Saves the result of ZRANGE.",
    syntax: "destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
    since: "6.2.0",
    keyFlags: ["OW update", "RO access"],
    ...writes(-5, stores("z zrangestore"), storeRange, TWO_KEYS),
  },
  zremrangebyrank: {
    summary: "Removes the members between two ranks.",
    syntax: "key start stop",
    since: "2.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...removing("rank"),
  },
  zremrangebyscore: {
    summary: "Removes the members between two scores.",
    syntax: "key min max",
    since: "1.2.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...removing("score"),
  },
  zremrangebylex: {
    summary: "Removes the members between two names, if all scores are equal.",
    syntax: "key min max",
    since: "2.8.9",
    keyFlags: ["RW delete"],
    removes: true,
    ...removing("lex"),
  },
});

function counting(by: By): Command {
  return reads(4, ([, key, min, max], session, view) => {
    const range = toRange(by, min, max);
    const [start, end] = range(lookedUp(openSorted(key, session, view), session));
    return integer(end - start);
  });
}

function removing(by: By): Command {
  return writes(4, changes(`z zremrangeby${by}`), ([, key, min, max], session, view) => {
    const range = toRange(by, min, max);
    const set = openSorted(key, session, view);
    const [start, end] = range(set);
    set.deleteSlice(start, end);
    return integer(end - start);
  });
}

function listing(form: Form): Command {
  return reads(-4, (args, session, view) => {
    const { select, withScores } = parseQuery(args.slice(2), form);
    const set = lookedUp(openSorted(args[1], session, view), session);
    return membersOf(select(set), session, withScores);
  });
}

function storeRange([, to, from, ...query]: Args, session: Session, view: View): Reply {
  const { select } = parseQuery(query, { stores: true });
  return store(toKey(to, session), select(openSorted(from, session, view)), view);
}

function parseQuery([first, last, ...words]: Args, form: Form) {
  const { by, reverse, withScores, offset, count } = parseOptions(words, form);
  const range = reverse && by !== "rank" ? toRange(by, last, first) : toRange(by, first, last);
  function select(set: SortedSet): Scored[] {
    const [start, end] = range(set);
    if (by === "rank") {
      const { length } = set;
      return reverse ? set.scored(length - end, length - start).reverse() : set.scored(start, end);
    }
    const left = offset < 0 ? 0 : end - start - offset;
    const taken = count < 0 ? left : Math.min(count, left);
    if (taken <= 0) return [];
    if (reverse) return set.scored(end - offset - taken, end - offset).reverse();
    return set.scored(start + offset, start + offset + taken);
  }
  return { select, withScores };
}

function parseOptions(words: Args, form: Form) {
  let { by, reverse } = form;
  let withScores = false;
  let offset = 0;
  let count = -1;
  for (let at = 0; at < words.length; at++) {
    const option = words[at]?.toUpperCase();
    if (option === "WITHSCORES" && !form.stores) withScores = true;
    else if (option === "LIMIT" && at + 2 < words.length) {
      offset = toInteger(words[++at]);
      count = toInteger(words[++at]);
    } else if (option === "REV" && reverse === undefined) reverse = true;
    else if (option === "BYSCORE" && by === undefined) by = "score";
    else if (option === "BYLEX" && by === undefined) by = "lex";
    else throw syntaxError();
  }
  by ??= "rank";
  if (count !== -1 && by === "rank") throw new ReplyError(LIMIT_BY_RANK);
  if (withScores && by === "lex") throw new ReplyError(SCORES_BY_LEX);
  return { by, reverse, withScores, offset, count };
}

const LIMIT_BY_RANK =
  "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
const SCORES_BY_LEX = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";

function toRange(by: By, min = "", max = ""): Range {
  if (by === "rank") {
    const [first, last] = [toInteger(min), toInteger(max)];
    return ({ length }) => ranksOf(first, last, length);
  }
  const toBound = by === "score" ? toScoreBound : toNameBound;
  const [lower, upper] = [toBound(min, false), toBound(max, true)];
  return (set) => {
    const start = lower(set);
    return [start, Math.max(start, upper(set))];
  };
}

/** Counts the members before one end of a range. */
type Bound = (set: SortedSet) => number;

function toScoreBound(arg: string, isUpper: boolean): Bound {
  const isExclusive = arg.startsWith("(");
  const text = isExclusive ? arg.slice(1) : arg;
  // Redis is more lenient here than with a score to store.
  const score = text === "" ? 0 : parseDouble(text.trimStart());
  if (Number.isNaN(score)) fail("min or max is not a float");
  return (set) => set.countBelowScore(score, isUpper !== isExclusive);
}

function toNameBound(arg: string, isUpper: boolean): Bound {
  if (arg === "-") return () => 0;
  if (arg === "+") return ({ length }) => length;
  const isExclusive = arg.startsWith("(");
  if (!isExclusive && !arg.startsWith("[")) {
    fail("min or max not valid string range item");
  }
  return (set) => set.countBelowName(arg.slice(1), isUpper !== isExclusive);
}
