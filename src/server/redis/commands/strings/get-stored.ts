/** The fast path of GET, which copies values from the local replica into the reply. */

import { KvError } from "#base/errors.ts";
import { toEntry } from "#core/entries/formats/entry.ts";
import type { Args, Parser } from "../../resp/parser.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Client, NamedCommand } from "../../session/client.ts";
import { ALLOWS } from "../../session/shortcuts.ts";
import { toKey } from "../toolkit/arguments.ts";
import { sampleInner } from "../toolkit/sample.ts";
import { copyBulk, storedBulk } from "./stored-reply.ts";

/** The most GETs answered together. The scheduler can't run other clients between them. */
const COMMANDS_MAX = 64;
/**
 * How many GETs to take ahead from each connection. It follows the length of the last run, because
 * the GETs after one that needs the usual path are put back, and taken again.
 */
const aheadMax = new WeakMap<Parser, number>();
const scratch = Buffer.alloc(16 * 1024);

/**
 * Answers a GET, and also the GETs that directly follow it, because dispatching and timing each
 * one, and a buffer for its reply, cost more than its lookup.
 */
export function getStored(args: Args, client: Client, following: Parser): Reply | undefined {
  const { counts } = client.server;
  const stored = client.keyspace.peek(toKey(args[1], client));
  if (stored === undefined) return undefined;
  let end = nextGet(args, client, following) && copyBulk(stored, scratch, 0);
  if (end === undefined) {
    const reply = storedBulk(stored);
    if (reply !== undefined) counts.hits += 1;
    return reply;
  }
  const ahead = takeAhead(args, client, following);
  const wanted = ahead.map((next) =>
    toEntry({ key: toKey(next[1], client), value: undefined }, 0, 0),
  );
  // Most of a lookup's time goes to cache misses, which overlap if the keys are known together.
  if (wanted.length > 1) client.keyspace.sourceHere([])?.replica.prefetch(wanted);
  let count = 1;
  for (const { key } of wanted) {
    const nextEnd = append(key, client, end);
    if (nextEnd === undefined) break;
    if (counts.sampler.isOn) {
      sampleInner(client, client.command as NamedCommand, ahead[count - 1] as Args, nextEnd - end);
    }
    end = nextEnd;
    count += 1;
  }
  while (ahead.length >= count) following.putBack(ahead.pop() as Args);
  aheadMax.set(following, Math.min(2 * count, COMMANDS_MAX - 1));
  counts.hits += count;
  counts.addCalls("GET", count - 1, 0);
  client.commands += count - 1;
  const reply = Buffer.allocUnsafe(end);
  scratch.copy(reply, 0, 0, end);
  return reply;
}

function takeAhead(first: Args, client: Client, following: Parser): Args[] {
  const ahead: Args[] = [];
  for (let left = aheadMax.get(following) ?? 1; left > 0; left--) {
    if (nextGet(first, client, following) === undefined) break;
    ahead.push(following.take() as Args);
  }
  return ahead;
}

function nextGet(first: Args, client: Client, following: Parser): Args | undefined {
  const next = following.peek();
  if (next === undefined || next instanceof Error || next.length !== 2 || next[0] !== first[0])
    return undefined;
  // An ACL rule such as `+get|name` allows only one key, so each GET needs its own check.
  if (client.token?.allowed?.has("get") === false) return undefined;
  return ALLOWS.nextGet(client) ? next : undefined;
}

function append(key: string, client: Client, start: number): number | undefined {
  try {
    const stored = client.keyspace.peek(key);
    return stored && copyBulk(stored, scratch, start);
  } catch (error) {
    // A key beyond the token's prefix ends the batch. That GET is refused when it is dispatched.
    if (error instanceof KvError) return undefined;
    throw error;
  }
}
