/** Runs the commands that the engine hands over at a leader: scripts, and those with `evaluate`. */
import type { Call } from "../api/call.ts";
import { refusal } from "../base/errors.ts";
import type { Interpreted, Interpreter, View } from "../engine/view.ts";
import { commandOf } from "./commands/table.ts";
import { errorReply, failsOneCommand } from "./errors.ts";
import { isNil, type Reply, toBytes } from "./reply.ts";
import { runScript } from "./scripts/run.ts";
import type { ScriptParts } from "./scripts/session.ts";

export function createInterpreter(parts: ScriptParts): Interpreter {
  return {
    admitsScript: (retry) => parts.server.scripts.pacer.admits(retry),
    run: (call, view) => (call.script ? runScript(call, view, parts) : evaluate(call, view, parts)),
  };
}

function evaluate(call: Call, view: View, { server }: ScriptParts): Interpreted {
  const { args, protocol, database } = call;
  let reply: Reply;
  try {
    const command = commandOf(args);
    if (command.evaluate === undefined) {
      throw refusal("invalid_request", `${command.typed} can't be forwarded; upgrade all nodes.`);
    }
    const session = { server, protocol, database, token: undefined };
    if (call.pins) {
      const pinned = command.pinned?.(args, session, view) ?? args;
      return { reply: JSON.stringify(pinned), messages: undefined };
    }
    reply = command.evaluate(args, session, view);
  } catch (error) {
    if (!failsOneCommand(error)) throw error;
    reply = errorReply(error);
  }
  return { reply: toBytes(reply), messages: undefined, isNil: isNil(reply) };
}
