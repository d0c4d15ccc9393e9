/** Commands that iterate over keys. A token with a prefix sees only its own keys. */

import { compileKeyGlob, prefixOfGlob } from "#base/keyspace/glob.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import { KeysAtStart } from "#core/entries/moments/keys-at-start.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  fail,
  integer,
  joined,
  joinedInSlices,
  keyBulk,
  type Reply,
} from "../../resp/reply.ts";
import type { Client, InScript } from "../../session/client.ts";
import { toInteger } from "../toolkit/arguments.ts";
import { atNode, inGroup, typeNameOf } from "../toolkit/shapes.ts";
import { LISTS_KEYS } from "./multi-listing.ts";
import { listedPrefix, walkInScript } from "./script-listing.ts";

/** The most keys in one page, which takes well under one time slice. */
const PAGE_MAX = 250;
/**
 * A pattern longer than this can take milliseconds on one long key, so it is matched one key at a
 * time.
 */
const SHORT_PATTERN = 128;

interface Range {
  readonly pattern: string;
  readonly after: string | null;
  readonly limit: number;
  readonly type?: string | undefined;
}

const ALL = { pattern: "*", after: null, limit: Number.POSITIVE_INFINITY };

export const SCANS = inGroup("generic", {
  scan: {
    summary: "Lists keys in order, page by page.",
    syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
    since: "2.8.0",
    ...atNode(-2, scan, { ...LISTS_KEYS, inScript: scanInScript }),
  },
  keys: {
    summary: "Lists the keys that match a glob, in one reply.",
    syntax: "pattern",
    since: "1.0.0",
    categories: ["keyspace", "dangerous"],
    ...atNode(2, keys, { ...LISTS_KEYS, inScript: keysInScript }),
  },
  dbsize: {
    summary: "Counts the database's keys.",
    since: "1.0.0",
    group: "server",
    fast: true,
    categories: ["keyspace"],
    ...atNode(1, count, { ...LISTS_KEYS, inScript: countInScript }),
  },
});

export function toCursor(arg = ""): number {
  if (!/^\d{1,20}$/.test(arg)) fail("invalid cursor");
  return Number(arg);
}

/** Parses what follows the cursor. */
export function scanOptionsOf(options: Args, of: "keys" | "fields" | "members") {
  let pattern = "*";
  let limit = 10;
  let values = true;
  let type: string | undefined;
  for (let at = 0; at < options.length; at++) {
    const option = options[at]?.toUpperCase();
    if (option === "NOVALUES") {
      if (of !== "fields") fail("NOVALUES option can only be used in HSCAN");
      values = false;
      continue;
    }
    const arg = options[++at];
    if (arg === undefined) throw syntaxError();
    if (option === "MATCH") pattern = arg;
    else if (option === "TYPE" && of === "keys") type = arg.toLowerCase();
    else if (option === "COUNT" && toInteger(arg) > 0) limit = toInteger(arg);
    else throw syntaxError();
  }
  return { pattern, limit, type, values };
}

async function scan(args: Args, client: Client): Promise<Reply> {
  const cursor = toCursor(args[1]);
  const { pattern, limit, type } = scanOptionsOf(args.slice(2), "keys");
  const { cursors } = client.server;
  const after = await cursors.find(cursor, client.token?.prefix);
  const { next, parts } = await listKeys(client, { pattern, after, limit, type });
  const onward = next === null ? 0 : cursors.after(next, client.token?.prefix);
  return joinedInSlices(["*2\r\n", bulk(String(onward)), ...parts], client.slice(UNSTOPPABLE));
}

async function keys([, pattern = ""]: Args, client: Client): Promise<Reply> {
  const { parts } = await listKeys(client, { ...ALL, pattern });
  return joinedInSlices(parts, client.slice(UNSTOPPABLE));
}

async function count(_: Args, client: Client): Promise<Reply> {
  const { service } = client.server;
  const hasCount = service.partitioned === undefined && !client.token?.prefix;
  if (hasCount) await client.keyspace.untilCountable();
  if (!hasCount || service.countsHiddenKeys(client.database)) {
    let total = 0;
    await walk(client, ALL, (page) => {
      total += page.length;
    });
    return integer(total);
  }
  return integer(service.databaseStats(client.database).keys);
}

/** Encodes an array reply page by page, because encoding a million keys at once takes too long. */
async function listKeys(client: Client, range: Range) {
  const pages: Reply[] = [];
  let length = 0;
  const next = await walk(client, range, (page) => {
    length += page.length;
    if (page.length > 0) pages.push(joined(page.map(keyBulk)));
  });
  return { next, parts: [`*${length}\r\n`, ...pages] };
}

/**
 * Passes the matches among the next `limit` keys to `take`, a page at a time. Returns the key after
 * which to continue.
 */
async function walk(client: Client, range: Range, take: (page: readonly string[]) => void) {
  const { pattern, type } = range;
  const { keyspace, database } = client;
  const signal = client.whileOpen();
  let slice = client.slice(signal);
  // Yield first, so that only one scan runs in each turn, however many clients ask for one.
  await slice.next();
  const prefix = prefixOfGlob(pattern);
  const matches = compileKeyGlob(pattern);
  const step = pattern.length > SHORT_PATTERN ? 1 : PAGE_MAX;
  async function takeMatches(keys: readonly string[]): Promise<void> {
    for (let from = 0; from === 0 || from < keys.length; from += step) {
      take(keys.slice(from, from + step).filter(matches));
      if (slice.over) await slice.next();
    }
  }
  using atStart = range.limit === ALL.limit ? await keysAtStart(client, prefix) : undefined;
  let { after } = range;
  for (let left = range.limit, pages = 0; ; pages++) {
    // One page is an ordinary read, and a longer walk is background work.
    if (pages === 1) slice = client.server.clock.scheduler.pacer.slice(signal);
    const limit = Math.min(left, PAGE_MAX);
    const page = await keyspace.list(database, { prefix, after, limit, values: false });
    const items = page.items.filter((item) => type === undefined || typeNameOf(item) === type);
    after = page.next;
    left -= page.items.length;
    await takeMatches(atStart?.corrected(items, after) ?? items.map(({ key }) => key));
    if (after === null || left <= 0) break;
  }
  for (const deleted of atStart?.deleted(PAGE_MAX) ?? []) await takeMatches(deleted);
  return after;
}

/** Returns undefined if the pages will not come from a local replica with all earlier writes. */
async function keysAtStart({ keyspace, database, token, server }: Client, prefix: string) {
  // Wait before the start, or each key that is written during the sort would have to be remembered.
  await keyspace.sourceHere([])?.replica.indexes.untilKeyOrder(server.clock.scheduler.pacer);
  await keyspace.passBarrier();
  const source = keyspace.sourceHere([]);
  const prefixes = [prefix, token?.prefix ?? ""].map((one) => storedPrefix(database, one));
  return source && new KeysAtStart(source.replica, source.clockMs(), prefixes);
}

function scanInScript(args: Args, script: InScript): Reply {
  const cursor = toCursor(args[1]);
  const prefix = script.token?.prefix;
  const { pattern, limit, type } = scanOptionsOf(args.slice(2), "keys");
  const { keys, next } = walkInScript(script, pattern, script.keyOfCursor(cursor), limit);
  const typeOf = (key: string) =>
    typeNameOf({ value: "", type: script.view.listed(storedKey(script.database, key))?.type });
  const found = type === undefined ? keys : keys.filter((key) => typeOf(key) === type);
  const onward = next === null ? 0 : script.server.cursors.after(next, prefix);
  return array([bulk(String(onward)), array(found.map(keyBulk))]);
}

function keysInScript([, pattern = ""]: Args, script: InScript): Reply {
  return array(walkInScript(script, pattern).keys.map(keyBulk));
}

function countInScript(_: Args, script: InScript): Reply {
  return integer(script.view.listing.count(listedPrefix(script)));
}
