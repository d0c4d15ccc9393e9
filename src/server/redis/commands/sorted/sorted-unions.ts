/** Unions, intersections and differences of sorted sets. Sets are valid inputs too. */
import type { EventType } from "#core/engine/key-events.ts";
import {
  compareScored,
  type Operand,
  openOperand,
  scoredDifference,
  type Weighting,
  weightedIntersection,
  weightedUnion,
} from "#core/engine/types/sorted-sets.ts";
import type { View } from "#core/engine/view.ts";
import type { Scored } from "#core/entries/collections/sortable.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, type Reply } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { toCount, toInteger, toKey } from "../toolkit/arguments.ts";
import { stores } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import { membersOf, store, toScore } from "./scores.ts";

type Combine = (operands: readonly Operand[], weighting: Weighting, limit: number) => Scored[];
type Option = "WEIGHTS" | "AGGREGATE" | "WITHSCORES" | "LIMIT";

const WEIGHTED = ["WEIGHTS", "AGGREGATE"] as const;

export const SORTED_UNIONS = inGroup("sorted-set", {
  zunion: {
    summary: "Lists the members that are in any of the keys, with combined scores.",
    syntax:
      "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] " +
      "[WITHSCORES]",
    since: "6.2.0",
    ...listing(weightedUnion, [...WEIGHTED, "WITHSCORES"]),
  },
  zinter: {
    summary: "Lists the members that are in all of the keys, with combined scores.",
    syntax:
      "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] " +
      "[WITHSCORES]",
    since: "6.2.0",
    ...listing(weightedIntersection, [...WEIGHTED, "WITHSCORES"]),
  },
  zdiff: {
    summary: "Lists the members that are only in the first key.",
    syntax: "numkeys key [key ...] [WITHSCORES]",
    since: "6.2.0",
    ...listing(scoredDifference, ["WITHSCORES"]),
  },
  zintercard: {
    summary: "Counts the members that are in all keys.",
    syntax: "numkeys key [key ...] [LIMIT limit]",
    since: "7.0.0",
    ...listing(weightedIntersection, ["LIMIT"], ({ length }) => integer(length)),
  },
  zunionstore: {
    summary: "Saves the result of ZUNION.",
    syntax:
      "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] " +
      "[AGGREGATE <SUM | MIN | MAX>]",
    since: "2.0.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(weightedUnion, WEIGHTED, "z zunionstore"),
  },
  zinterstore: {
    summary: "Saves the result of ZINTER.",
    syntax:
      "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] " +
      "[AGGREGATE <SUM | MIN | MAX>]",
    since: "2.0.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(weightedIntersection, WEIGHTED, "z zinterstore"),
  },
  zdiffstore: {
    summary: "Saves the result of ZDIFF.",
    syntax: "destination numkeys key [key ...]",
    since: "6.2.0",
    keyFlags: ["OW update", "RO access"],
    ...storing(scoredDifference, [], "z zdiffstore"),
  },
});

function listing(combine: Combine, allowed: readonly Option[], reply = inOrder): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const operands = inputKeys(args, 1, session).map((key) => openOperand(view, key));
    const options = parseOptions(args.slice(2 + operands.length), operands.length, allowed);
    const find = () => combine(operands, options, options.limit);
    const found = view.work.passing(args, find, reply === inOrder ? bytesOf : undefined);
    return reply(found, session, options.withScores);
  }
  return reads(-3, evaluate, {
    keys: [0, 0, 0],
    keysUsed: (args, session) => inputKeys(args, 1, session),
  });
}

/** A score is stored in eight bytes. */
function bytesOf({ member }: Scored): number {
  return member.length + 8;
}

function inOrder(members: Scored[], session: Session, withScores: boolean): Reply {
  return membersOf(members.sort(compareScored), session, withScores);
}

function storing(combine: Combine, allowed: readonly Option[], event: EventType): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const operands = inputKeys(args, 2, session).map((key) => openOperand(view, key));
    const options = parseOptions(args.slice(3 + operands.length), operands.length, allowed);
    const found = view.work.passing(args, () => combine(operands, options, options.limit), bytesOf);
    return store(toKey(args[1], session), found, view);
  }
  return writes(-4, stores(event), evaluate, {
    keysUsed: (args, session) => [toKey(args[1], session), ...inputKeys(args, 2, session)],
  });
}

/** Returns the stored names of the input keys. `countAt` is the position of `numkeys`. */
function inputKeys(args: Args, countAt: number, session: Session): string[] {
  const count = toInteger(args[countAt]);
  if (count < 1) {
    const name = args[0]?.toLowerCase();
    fail(`at least 1 input key is needed for '${name}' command`);
  }
  if (countAt + count >= args.length) throw syntaxError();
  return args.slice(countAt + 1, countAt + 1 + count).map((key) => toKey(key, session));
}

function parseOptions(words: Args, keyCount: number, allowed: readonly Option[]) {
  let weights: number[] = [];
  let aggregate: Weighting["aggregate"] = "sum";
  let withScores = false;
  let limit = 0;
  for (let at = 0; at < words.length;) {
    const word = words[at++]?.toUpperCase();
    const option = allowed.find((one) => one === word);
    const count = option === "WEIGHTS" ? keyCount : option === "WITHSCORES" ? 0 : 1;
    const values = words.slice(at, at + count);
    at += count;
    if (option === undefined || values.length < count) throw syntaxError();
    if (option === "WEIGHTS") weights = values.map((arg) => toScore(arg, NO_WEIGHT));
    else if (option === "AGGREGATE") aggregate = toAggregate(values[0]);
    else if (option === "LIMIT") limit = toCount(values[0], "ERR LIMIT can't be negative");
    else withScores = true;
  }
  return { weights, aggregate, withScores, limit: limit || Infinity };
}

const NO_WEIGHT = "ERR weight value is not a float";

function toAggregate(arg = ""): Weighting["aggregate"] {
  const name = arg.toLowerCase();
  if (name === "sum" || name === "min" || name === "max") return name;
  throw syntaxError();
}
