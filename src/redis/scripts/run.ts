/** Runs one script at the leader, within its budget. */
import type { Call, CalledScript } from "../../api/call.ts";
import { refusal } from "../../base/errors.ts";
import type { Interpreted, View } from "../../engine/view.ts";
import { BudgetExceeded, type Script } from "../lua/lua.ts";
import { isCompileError, scriptOf } from "./cache.ts";
import type { Scripts } from "./scripts.ts";
import { type ScriptParts, ScriptSession } from "./session.ts";

/** Throws a refusal, so that nothing is applied, if the script is unknown or over its budget. */
export function runScript(call: Call, view: View, parts: ScriptParts): Interpreted {
  const { scripts } = parts.server;
  const script = find(call.script as CalledScript, scripts);
  const startedAtMs = performance.now();
  // The scripts of one MULTI share the budget, because nothing can run between them.
  const deadlineMs = startedAtMs + scripts.parts.scriptTimeoutMs - view.scriptMs;
  const host = new ScriptSession({ call, view, script, deadlineMs }, parts);
  const keysEnd = 1 + Number(call.args[0]);
  const [keys, args] = [call.args.slice(1, keysEnd), call.args.slice(keysEnd)];
  try {
    const { protocol } = call;
    const reply = scripts.lua.run({ script, keys, args, protocol, deadlineMs, host });
    host.checkBudget();
    if (call.script?.sendsSource && !isCompileError(reply)) scripts.cache.add(script, "eval");
    return { reply, messages: host.messages };
  } catch (error) {
    throw error instanceof BudgetExceeded ? scripts.stopped(script, error.budget) : error;
  } finally {
    const elapsedMs = performance.now() - startedAtMs;
    view.scriptMs += elapsedMs;
    scripts.pacer.spent(elapsedMs);
  }
}

function find({ sha, source, sendsSource }: CalledScript, { cache }: Scripts): Script {
  // Another node's word is not taken for the hash, under which the script is compiled and kept.
  if (source !== undefined) return sendsSource ? scriptOf(source) : { sha, source };
  const script = cache.get(sha);
  if (script !== undefined) return script;
  throw refusal("not_found", "The leader does not have the script; send it again.", { sha });
}
