/** Turns commands into operations, and their results into replies. */

import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { Operation, RedisCall } from "#core/contracts/requests/operations.ts";
import { errorReply } from "../../resp/errors.ts";
import { ARG_OVERHEAD_BYTES, type Args } from "../../resp/parser.ts";
import { fromBytes, joinedInSlices, type Reply } from "../../resp/reply.ts";
import type {
  Client,
  Command,
  KeyCommand,
  NamedCommand,
  NodeSession,
  Plan,
  Session,
  ViewCommand,
} from "../../session/client.ts";
import type { Found } from "../../session/keyspace.ts";
import { toKey } from "./arguments.ts";

/** A part of a pipeline: one command, or all commands from a MULTI to its EXEC. */
export interface Part {
  readonly operations: readonly Operation[];
  /** Builds the reply from one result per operation, and sends its messages. May throw. */
  reply(results: readonly Found[], client: Client): Reply | Promise<Reply>;
  /** Builds the reply if the transaction failed. By default that is one error. */
  replyToError?(error: unknown): Reply | Promise<Reply>;
}

export function planOf(command: KeyCommand, args: Args, session: NodeSession): Plan {
  if (command.kind === "view") return planOfCall(callOf(command, args, session));
  return command.plan(args, session);
}

export function callOf(command: ViewCommand, args: Args, session: Session): RedisCall {
  const keys = keysUsedBy(command, args, session);
  return {
    do: "call",
    key: keys[0] ?? "",
    keys,
    args,
    writes: command.needs === "write",
    protocol: session.protocol,
    database: session.database,
    script: undefined,
    // The leader needs the token's prefix to check keys that the command finds at run time.
    grant: session.token?.prefix ? session.token : undefined,
  };
}

/** A call that carries the session's token to the leader. */
export function callBy(
  { protocol, database, token: grant }: Session,
  { keys, args, writes }: Pick<RedisCall, "keys" | "args" | "writes">,
  script?: RedisCall["script"],
): RedisCall {
  return { do: "call", key: keys[0] ?? "", keys, args, writes, protocol, database, script, grant };
}

export function planOfCall(call: RedisCall): Plan {
  return { operations: [call], reply: evaluated };
}

function evaluated([found]: readonly Found[]): Reply {
  return fromBytes(found?.value ?? "");
}

/** The stored names of the keys that the command uses. */
export function keysUsedBy(command: ViewCommand, args: Args, session: Session): readonly string[] {
  if (command.keysUsed !== undefined) return command.keysUsed(args, session);
  if (command.keys?.[1] === 1 && !command.storeKey) return [toKey(args[1], session)];
  return keysOf(command, args).map((arg) => toKey(arg, session));
}

export function keysOf({ keys, storeKey }: Command, args: Args): Args {
  if (keys === undefined || keys[0] === 0) return [];
  const [first, last, step] = keys;
  const end = (last < 0 ? args.length + last : last) + 1;
  const named = args.slice(first, end);
  const destination = storeKey?.(args);
  if (destination !== undefined) named.push(destination);
  return step === 1 ? named : named.filter((_, at) => at % step === 0);
}

/**
 * A cache of the words of each syntax, because every command of a user with a prefix needs them.
 */
const SYNTAX_WORDS = new Map<string, readonly string[]>();
const toWords = (syntax: string) => syntax.split(" ");

/** The arguments that are keys, wherever the syntax puts them. None if they can't be located. */
export function keyArguments(command: NamedCommand, args: Args): Args {
  const words = SYNTAX_WORDS.getOrInsertComputed(command.syntax, toWords);
  if (words.includes("STREAMS")) {
    let at = 1;
    // Skip `GROUP group consumer` as a whole, because a group or consumer may be named "streams".
    while (!/^streams$/i.test(args[at] ?? "streams")) at += /^group$/i.test(args[at] ?? "") ? 3 : 1;
    return args.slice(at + 1, (at + 1 + args.length) >>> 1);
  }
  // Add 1, because the syntax leaves out the command's name.
  const countAt = 1 + words.indexOf("numkeys");
  if (countAt === 0) return keysOf(command, args);
  const start = countAt + 1;
  const end = start + Number(args[countAt]);
  const isValid = end > start && end <= args.length;
  return isValid ? [...keysOf(command, args), ...args.slice(start, end)] : [];
}

/** Splits the results of a transaction into those of each plan. */
export function sharesOf(plans: readonly Pick<Plan, "operations">[], results: readonly Found[]) {
  let end = 0;
  return plans.map(({ operations }) => {
    madeProgress();
    end += operations.length;
    return results.slice(end - operations.length, end);
  });
}

export function replyOrError(plan: Plan, share: readonly Found[], client: Client): Reply {
  try {
    return plan.reply(share, client);
  } catch (error) {
    return errorReply(error);
  }
}

export function argumentBytesOf(args: Args): number {
  let bytes = args.large?.bytes ?? 0;
  for (const { length } of args) bytes += length + ARG_OVERHEAD_BYTES;
  return bytes;
}

/** An array reply above this size is built in time slices, as it takes several milliseconds. */
const LONG_REPLY_BYTES = 512 * 1024;

/** Builds a plan's reply, in time slices if it is long. */
export function replyTo(
  plan: Plan,
  results: readonly Found[],
  client: Client,
): Reply | Promise<Reply> {
  const { item } = plan;
  const sizeOf = (sum: number, { value = "" }: Found) => sum + value.length + ARG_OVERHEAD_BYTES;
  const isLong = item !== undefined && results.reduce(sizeOf, 0) > LONG_REPLY_BYTES;
  return isLong ? arrayInSlices(results, item, client) : plan.reply(results, client);
}

async function arrayInSlices(
  results: readonly Found[],
  item: NonNullable<Plan["item"]>,
  client: Client,
) {
  const slice = client.slice(UNSTOPPABLE);
  const parts: Reply[] = [`*${results.length}\r\n`];
  for (const found of results) {
    parts.push(item(found, client));
    if (slice.over) await slice.next();
  }
  return joinedInSlices(parts, slice);
}
