/** Building blocks for the commands. */

import type {
  Inspect,
  KeyTest,
  Operation,
  TimeToLive,
} from "#core/contracts/requests/operations.ts";
import { stringAt } from "#core/engine/types/strings.ts";
import type { View } from "#core/engine/view.ts";
import { bytesOf, isCollection, type Value } from "#core/entries/formats/value.ts";
import { WRONG_TYPE } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { echoed, integer, nil, type Reply, ReplyError } from "../../resp/reply.ts";
import type {
  Command,
  Commands,
  NodeCommand,
  Plan,
  PlannedCommand,
  Row,
  Session,
  ViewCommand,
} from "../../session/client.ts";
import type { CommandGroup } from "../../session/command-facts.ts";
import type { Found } from "../../session/keyspace.ts";
import { toKey } from "./arguments.ts";
import type { EventRule } from "./events.ts";

const ONE_KEY = [1, 1, 1] as const;
export const LOCAL_READ = { needs: "read", keys: ONE_KEY, local: true } as const;
export const SECOND_KEY = { keys: [2, 2, 1] } as const;
export const TWO_KEYS = { keys: [1, 2, 1] } as const;
export const ALL_KEYS = { keys: [1, -1, 1] } as const;

/** Assigns these commands to a group of the Redis manual, unless a command names its own group. */
export function inGroup(group: CommandGroup, rows: Readonly<Record<string, Row>>): Commands {
  return Object.fromEntries(Object.entries(rows).map(([name, row]) => [name, { group, ...row }]));
}

/** Declares the keys of a command whose keys have no fixed positions. */
export function movableKeys(namesOf: (args: Args) => Args): Partial<ViewCommand> {
  const keysUsed = (args: Args, session: Session) => namesOf(args).map((it) => toKey(it, session));
  return { keys: [0, 0, 0], keysUsed };
}

/** Counts a read as a hit or a miss for INFO, and returns what it found. */
export function counted(found: Found | undefined, { server: { counts } }: Session): Found {
  if (found?.value === undefined) counts.misses += 1;
  else counts.hits += 1;
  return found ?? {};
}

/** Reads a string without copying it, and counts that as a hit or a miss. */
export function readString(name: string | undefined, session: Session, view: View) {
  const bytes = stringAt(view, toKey(name, session));
  session.server.counts[bytes === undefined ? "misses" : "hits"] += 1;
  return bytes;
}

/**
 * Builds a command that reads one key. With `fact`, it reads only that property, such as the type.
 */
export function planRead(
  replyTo: (found: Found, session: Session) => Reply,
  fact?: Inspect["fact"],
): PlannedCommand {
  const reply: Plan["reply"] = (results, session) => replyTo(counted(results[0], session), session);
  const plan = (args: Args, session: Session): Plan => ({
    operations: [readOf(toKey(args[1], session), fact)],
    reply,
  });
  return { kind: "plan", arity: 2, ...LOCAL_READ, plan };
}

function readOf(key: string, fact?: Inspect["fact"]): Operation {
  return fact === undefined ? { do: "get", key } : { do: "inspect", key, fact };
}

export function planWrite(
  arity: number,
  plan: (key: string, args: Args, session: Session) => Plan,
): Command {
  return {
    kind: "plan",
    arity,
    needs: "write",
    keys: ONE_KEY,
    plan: (args, session) => plan(toKey(args[1], session), args, session),
  };
}

export type Evaluate = ViewCommand["evaluate"];

/** Builds a read-only command over the view. By default, its only key is the first argument. */
export function reads(arity: number, evaluate: Evaluate, more?: Partial<ViewCommand>): Command {
  return { kind: "view", arity, ...LOCAL_READ, evaluate, ...more };
}

/** Like `reads`, for a command that may write. */
export function writes(
  arity: number,
  rule: EventRule,
  run: Evaluate,
  more?: Partial<ViewCommand>,
): Command {
  function evaluate(args: Args, session: Session, view: View): Reply {
    const reply = run(args, session, view);
    const { events } = view;
    if (events === undefined) return reply;
    const [key, second] = events.changed.keys();
    if (key !== undefined) rule(events, view, key, second);
    events.changed.clear();
    return reply;
  }
  return { kind: "view", arity, needs: "write", keys: ONE_KEY, evaluate, ...more };
}

/** Builds a command that runs at the client's node. By default, it needs the role `read`. */
export function atNode(
  arity: number,
  run: NodeCommand["run"],
  more?: Partial<NodeCommand>,
): Command {
  return { kind: "node", arity, needs: "read", run, ...more };
}

/** Returns operations that run only if all tests pass. */
export function guarded(tests: readonly KeyTest[], operations: readonly Operation[]): Operation[] {
  const all: Operation[] = [];
  let guards = tests.length + operations.length;
  for (const { key, is, ttlMs } of tests)
    all.push({ do: "test", key, is, ttlMs, guards: --guards });
  for (const operation of operations) all.push(operation);
  return all;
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

/** Sets a new TTL. A TTL of 0 deletes the key. */
export function renewal(key: string, ttlMs: TimeToLive): Operation {
  return ttlMs === 0 ? { do: "delete", key } : { do: "renew", key, ttlMs };
}
