/** EVAL and SCRIPT. A script runs at the leader (../interpreter). */

import { checkJoined } from "#core/contracts/interfaces/peers.ts";
import type { CalledScript, Grant } from "#core/contracts/requests/operations.ts";
import { beyondPrefix, isConfined } from "../../../security/scope.ts";
import type { Script } from "../../lua/run.ts";
import { hasFlag } from "../../lua/shebang.ts";
import { prefixOf, SHARD_TAG } from "../../pubsub/channels.ts";
import { mayNotRun, RefusalWithSentence } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  fail,
  fromBytes,
  integer,
  OK,
  type Reply,
  ReplyError,
} from "../../resp/reply.ts";
import { isCompileError, scriptOf } from "../../scripts/cache.ts";
import type { Client, NamedCommand, NodeSession, Plan } from "../../session/client.ts";
import type { Found } from "../../session/keyspace.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { callBy } from "../toolkit/plans.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const SHA_LENGTH = 40;

/** Starting a script needs only `read`. The token's role is checked for each command in it. */
const SCRIPT = { kind: "script", arity: -3, needs: "read" } as const;

export const SCRIPTS = inGroup("scripting", {
  eval: {
    summary: "Runs Lua code atomically at the leader.",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
    since: "2.6.0",
    ...SCRIPT,
    plan: (args: Args, session: NodeSession) => bySource(args, session, true),
  },
  eval_ro: {
    summary: "Like EVAL, but refuses writes.",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
    since: "7.0.0",
    flags: ["readonly"],
    keyFlags: ["RO access"],
    ...SCRIPT,
    plan: (args: Args, session: NodeSession) => bySource(args, session, false),
  },
  evalsha: {
    summary: "Runs a loaded script.",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
    since: "2.6.0",
    ...SCRIPT,
    prepare,
    plan: (args: Args, session: NodeSession) => bySha(args, session, true),
  },
  evalsha_ro: {
    summary: "Like EVALSHA, but refuses writes.",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
    since: "7.0.0",
    flags: ["readonly"],
    keyFlags: ["RO access"],
    ...SCRIPT,
    prepare,
    plan: (args: Args, session: NodeSession) => bySha(args, session, false),
  },
  script: {
    summary: "Manages loaded scripts.",
    since: "2.6.0",
    helpSince: "5.0.0",
  },
  "script|load": {
    summary: "Stores a script for EVALSHA and returns its digest.",
    syntax: "script",
    since: "2.6.0",
    ...atNode(3, load, { prepare: loadEarly }),
  },
  "script|exists": {
    summary: "Reports which of the scripts are loaded.",
    syntax: "sha1 [sha1 ...]",
    since: "2.6.0",
    ...atNode(-3, exists),
  },
  "script|flush": {
    summary: "Forgets all loaded scripts.",
    syntax: "[ASYNC | SYNC]",
    since: "2.6.0",
    ...atNode(-2, flush, {
      needs: "write",
      check: (_, { server }) => checkJoined(server.peers),
    }),
  },
  "script|kill": {
    summary: "Has nothing to stop, because a script ends when its budget is spent.",
    since: "2.6.0",
    ...atNode(2, kill, { needs: "write" }),
  },
});

/**
 * The EVAL commands that added their script to the cache. If a pipeline plans such a command again,
 * its script still counts as new.
 */
const introducing = new WeakSet<Args>();

function bySource(args: Args, session: NodeSession, mayWrite: boolean): Plan {
  const { cache } = session.server.scripts;
  const script = scriptOf(args[1] ?? "");
  const isNew = cache.get(script.sha) === undefined || introducing.has(args);
  const plan = scriptPlan({ ...script, sendsSource: isNew }, args, session, mayWrite);
  if (!isNew) return plan;
  introducing.add(args);
  // Cache the script now, as an EVALSHA in the same pipeline or MULTI is planned before this runs.
  cache.add(script, "eval", prefixOf(session.token));
  function reply(results: readonly Found[]): Reply {
    if (isCompileError(results[0]?.value ?? "")) cache.forget(script.sha);
    else cache.announce(script, prefixOf(session.token));
    return plan.reply(results, session);
  }
  return { operations: plan.operations, reply };
}

function bySha(args: Args, session: NodeSession, mayWrite: boolean): Plan {
  const script = find(args[1] ?? "", session);
  if (script === undefined) throw new ReplyError("NOSCRIPT No matching script. Please use EVAL.");
  const called = { sha: script.sha, source: script.source, sendsSource: false };
  return scriptPlan(called, args, session, mayWrite);
}

function find(sha: string, { server }: NodeSession): Script | undefined {
  const { cache } = server.scripts;
  return cache.get(sha) ?? (sha.length === SHA_LENGTH ? cache.get(sha.toLowerCase()) : undefined);
}

/** Whether the command's name, or the flags of its script, rule out writes. */
export function isReadOnlyScript(
  { typed, flags }: NamedCommand,
  [, script = ""]: Args,
  session: NodeSession,
): boolean {
  if (flags?.includes("readonly")) return true;
  if (typed === "EVALSHA") return hasFlag(find(script, session)?.source ?? "", "no-writes");
  return typed === "EVAL" && hasFlag(script, "no-writes");
}

function prepare([, sha = ""]: Args, client: Client): Promise<void> | undefined {
  if (sha.length !== SHA_LENGTH || find(sha, client) !== undefined) return undefined;
  return client.server.scripts.cache.fetch(sha.toLowerCase());
}

export function scriptPlan(
  script: CalledScript & Script,
  args: Args,
  session: NodeSession,
  mayWrite: boolean,
): Plan {
  const { token } = session;
  const keys = declaredKeys(args, session);
  const writes = mayWrite && token?.role !== "read" && !hasFlag(script.source, "no-writes");
  const call = callBy(session, { keys, args: args.slice(2), writes }, script);
  return { operations: [call], reply: (results) => publishAndReply(results, session) };
}

function declaredKeys(args: Args, session: NodeSession): string[] {
  const count = toInteger(args[2]);
  if (count > args.length - 3) {
    fail("Number of keys can't be greater than number of args");
  }
  if (count < 0) fail("Number of keys can't be negative");
  const keys: string[] = [];
  for (let at = 3; at < 3 + count; at++) {
    // Libraries pass an empty string for a key that the script will not use.
    if (args[at] !== "") keys.push(toKey(args[at], session));
  }
  return keys;
}

function publishAndReply([found = {}]: readonly Found[], { server }: NodeSession): Reply {
  const { value = "", messages } = found;
  for (let at = 0; messages !== undefined && at < messages.length; at += 2) {
    const kind = messages[at] === SHARD_TAG ? "shard" : "channel";
    if (kind === "shard") at += 1;
    server.channels.publish(messages[at] ?? "", messages[at + 1] ?? "", kind);
  }
  return fromBytes(value);
}

async function load([, , source = ""]: Args, { server, token }: Client): Promise<Reply> {
  const { scripts } = server;
  const script = scriptOf(source);
  await server.clock.scheduler.turn(true);
  const error = scripts.compile(script);
  if (error !== undefined) return fromBytes(error);
  await scripts.cache.load(script, prefixOf(token));
  return bulk(script.sha);
}

/**
 * Loads the script at the start of EXEC, because a later EVALSHA in the MULTI runs before the
 * queued SCRIPT LOAD does. Errors are ignored here, as the queued command reports them.
 */
async function loadEarly(args: Args, client: Client): Promise<void> {
  await load(args, client).catch(() => {});
}

async function exists(args: Args, client: Client): Promise<Reply> {
  const replies: Reply[] = [];
  for (const sha of args.slice(2)) {
    await prepare(["", sha], client);
    replies.push(integer(find(sha, client) !== undefined));
  }
  return array(replies);
}

async function flush(args: Args, { server, token }: Client): Promise<Reply> {
  checkSharedWrite(args, token);
  if (!/^(a?sync)?$/i.test(args.slice(2).join(" "))) {
    fail("SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  await server.scripts.cache.flush();
  return OK;
}

/** Throws unless the token may run a subcommand that changes what all tokens share. */
export function checkSharedWrite([parent, subcommand]: Args, token: Grant | undefined): void {
  if (token === undefined || !isConfined(token)) return;
  const name = `${parent}|${subcommand}`.toLowerCase();
  throw new RefusalWithSentence(mayNotRun(token.name, name), beyondPrefix(token));
}

/** SCRIPT KILL never finds a script: a node answers nothing while one runs, and stops it itself. */
export function kill(): Reply {
  throw new ReplyError("NOTBUSY No scripts in execution right now.");
}
