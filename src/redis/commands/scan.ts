/** Commands that iterate over keys. A token with a prefix sees only its own keys. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { pushAll } from "../../base/arrays.ts";
import { compareKeys } from "../../entries/key-order.ts";
import { toInteger } from "../arguments.ts";
import type { Client, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import { compileGlob, prefixOfGlob } from "../glob.ts";
import type { Args } from "../parser.ts";
import { array, bulk, integer, type Reply, ReplyError } from "../reply.ts";
import type { Rewind } from "../rewind.ts";

/** Pages are small because the store's list includes the values. */
const PAGE_MAX = 250;

interface Range {
  readonly pattern: string;
  readonly after: string | null;
  readonly limit: number;
}

const ALL: Range = { pattern: "*", after: null, limit: Number.POSITIVE_INFINITY };

export const SCANS: Commands = {
  scan: { arity: -2, needs: "read", lists: true, run: scan },
  keys: { arity: 2, needs: "read", lists: true, run: keys },
  dbsize: { arity: 1, needs: "read", lists: true, run: count },
};

async function scan(
  [, cursor = "", ...options]: Args,
  client: Client,
  rewind?: Rewind,
): Promise<Reply> {
  if (!/^\d{1,20}$/.test(cursor)) throw new ReplyError("ERR invalid cursor");
  let [pattern, limit, type] = ["*", 10, "string"];
  for (let at = 0; at < options.length; at += 2) {
    const [option, arg] = [options[at]?.toUpperCase(), options[at + 1]];
    if (arg === undefined) throw syntaxError();
    if (option === "MATCH") pattern = arg;
    else if (option === "TYPE") type = arg.toLowerCase();
    else if (option === "COUNT" && toInteger(arg) > 0) limit = toInteger(arg);
    else throw syntaxError();
  }
  const { cursors } = client.server;
  const after = cursors.keyOf(Number(cursor));
  const { found, next } = await collect(client, rewind, { pattern, after, limit });
  const nextCursor = next === null ? 0 : cursors.after(next);
  return array([bulk(String(nextCursor)), array(type === "string" ? found.map(bulk) : [])]);
}

async function keys([, pattern = ""]: Args, client: Client, rewind?: Rewind): Promise<Reply> {
  return array((await collect(client, rewind, { ...ALL, pattern })).found.map(bulk));
}

async function count(_: Args, client: Client, rewind?: Rewind): Promise<Reply> {
  const { service } = client.server;
  if (service.partitioned !== undefined || client.token?.prefix) {
    return integer((await collect(client, rewind, ALL)).found.length);
  }
  await client.keyspace.untilCountable();
  const added = rewind ? rewind.made.size - rewind.removed.size : 0;
  // Other clients may have deleted the added keys since.
  return integer(Math.max(0, service.status().keys - added));
}

/** Returns the matches among the next `limit` keys, and the key after which to continue. */
async function collect(client: Client, rewind: Rewind | undefined, range: Range) {
  const { pattern, after } = range;
  const glob = compileGlob(pattern);
  const matches = (key: string) => pattern === "*" || glob(Buffer.from(key).toString("latin1"));
  const { found, next } = await walk(client, range, matches);
  if (rewind === undefined) return { found, next };
  // A MULTI may contain thousands of scans, and each iterates over all keys that it deletes.
  await ownTurn();
  const isInPage = (key: string) =>
    (after === null || compareKeys(key, after) > 0) &&
    (next === null || compareKeys(key, next) <= 0);
  const removed = [...rewind.removed].filter((key) => isInPage(key) && matches(key));
  const kept = found.filter((key) => !rewind.made.has(key) && !rewind.removed.has(key));
  return { found: [...kept, ...removed].sort(compareKeys), next };
}

/** Resolves when the step that is last in the queue may run. */
let lastTurn = Promise.resolve();

/**
 * Resolves in a turn of the event loop in which no other scan continues. However many scans are
 * pipelined or run on other connections, heartbeats and writes wait for one page at most.
 */
function ownTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => nextTurn());
  return lastTurn;
}

async function walk(client: Client, range: Range, matches: (key: string) => boolean) {
  const prefix = prefixOfGlob(range.pattern);
  const found: string[] = [];
  let { after } = range;
  for (let left = range.limit; ; ) {
    await ownTurn();
    const page = await client.keyspace.list({ prefix, after, limit: Math.min(left, PAGE_MAX) });
    pushAll(found, page.items.map(({ key }) => key).filter(matches));
    after = page.next;
    left -= PAGE_MAX;
    if (after === null || left <= 0) return { found, next: after };
  }
}
