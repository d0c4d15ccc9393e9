/** Commands that take elements from the ends of lists, and their blocking forms. */
import { type End, List } from "../../engine/types/lists.ts";
import type { View } from "../../engine/view.ts";
import { toKey } from "../arguments.ts";
import type { Command, Commands } from "../client.ts";
import { syntaxError, wrongArity } from "../errors.ts";
import type { Args } from "../parser.ts";
import { array, echoed, nil, type Reply } from "../reply.ts";
import type { Session } from "../session.ts";
import { bulkOrNil, listOf, toCount, writes } from "./members.ts";
import { blockingOnKeys, multiPop, toTimeoutMs } from "./pops.ts";

const TWO_KEYS = { keys: [1, 2, 1] } as const;
const ENDS = ["LEFT", "RIGHT"] as const;

export const LIST_POPS: Commands = {
  lpop: popping("left"),
  rpop: popping("right"),
  blpop: poppingFirst("left"),
  brpop: poppingFirst("right"),
  lmove: moving(5, (args) => [toEnd(args[3]), toEnd(args[4])]),
  blmove: moving(6, (args) => [toEnd(args[3]), toEnd(args[4])], 5),
  rpoplpush: moving(3, () => ["right", "left"]),
  brpoplpush: moving(4, () => ["right", "left"], 3),
  lmpop: multiPop({ ends: ENDS, blocking: false, pop: popMany }),
  blmpop: multiPop({ ends: ENDS, blocking: true, pop: popMany }),
};

function toEnd(arg = ""): End {
  const end = arg.toLowerCase();
  if (end === "left" || end === "right") return end;
  throw syntaxError();
}

function take(list: List, end: End, count: number): string[] {
  const { length } = list;
  const taken = Math.min(count, length);
  const start = end === "left" ? 0 : length - taken;
  const elements = list.slice(start, start + taken).map(({ value }) => value);
  list.deleteSlice(start, start + taken);
  return end === "left" ? elements : elements.reverse();
}

function popping(end: End): Command {
  return writes(-2, (args, session, view) => {
    if (args.length > 3) throw wrongArity((args[0] ?? "").toLowerCase());
    const count = args.length === 3 ? toCount(args[2]) : undefined;
    const list = new List(view, toKey(args[1], session));
    if (count === undefined) return bulkOrNil(list.pop(end), session);
    return list.exists ? listOf(take(list, end, count)) : nil(session.protocol, "*");
  });
}

function poppingFirst(end: End): Command {
  return blockingOnKeys((name, session, view) => {
    const element = new List(view, toKey(name, session)).pop(end);
    return element === undefined ? undefined : listOf([name, element]);
  });
}

function popMany(
  name: string,
  { end, count }: { end: string; count: number },
  session: Session,
  view: View,
) {
  const elements = take(new List(view, toKey(name, session)), toEnd(end), count);
  return elements.length === 0 ? undefined : array([echoed(name), listOf(elements)]);
}

/** `timeoutAt` is the position of the timeout among the arguments of a blocking form. */
function moving(arity: number, endsOf: (args: Args) => [End, End], timeoutAt?: number): Command {
  function blocks(args: Args): number {
    endsOf(args);
    return toTimeoutMs(args[timeoutAt ?? 0]);
  }
  function evaluate(args: Args, session: Session, view: View): Reply {
    const [from, to] = endsOf(args);
    if (timeoutAt !== undefined) blocks(args);
    const source = new List(view, toKey(args[1], session));
    if (source.length === 0) return nil(session.protocol);
    const target = args[1] === args[2] ? source : new List(view, toKey(args[2], session));
    const element = source.pop(from) as string;
    target.push(to, [element]);
    return echoed(element);
  }
  return writes(arity, evaluate, timeoutAt === undefined ? TWO_KEYS : { ...TWO_KEYS, blocks });
}
