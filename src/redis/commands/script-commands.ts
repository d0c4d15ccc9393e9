/** The commands that a script may call besides those on keys. */

import { compileGlob, compileKeyGlob, prefixOfGlob } from "../../base/glob.ts";
import { systemRandom } from "../../base/random.ts";
import { toByteString } from "../../base/utf8.ts";
import type { View } from "../../engine/view.ts";
import { clientKey, storedKey } from "../../entries/databases.ts";
import { storedPrefix } from "../../entries/internal-keys.ts";
import { beyondPrefix } from "../../security/scope.ts";
import { prefixOf } from "../pubsub/channels.ts";
import type { ChannelKind, Kind } from "../pubsub/envelope.ts";
import type { Args } from "../resp/parser.ts";
import {
  array,
  bulk,
  echoed,
  integer,
  keyBulk,
  nil,
  OK,
  type Reply,
  ReplyError,
} from "../resp/reply.ts";
import type { NamedCommand, Session } from "../session/client.ts";
import { Cursors } from "../session/cursors.ts";
import { toDatabase } from "./arguments.ts";
import { info, time } from "./info.ts";
import { descend } from "./random-key.ts";
import { scanOptionsOf, toCursor } from "./scan.ts";
import { ping } from "./session.ts";
import { typeNameOf } from "./shapes.ts";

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
  ["KEYS", ([, pattern = ""], script) => array(walk(script, { pattern }).keys.map(keyBulk))],
  ["DBSIZE", (_, script) => integer(walk(script, { pattern: "*" }).keys.length)],
  ["SCAN", scan],
  ["RANDOMKEY", randomKey],
  ["INFO", info],
  ["PUBSUB NUMSUB", (args, script) => countSubscribers("channel", args, script)],
  ["PUBSUB CHANNELS", (args, script) => array(subscribed("channel", args, script).map(echoed))],
  ["PUBSUB SHARDNUMSUB", (args, script) => countSubscribers("shard", args, script)],
  ["PUBSUB SHARDCHANNELS", (args, script) => array(subscribed("shard", args, script).map(echoed))],
  ["PUBSUB NUMPAT", (args, script) => integer(subscribed("pattern", args, script).length)],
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

function subscribed(kind: Kind, [, , pattern = "*"]: Args, script: InScript): string[] {
  const { channels } = script.server;
  channels.check([pattern]);
  const [prefix, matches] = [prefixOf(script.token), compileGlob(pattern)];
  return [...channels.local[kind].keys()].filter((name) => {
    script.checkTime();
    return name.startsWith(prefix) && matches(name);
  });
}

function randomKey(_: Args, script: InScript): Reply {
  const descent = descend(script.token?.prefix ?? "", systemRandom);
  let step = descent.next();
  while (!step.done) {
    const [wanted, from, keysMax] = step.value;
    const after = from === null ? null : storedKey(script.database, from);
    step = descent.next(walk(script, { pattern: "*", wanted, after, keysMax }).keys);
  }
  return step.value === undefined ? nil(script.protocol) : keyBulk(step.value);
}

/** The database changes only for the rest of the script. */
function select([, arg]: Args, script: InScript): Reply {
  script.database = toDatabase(arg);
  return OK;
}

function publish([, channel = "", message = ""]: Args, script: InScript, kind: ChannelKind): Reply {
  const { token } = script;
  if (token && !channel.startsWith(toByteString(token.prefix))) throw beyondPrefix(token);
  script.server.channels.checkPublish(channel, undefined, kind);
  return integer(script.publish(channel, message, kind));
}

const cursors = new Cursors();

function scan(args: Args, script: InScript): Reply {
  const [cursor, prefix] = [toCursor(args[1]), script.token?.prefix];
  const { pattern, limit, type } = scanOptionsOf(args.slice(2), "keys");
  const { keys, next } = walk(script, { pattern, limit, after: cursors.keyOf(cursor, prefix) });
  const typeOf = (key: string) =>
    typeNameOf(script.view.outline(storedKey(script.database, key)) ?? {});
  const found = type === undefined ? keys : keys.filter((key) => typeOf(key) === type);
  const onward = next === null ? 0 : cursors.after(next, prefix);
  return array([bulk(String(onward)), array(found.map(keyBulk))]);
}

interface Range {
  readonly pattern: string;
  readonly after?: string | null;
  readonly limit?: number;
  /** The prefix to search, if not that of the pattern. */
  readonly wanted?: string;
  readonly keysMax?: number;
}

/** Returns the matches among the next `limit` keys, and the key after which to continue. */
function walk(script: InScript, { pattern, after = null, limit = Infinity, ...more }: Range) {
  const { view, database, token } = script;
  if (view.partition !== undefined) {
    throw new ReplyError(
      "ERR A script can't list the keys of a partitioned cluster; pass them to it as KEYS.",
    );
  }
  const [wanted, allowed] = [more.wanted ?? prefixOfGlob(pattern), token?.prefix ?? ""];
  const prefix = allowed.startsWith(wanted) ? allowed : wanted;
  if (token && !prefix.startsWith(allowed)) throw beyondPrefix(token);
  const glob = compileKeyGlob(pattern);
  const matches = (key: string) => glob(clientKey(key));
  const keys: string[] = [];
  let left = limit;
  const range = { prefix: storedPrefix(database, prefix), after };
  for (const { key, exists } of view.walk(range, matches)) {
    script.checkTime();
    if (exists) keys.push(clientKey(key));
    if (--left === 0 || keys.length === more.keysMax) return { keys, next: key };
  }
  return { keys, next: null };
}
