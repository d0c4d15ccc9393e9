/** Runs the commands that the engine hands over at a leader: scripts, and those with `evaluate`. */

import { refusal } from "#base/errors.ts";
import { ANYONE } from "#base/scheduling/scheduler.ts";
import { SLICE_MS } from "#base/scheduling/time-slice.ts";
import type { CalledScript, RedisCall } from "#core/contracts/requests/operations.ts";
import { kindOf, runsScript } from "#core/contracts/requests/transaction.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import type { Interpreted, View } from "#core/engine/view.ts";
import { LISTING_SCRIPT } from "../commands/keys/multi-listing.ts";
import { CALL_TAGS } from "../commands/scripting/functions.ts";
import { commandOf, lookUp } from "../commands/table/table.ts";
import { findFunction, sourceOf } from "../functions/stored-libraries.ts";
import { BudgetExceeded, type Run, type Script } from "../lua/run.ts";
import { runningMs } from "../lua/running-time.ts";
import { hasFlag } from "../lua/shebang.ts";
import { keyScopeOf, prefixOf } from "../pubsub/channels.ts";
import { errorReply, failsOneCommand } from "../resp/errors.ts";
import { isNil, type Reply, toBytes } from "../resp/reply.ts";
import { isCompileError, scriptOf } from "../scripts/cache.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { type InterpreterParts, type ScriptRun, ScriptSession } from "./script-session.ts";

export function createInterpreter(parts: InterpreterParts): Interpreter {
  return {
    admits(operations, retry) {
      const { scheduler } = parts.server.clock;
      if (!scheduler.isPaused) return scheduler.admits(retry, ANYONE);
      const account = scheduler.accountOf(kindOf(operations));
      return scheduler.admits(retry, account, runsScript(operations));
    },
    isFlooded: (operations, sinceMs) =>
      parts.server.clock.scheduler.isFlooded(kindOf(operations), sinceMs),
    // Charge the time to the command's name or to the script, not to the client. If many clients
    // each sent a slow command once, the scheduler would find no slow client to hold back.
    ran(operations, spentMs) {
      if (spentMs > SLICE_MS) parts.server.clock.scheduler.ran(kindOf(operations), spentMs);
    },
    isBrief,
    ended: () => parts.server.scripts.variables.resetAll(),
    run: (call, view) => (call.script ? runScript : evaluate)(call, view, parts),
  };
}

const BRIEF_ARGUMENTS_MAX = 32;

/**
 * Brief calls add a few members. A fast command that removes members may take long, as a pop with a
 * large count does, and so may an XADD with options, which can trim.
 */
function isBrief({ script, args }: RedisCall): boolean {
  if (script !== undefined || args.length > BRIEF_ARGUMENTS_MAX) return false;
  const command = lookUp(args);
  if (!command?.fast || command.removes || command.needs !== "write") return false;
  return command.typed !== "XADD" || args[2] === "*";
}

function evaluate(call: RedisCall, view: View, { server }: InterpreterParts): Interpreted {
  const { args, protocol, database } = call;
  let reply: Reply;
  let group: string | undefined;
  let isEmpty = false;
  try {
    const command = commandOf(args);
    if (command.kind === "plan" || command.kind === "script" || command.evaluate === undefined) {
      throw refusal("invalid_request", `${command.typed} can't be forwarded; upgrade all nodes.`);
    }
    const session = { server, protocol, database, token: call.grant };
    if (call.pins && command.kind === "view") {
      const pinned = command.blocking?.pinned?.(args, session, view) ?? args;
      return { reply: JSON.stringify(pinned), messages: undefined };
    }
    if (command.removes) view.work.startRemoval();
    reply = command.evaluate(args, session, view);
    if (command.kind === "view" && command.blocking !== undefined && isNil(reply)) {
      isEmpty = true;
      group = command.blocking.group?.(args);
    }
  } catch (error) {
    if (!failsOneCommand(error)) throw error;
    reply = errorReply(error);
  }
  if (call.writes) for (const key of call.keys) view.deleteIfExpired(key);
  return { reply: toBytes(reply), messages: undefined, isNil: isEmpty, group };
}

/**
 * Runs a script or function. Throws a refusal, so that nothing is applied, if the script is unknown
 * or over its budget.
 */
function runScript(call: RedisCall, view: View, parts: InterpreterParts): Interpreted {
  const named = call.script as CalledScript;
  const tag = named.sha[0];
  if (tag === CALL_TAGS.any || tag === CALL_TAGS.readOnly) {
    return runFunction(call, view, parts);
  }
  const isListing = named.sha === LISTING_SCRIPT.sha && !call.writes;
  const script = isListing ? LISTING_SCRIPT : find(named, parts.server.scripts);
  if (hasFlag(script.source, "allow-oom")) view.work.startRemoval();
  return runLua({ call, writes: call.writes, view, script, called: undefined }, parts);
}

function runFunction(call: RedisCall, view: View, parts: InterpreterParts): Interpreted {
  const tagged = (call.script as CalledScript).sha;
  const found = findFunction(view, tagged.slice(1));
  if (found === undefined) return { reply: "-ERR Function not found\r\n", messages: undefined };
  const { sha, flags, library, registeredName: name } = found;
  const onlyReads = flags.includes("no-writes");
  if (!onlyReads && tagged.startsWith(CALL_TAGS.readOnly)) {
    const reply = "-ERR Can not execute a script with write flag using *_ro command.\r\n";
    return { reply, messages: undefined };
  }
  if (flags.includes("allow-oom")) view.work.startRemoval();
  const writes = call.writes && !onlyReads;
  const instance = parts.server.scripts.variables.take(sha, keyScopeOf(call.grant), view);
  // The engine discards this run, and repeats it once the variables are committed.
  if (instance === undefined) return { reply: "", messages: undefined };
  const called = { name, ...instance, source: () => sourceOf(view, library) };
  return runLua({ call, writes, view, script: { sha, source: "" }, called }, parts);
}

type LuaRun = Pick<Run, "script" | "called"> & Omit<ScriptRun, "deadlineMs">;

function runLua(run: LuaRun, parts: InterpreterParts): Interpreted {
  const { call, writes, view, script, called } = run;
  const { scripts } = parts.server;
  const startedAtMs = runningMs();
  // The scripts of one MULTI share the budget, because nothing can run between them.
  const tally = view.work.scriptTally();
  // Extend the script's time allowance for each argument too. A script may look up every argument
  // and find nothing, and such lookups would otherwise earn it no time.
  tally.members += call.args.length;
  const deadlineMs = startedAtMs + scripts.parts.scriptTimeoutMs - tally.spentMs;
  const host = new ScriptSession({ call, writes, view, script, deadlineMs }, parts);
  const keysEnd = 1 + Number(call.args[0]);
  const [keys, args] = [call.args.slice(1, keysEnd), call.args.slice(keysEnd)];
  try {
    const { protocol } = call;
    if (script === LISTING_SCRIPT) return { reply: host.list(args, protocol), messages: undefined };
    const reply = scripts.lua.run({ script, called, keys, args, protocol, deadlineMs, host });
    if (call.script?.sendsSource && !called && !isCompileError(reply)) {
      scripts.cache.add(script, "eval", prefixOf(call.grant));
    }
    host.ended(reply);
    return { reply, messages: host.messages };
  } catch (error) {
    if (!(error instanceof BudgetExceeded)) throw error;
    if (script !== LISTING_SCRIPT) throw scripts.stopped(script, error.budget, host.allowanceMs);
    throw refusal(
      "too_large",
      "Listing the keys took too long, so nothing was changed; send the command outside MULTI.",
    );
  } finally {
    tally.spentMs += runningMs() - startedAtMs - host.allowanceMs;
  }
}

function find({ sha, source, sendsSource }: CalledScript, { cache }: Scripts): Script {
  // Recompute the hash of a source that another node has sent, because the script is compiled and
  // cached under that hash.
  if (source !== undefined) return sendsSource ? scriptOf(source) : { sha, source };
  const script = cache.get(sha);
  if (script !== undefined) return script;
  throw refusal("not_found", "The leader does not have the script; send it again.", { sha });
}
