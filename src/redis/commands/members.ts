/** Building blocks for the commands on collections. */
import type { Collection } from "../../engine/types/collection.ts";
import { MEMBERS_READ_MAX, tooManyMembers } from "../../engine/view.ts";
import { type CollectionMember, SLOTS } from "../../entries/collections/member-entry.ts";
import { toInteger } from "../arguments.ts";
import type { Command } from "../client.ts";
import { syntaxError } from "../errors.ts";
import { compileGlob } from "../glob.ts";
import type { Args } from "../parser.ts";
import { bulks, echoed, joined, nil, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import { atLeader } from "./shapes.ts";

type Evaluate = NonNullable<Command["evaluate"]>;

/** Redis returns a collection of up to this size in one page of a scan. */
const SMALL_SIZE = 128;

/** A command that reads collections. By default its only key is the first argument. */
export function reads(arity: number, evaluate: Evaluate, more?: Partial<Command>): Command {
  return atLeader({ arity, needs: "read", keys: [1, 1, 1], local: true, ...more, evaluate });
}

/** Like `reads`, for a command that may write. */
export function writes(arity: number, evaluate: Evaluate, more?: Partial<Command>): Command {
  return atLeader({ arity, needs: "write", keys: [1, 1, 1], ...more, evaluate });
}

export function bulkOrNil(bytes: string | undefined, { protocol }: Session): Reply {
  return bytes === undefined ? nil(protocol) : echoed(bytes);
}

export function listOf(items: readonly string[]): Reply {
  return bulks(`*${items.length}\r\n`, items);
}

/** Parses an integer that is at least `least`. Redis has the same error for any other argument. */
export function toCount(arg: string | undefined, error = NOT_POSITIVE, least = 0): number {
  const count = toInteger(arg, error);
  if (count < least) throw new ReplyError(error);
  return count;
}

const NOT_POSITIVE = "ERR value is out of range, must be positive";

/** Converts inclusive indexes, which count from the end if negative, to the bounds of a slice. */
export function ranksOf(first: number, last: number, length: number): [start: number, end: number] {
  const start = Math.min(length, first < 0 ? Math.max(0, length + first) : first);
  return [start, Math.max(start, Math.min(length, (last < 0 ? length + last : last) + 1))];
}

/** Counts a read as a hit or a miss for INFO, and returns the collection. */
export function lookedUp<C extends Collection>(collection: C, { server }: Session): C {
  server.counts[collection.exists ? "hits" : "misses"] += 1;
  return collection;
}

/** All members of a hash or set. Their stored order looks random, so a small one is sorted. */
export function allOf(collection: Collection): CollectionMember[] {
  const members = collection.slice();
  return members.length > SMALL_SIZE ? members : members.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Picks `count` different members, or for a negative count that many with repetitions, as
 * `SRANDMEMBER` does.
 */
export function randomMembers(collection: Collection, count: number): CollectionMember[] {
  const { length } = collection;
  if (length === 0) return [];
  if (count >= length) return collection.type === "zset" ? collection.slice() : allOf(collection);
  if (Math.abs(count) > MEMBERS_READ_MAX) throw tooManyMembers("reads");
  const below = (limit: number) => Math.floor(Math.random() * limit);
  if (count < 0) return Array.from({ length: -count }, () => collection.at(below(length)));
  // A Fisher–Yates shuffle of the ranks, of which only the moved ones are kept.
  const moved = new Map<number, number>();
  return Array.from({ length: count }, (_, taken) => {
    const at = taken + below(length - taken);
    const rank = moved.get(at) ?? at;
    moved.set(at, moved.get(taken) ?? taken);
    return collection.at(rank);
  });
}

/** Parses the cursor of HSCAN, SSCAN or ZSCAN, which Redis does before it looks at the key. */
export function toCursor(arg = ""): number {
  if (!/^\d{1,20}$/.test(arg)) throw new ReplyError("ERR invalid cursor");
  return Number(arg);
}

/** Runs one of those commands. `itemsOf` returns what the reply has for a member. */
export function scanMembers(
  collection: Collection,
  [, , at, ...options]: Args,
  itemsOf: (member: CollectionMember) => readonly string[],
): Reply {
  const cursor = toCursor(at);
  let [pattern, count] = ["*", 10];
  for (let next = 0; collection.exists && next < options.length; next += 2) {
    const [option, arg] = [options[next]?.toUpperCase(), options[next + 1]];
    if (option === "MATCH" && arg !== undefined) pattern = arg;
    else if (option === "COUNT" && arg !== undefined && toInteger(arg) > 0) count = toInteger(arg);
    else throw syntaxError();
  }
  const page = pageOf(collection, cursor, Math.min(count, MEMBERS_READ_MAX / 10));
  const matches = pattern === "*" ? undefined : compileGlob(pattern);
  const items = page.members.flatMap((one) => (matches?.(one.name) === false ? [] : itemsOf(one)));
  return joined(["*2\r\n", echoed(String(page.cursor)), listOf(items)]);
}

function pageOf(collection: Collection, cursor: number, count: number) {
  if (cursor >= SLOTS) return { members: [], cursor: 0 };
  if (collection.size > SMALL_SIZE) return collection.scan(cursor, count);
  return {
    members: collection.type === "zset" ? collection.slice() : allOf(collection),
    cursor: 0,
  };
}
