/** The shapes that the pops of lists and of sorted sets share. */
import { looksDecimal } from "../../base/long-double.ts";
import type { View } from "../../engine/view.ts";
import { toKey } from "../arguments.ts";
import type { Command } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { nil, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import { toCount, writes } from "./members.ts";

/** Parses a timeout in seconds. 0 means none. */
export function toTimeoutMs(arg = ""): number {
  if (!looksDecimal(arg)) throw new ReplyError("ERR timeout is not a float or out of range");
  const timeoutMs = Math.ceil(Number(arg) * 1_000);
  if (timeoutMs < 0) throw new ReplyError("ERR timeout is negative");
  if (timeoutMs >= 2 ** 63) throw new ReplyError("ERR timeout is out of range");
  return timeoutMs + 0;
}

/** Returns the reply of the first key that has one. */
function firstReply(
  names: Args,
  pop: (name: string) => Reply | undefined,
  session: Session,
): Reply {
  for (const name of names) {
    const reply = pop(name);
    if (reply !== undefined) return reply;
  }
  return nil(session.protocol, "*");
}

/** `COMMAND key [key ...] timeout`. `pop` returns undefined if its key is empty. */
export function blockingOnKeys(
  pop: (name: string, session: Session, view: View) => Reply | undefined,
): Command {
  const blocks = (args: Args) => toTimeoutMs(args.at(-1));
  function evaluate(args: Args, session: Session, view: View): Reply {
    blocks(args);
    return firstReply(args.slice(1, -1), (name) => pop(name, session, view), session);
  }
  return writes(-3, evaluate, { keys: [1, -2, 1], blocks });
}

export interface MultiPop {
  readonly ends: readonly string[];
  readonly blocking: boolean;
  /** `end` is one of `ends`. Returns undefined if the key is empty. */
  pop(
    name: string,
    how: { end: string; count: number },
    session: Session,
    view: View,
  ): Reply | undefined;
}

/** `COMMAND [timeout] numkeys key [key ...] end [COUNT count]`. */
export function multiPop({ ends, blocking, pop }: MultiPop): Command {
  function parse(args: Args) {
    const [keyCount, ...rest] = args.slice(blocking ? 2 : 1);
    const names = rest.splice(0, toCount(keyCount, "ERR numkeys should be greater than 0", 1));
    const [end = "", option, arg] = rest.map((word) => word.toUpperCase());
    if (!ends.includes(end)) throw syntaxError();
    if (option !== undefined && (option !== "COUNT" || arg === undefined)) throw syntaxError();
    const count = arg === undefined ? 1 : toCount(arg, "ERR count should be greater than 0", 1);
    if (rest.length > 3) throw syntaxError();
    return { names, end, count, timeoutMs: blocking ? toTimeoutMs(args[1]) : undefined };
  }
  function evaluate(args: Args, session: Session, view: View): Reply {
    const how = parse(args);
    return firstReply(how.names, (name) => pop(name, how, session, view), session);
  }
  return writes(blocking ? -5 : -4, evaluate, {
    keys: [0, 0, 0],
    keysUsed: (args, session) => parse(args).names.map((name) => toKey(name, session)),
    ...(blocking && { blocks: (args: Args) => parse(args).timeoutMs }),
  });
}
