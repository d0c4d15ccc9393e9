/** The fast path of GET, which copies values from the local replica into the reply. */

import { KvError } from "#base/errors.ts";
import type { Args, Parser } from "../../resp/parser.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Client, NamedCommand } from "../../session/client.ts";
import { ALLOWS } from "../../session/shortcuts.ts";
import { toKey } from "../toolkit/arguments.ts";
import { sampleInner } from "../toolkit/sample.ts";
import { copyBulk, storedBulk } from "./stored-reply.ts";

/** The most GETs answered together. The scheduler can't run other clients between them. */
const COMMANDS_MAX = 64;
const scratch = Buffer.alloc(16 * 1024);

/**
 * Answers a GET, and also the GETs that directly follow it, because dispatching and timing each
 * one, and a buffer for its reply, cost more than its lookup.
 */
export function getStored(args: Args, client: Client, following: Parser): Reply | undefined {
  const { counts } = client.server;
  const stored = client.keyspace.peek(toKey(args[1], client));
  if (stored === undefined) return undefined;
  let next = nextGet(args, client, following);
  let end = next && copyBulk(stored, scratch, 0);
  if (end === undefined) {
    const reply = storedBulk(stored);
    if (reply !== undefined) counts.hits += 1;
    return reply;
  }
  let count = 1;
  for (; next !== undefined && count < COMMANDS_MAX; count++) {
    const nextEnd = append(next, client, end);
    if (nextEnd === undefined) break;
    if (counts.sampler.isOn)
      sampleInner(client, client.command as NamedCommand, next, nextEnd - end);
    end = nextEnd;
    following.take();
    next = nextGet(args, client, following);
  }
  counts.hits += count;
  counts.addCalls("GET", count - 1, 0);
  client.commands += count - 1;
  const reply = Buffer.allocUnsafe(end);
  scratch.copy(reply, 0, 0, end);
  return reply;
}

function nextGet(first: Args, client: Client, following: Parser): Args | undefined {
  const next = following.peek();
  if (next === undefined || next instanceof Error || next.length !== 2 || next[0] !== first[0])
    return undefined;
  // An ACL rule such as `+get|name` allows only one key, so each GET needs its own check.
  if (client.token?.allowed?.has("get") === false) return undefined;
  return ALLOWS.nextGet(client) ? next : undefined;
}

function append(args: Args, client: Client, start: number): number | undefined {
  try {
    const stored = client.keyspace.peek(toKey(args[1], client));
    return stored && copyBulk(stored, scratch, start);
  } catch (error) {
    // A key beyond the token's prefix ends the batch. That GET is refused when it is dispatched.
    if (error instanceof KvError) return undefined;
    throw error;
  }
}
