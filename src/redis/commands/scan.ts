/** Commands that go through the keys; a token with a prefix sees its own. */
import { setImmediate as othersFirst } from "node:timers/promises";
import type { Client, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import { compileGlob, prefixOfGlob } from "../glob.ts";
import type { Words } from "../parser.ts";
import { array, bulk, integer, type Reply, ReplyError } from "../reply.ts";
import { toInteger } from "../words.ts";

/** A page of the store's list has the values too. */
const PAGE_MAX = 250;

export const SCANS: Commands = {
  scan: { arity: -2, needs: "read", run: scan },
  keys: { arity: 2, needs: "read", run: keys },
  dbsize: { arity: 1, needs: "read", run: count },
};

async function scan([, cursor = "", ...options]: Words, client: Client): Promise<Reply> {
  if (!/^\d{1,20}$/.test(cursor)) throw new ReplyError("ERR invalid cursor");
  let [pattern, limit, type] = ["*", 10, "string"];
  for (let at = 0; at < options.length; at += 2) {
    const [option, word] = [options[at]?.toUpperCase(), options[at + 1]];
    if (word === undefined) throw syntaxError();
    if (option === "MATCH") pattern = word;
    else if (option === "TYPE") type = word.toLowerCase();
    else if (option === "COUNT" && toInteger(word) > 0) limit = toInteger(word);
    else throw syntaxError();
  }
  const { cursors } = client.server;
  const { found, next } = await collect(client, pattern, cursors.keyOf(Number(cursor)), limit);
  const goesOn = next === null ? 0 : cursors.behind(next);
  return array([bulk(String(goesOn)), array(type === "string" ? found.map(bulk) : [])]);
}

async function keys([, pattern = ""]: Words, client: Client): Promise<Reply> {
  return array((await collect(client, pattern)).found.map(bulk));
}

async function count(_: Words, client: Client): Promise<Reply> {
  const { service } = client.server;
  if (service.partitioned !== undefined || client.token?.prefix) {
    return integer((await collect(client, "*")).found.length);
  }
  // It waits for the connection's writes, and refuses where this node knows nothing yet.
  await client.keyspace.list({ prefix: "", after: null, limit: 1 });
  return integer(service.status().keys);
}

/** Those of the next `limit` keys that match, and the key behind which more may follow. */
async function collect(
  client: Client,
  pattern: string,
  after: string | null = null,
  limit = Number.POSITIVE_INFINITY,
) {
  const [prefix, matches] = [prefixOfGlob(pattern), compileGlob(pattern)];
  const found: string[] = [];
  let next = after;
  for (let left = limit; ; await othersFirst()) {
    const page = await client.keyspace.list({
      prefix,
      after: next,
      limit: Math.min(left, PAGE_MAX),
    });
    for (const { key } of page.items) {
      if (pattern === "*" || matches(Buffer.from(key).toString("latin1"))) found.push(key);
    }
    ({ next } = page);
    left -= PAGE_MAX;
    if (next === null || left <= 0) return { found, next };
  }
}
