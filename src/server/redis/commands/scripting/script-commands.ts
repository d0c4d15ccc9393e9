/** The commands that a script may call besides those on keys. */

import { compileGlob, compileKeyGlob, prefixOfGlob } from "#base/glob.ts";
import type { View } from "#core/engine/view.ts";
import { clientKey, storedKey } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import { beyondPrefix } from "../../../security/scope.ts";
import { prefixOf } from "../../pubsub/channels.ts";
import type { ChannelKind, Kind } from "../../pubsub/envelope.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulk, echoed, fail, integer, keyBulk, OK, type Reply } from "../../resp/reply.ts";
import type { NamedCommand, Session } from "../../session/client.ts";
import { Cursors } from "../../session/cursors.ts";
import { ping } from "../clients/session.ts";
import { waitForDisksInScript, waitInScript } from "../clients/wait.ts";
import { pickByRank } from "../keys/random-key.ts";
import { scanOptionsOf, toCursor } from "../keys/scan.ts";
import { info, time } from "../server/info.ts";
import { toDatabase } from "../toolkit/arguments.ts";
import { typeNameOf } from "../toolkit/shapes.ts";

export interface InScript extends Session {
  database: number;
  readonly view: View;
  /** Publishes the message after the commit, and returns the number of local subscribers. */
  publish(channel: string, message: string, kind: ChannelKind): number;
  /** Stops the script if its time is up. */
  checkTime(): void;
}

export const SCRIPT_COMMANDS = new Map<string, (args: Args, script: InScript) => Reply>([
  ["PING", ping],
  ["ECHO", ([, arg = ""]) => echoed(arg)],
  ["TIME", time],
  ["SELECT", select],
  ["PUBLISH", (args, script) => publish(args, script, "channel")],
  ["SPUBLISH", (args, script) => publish(args, script, "shard")],
  ["KEYS", ([, pattern = ""], script) => array(walk(script, pattern).keys.map(keyBulk))],
  ["DBSIZE", (_, script) => integer(script.view.listing.count(listedPrefix(script)))],
  ["SCAN", scan],
  ["RANDOMKEY", (_, script) => pickByRank(script, script.view, listedPrefix(script))],
  ["INFO", info],
  ["WAIT", waitInScript],
  ["WAITAOF", waitForDisksInScript],
  ["PUBSUB NUMSUB", (args, script) => countSubscribers("channel", args, script)],
  ["PUBSUB CHANNELS", (args, script) => array(subscribed("channel", args, script).map(echoed))],
  ["PUBSUB SHARDNUMSUB", (args, script) => countSubscribers("shard", args, script)],
  ["PUBSUB SHARDCHANNELS", (args, script) => array(subscribed("shard", args, script).map(echoed))],
  ["PUBSUB NUMPAT", countPatterns],
]);

export function runsInScripts({ kind, typed }: NamedCommand): boolean {
  return kind === "plan" || kind === "view" || SCRIPT_COMMANDS.has(typed);
}

/** A script can't wait for other nodes, so it sees only the leader's subscribers. */
function countSubscribers(kind: Kind, [, , ...names]: Args, { server, token }: InScript): Reply {
  const prefix = prefixOf(token);
  if (token && names.some((name) => !name.startsWith(prefix))) throw beyondPrefix(token);
  const local = server.channels.local[kind];
  return array(names.flatMap((name) => [echoed(name), integer(local.get(name)?.size ?? 0)]));
}

function countPatterns(args: Args, script: InScript): Reply {
  const { size } = script.server.channels.local.pattern;
  return integer(script.token?.prefix ? subscribed("pattern", args, script).length : size);
}

function subscribed(kind: Kind, [, , pattern = "*"]: Args, script: InScript): string[] {
  const { channels } = script.server;
  channels.check([pattern]);
  const [prefix, matches] = [prefixOf(script.token), compileGlob(pattern)];
  return [...channels.local[kind].keys()].filter((name) => {
    script.checkTime();
    return name.startsWith(prefix) && matches(name);
  });
}

/** The database changes only for the rest of the script. */
function select([, arg]: Args, script: InScript): Reply {
  script.database = toDatabase(arg);
  return OK;
}

function publish([, channel = "", message = ""]: Args, script: InScript, kind: ChannelKind): Reply {
  const { token } = script;
  if (token && !channel.startsWith(prefixOf(token))) throw beyondPrefix(token);
  script.server.channels.checkPublish(channel);
  return integer(script.publish(channel, message, kind));
}

const cursors = new Cursors();

function scan(args: Args, script: InScript): Reply {
  const [cursor, prefix] = [toCursor(args[1]), script.token?.prefix];
  const { pattern, limit, type } = scanOptionsOf(args.slice(2), "keys");
  const { keys, next } = walk(script, pattern, cursors.keyOf(cursor, prefix), limit);
  const typeOf = (key: string) =>
    typeNameOf({ value: "", type: script.view.listed(storedKey(script.database, key))?.type });
  const found = type === undefined ? keys : keys.filter((key) => typeOf(key) === type);
  const onward = next === null ? 0 : cursors.after(next, prefix);
  return array([bulk(String(onward)), array(found.map(keyBulk))]);
}

/** The stored prefix of the keys that start like this, and that the script may list. */
function listedPrefix({ view, database, token }: InScript, wanted = ""): string {
  if (view.partition !== undefined) {
    fail("A script can't list the keys of a partitioned cluster; pass them to it as KEYS.");
  }
  const allowed = token?.prefix ?? "";
  const prefix = allowed.startsWith(wanted) ? allowed : wanted;
  if (token && !prefix.startsWith(allowed)) throw beyondPrefix(token);
  return storedPrefix(database, prefix);
}

/** Returns the matches among the next `limit` keys, and the key after which to continue. */
function walk(script: InScript, pattern: string, after: string | null = null, limit = Infinity) {
  const { view } = script;
  const matches = compileKeyGlob(pattern);
  const keys: string[] = [];
  let left = limit;
  for (const key of view.listing.from(listedPrefix(script, prefixOfGlob(pattern)), after ?? "")) {
    if (key === after) continue;
    script.checkTime();
    view.work.foundKey(key);
    if (matches(clientKey(key)) && view.listed(key)) keys.push(clientKey(key));
    if (--left === 0) return { keys, next: key };
  }
  return { keys, next: null };
}
