/** Building blocks for key commands. */

import type { KeyTest, Operation, RedisCall } from "../../api/operations.ts";
import { bytesOf, isCollection, type Value } from "../../entries/value.ts";
import { toKey } from "../arguments.ts";
import type { Command, Plan } from "../client.ts";
import { WRONG_TYPE } from "../errors.ts";
import type { Found } from "../keyspace.ts";
import type { Args } from "../parser.ts";
import { echoed, fromBytes, integer, nil, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";

const ONE_KEY = [1, 1, 1] as const;

/** Counts a read as a hit or a miss for INFO, and returns what it found. */
export function counted(found: Found | undefined, { server: { counts } }: Session): Found {
  if (found?.value === undefined) counts.misses += 1;
  else counts.hits += 1;
  return found ?? {};
}

/** A command that reads one key. */
export function reading(replyTo: (found: Found, session: Session) => Reply): Command {
  const reply: Plan["reply"] = (results, session) => replyTo(counted(results[0], session), session);
  const plan = (args: Args, session: Session): Plan => ({
    operations: [{ do: "get", key: toKey(args[1], session) }],
    reply,
  });
  return { arity: 2, needs: "read", keys: ONE_KEY, local: true, plan };
}

/** A command that changes one key. */
export function writing(
  arity: number,
  plan: (key: string, args: Args, session: Session) => Plan,
): Command {
  return {
    arity,
    needs: "write",
    keys: ONE_KEY,
    plan: (args, session) => plan(toKey(args[1], session), args, session),
  };
}

/** A command that runs at the leader as a function of its keys. */
export function atLeader(command: Command & Required<Pick<Command, "evaluate">>): Command {
  const writes = command.needs === "write";
  function plan(args: Args, session: Session): Plan {
    const { protocol, database } = session;
    const keys = keysUsedBy(command, args, session);
    const call: RedisCall = {
      do: "call",
      key: keys[0] ?? "",
      keys,
      args,
      writes,
      protocol,
      database,
      script: undefined,
      grant: undefined,
    };
    return { operations: [call], reply: evaluated };
  }
  return { ...command, plan };
}

function evaluated([found]: readonly Found[]): Reply {
  return fromBytes(found?.value ?? "");
}

/** The stored names of the keys that a command with `evaluate` uses. */
export function keysUsedBy(command: Command, args: Args, session: Session): readonly string[] {
  return (
    command.keysUsed?.(args, session) ?? keysOf(command, args).map((arg) => toKey(arg, session))
  );
}

/** Returns the arguments that are keys. */
export function keysOf({ keys }: Command, args: Args): Args {
  if (keys === undefined || keys[0] === 0) return [];
  const [first, last, step] = keys;
  const end = (last < 0 ? args.length + last : last) + 1;
  const named = args.slice(first, end);
  return step === 1 ? named : named.filter((_, at) => at % step === 0);
}

/** A command that applies the same operation to each of its keys. */
export function forEachKey(
  does: "get" | "delete",
  reply: Plan["reply"],
  item?: Plan["item"],
): Command {
  return {
    arity: -2,
    needs: does === "get" ? "read" : "write",
    keys: [1, -1, 1],
    divisible: true,
    local: does === "get",
    plan: (args, session) => ({
      operations: args.slice(1).map((arg) => ({ do: does, key: toKey(arg, session) })),
      reply,
      item,
    }),
  };
}

/** Returns operations that run only if all tests pass. */
export function guarded(tests: readonly KeyTest[], operations: readonly Operation[]): Operation[] {
  const last = tests.length + operations.length - 1;
  return [
    ...tests.map((test, at) => ({ do: "test" as const, ...test, guards: last - at })),
    ...operations,
  ];
}

/** Replies 1 if the guarded operations ran, or else 0. */
export function whetherDone(results: readonly Found[]): Reply {
  return integer(results.at(-1)?.failed === undefined);
}

export function valueOrNil(found: Found, { protocol }: Session): Reply {
  return found.value === undefined ? nil(protocol) : echoed(stringIn(found));
}

/** The type as TYPE names it. */
export function typeNameOf({ value, type }: Partial<Value>): string {
  return value === undefined ? "none" : isCollection(type) ? type : "string";
}

/** The bytes of a string, which are empty if the key is absent. Throws for a collection. */
export function stringIn(found: Partial<Value>): string {
  if (isCollection(found.type)) throw new ReplyError(WRONG_TYPE);
  return bytesOf(found);
}

/** Replies with the value that the first operation read. */
export function firstValue(results: readonly Found[], session: Session): Reply {
  return valueOrNil(counted(results[0], session), session);
}

/** Sets a new TTL. A TTL of 0 deletes the key. */
export function renewal(key: string, ttlMs: number | null): Operation {
  return ttlMs === 0 ? { do: "delete", key } : { do: "renew", key, ttlMs };
}
