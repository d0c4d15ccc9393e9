/**
 * Runs a connection's next command. Only one request is in progress at a time, so commands take
 * effect in order.
 */

import { isTouchesTooMuch } from "#core/contracts/requests/transaction.ts";
import { enqueue, QUEUED } from "../commands/clients/multi.ts";
import { commandFor, commandOf } from "../commands/table/table.ts";
import { callOf, type Part, planOfCall, replyTo } from "../commands/toolkit/plans.ts";
import { errorReply } from "../resp/errors.ts";
import { type Args, type Parser, ProtocolError } from "../resp/parser.ts";
import { type Reply, ReplyError } from "../resp/reply.ts";
import type { Client, Command, NamedCommand, Plan, ScriptCommand } from "../session/client.ts";
import { admit, isPointless } from "./admit.ts";
import { block } from "./blocked.ts";
import { awaitJoining, hold, isEarly } from "./hold.ts";
import { merge } from "./merge.ts";
import { Moved } from "./redirect.ts";
import { noteRefusedSave } from "./refused-saves.ts";
import { track } from "./tracked.ts";

/** Detects an HTTP request, whose body a web page could fill with commands. */
const OF_HTTP = /^(post|host:)$/i;
const MANY_ARGS = 500;
/** The memory of an argument with its operation, its place in a queue, and its entry. */
const PLANNED_ARG_BYTES = 256;

/**
 * Returns the reply to this command, or a plan that the caller must start. The plan may include
 * commands from `following`. Undefined means that the command must be dispatched again when
 * `resume` is called.
 */
export function dispatch(
  args: Args | Error,
  client: Client,
  following: Parser,
  resume: () => void,
): Reply | Promise<Reply> | Part | undefined {
  let command: NamedCommand;
  client.command = undefined;
  client.started = false;
  try {
    if (args instanceof Error) throw args;
    command = commandFor(args, client);
    client.command = command;
    admit(command, args, client);
    if (client.queue !== undefined && enqueue(client, command, args)) return QUEUED;
  } catch (error) {
    if (args instanceof Error || !isEarly(error, client)) return refuse(args, client, error);
    return hold({ args, error, following }, client, (late) => refuse(args, client, late));
  }
  if (isPointless(command, client)) return "";
  if (needsRoom(command, args, client)) return dispatchWithRoom(args, client, following);
  client.started = true;
  try {
    if (client.tracker !== undefined) track(client.tracker, [{ command, args }], client);
    switch (command.kind) {
      case "plan": {
        if (command.local && client.reads.waits(resume)) return undefined;
        const quick = command.fastPath?.(args, client, following);
        if (quick !== undefined) return quick;
        const plan = command.plan(args, client);
        const found = command.local ? client.keyspace.readHere(plan.operations) : undefined;
        if (found !== undefined) return replyTo(plan, found, client);
        const isDivided = command.divisible && plan.operations.length > 1;
        return merge(plan, args, client, following) ?? (isDivided ? runApart(plan, client) : plan);
      }
      case "view": {
        const timeoutMs = command.blocking?.timeoutMs(args);
        if (timeoutMs !== undefined) {
          if (client.server.peers.isJoining) return awaitJoining(args, client, following);
          return block(command, args, timeoutMs, client);
        }
        if (command.local && client.reads.waits(resume)) return undefined;
        const call = callOf(command, args, client);
        const view = command.local ? client.keyspace.viewHere(call.keys) : undefined;
        if (view !== undefined) return command.evaluate(args, client, view);
        const plan = planOfCall(call);
        return merge(plan, args, client, following) ?? plan;
      }
      case "script": {
        const prepared = command.prepare?.(args, client);
        if (prepared !== undefined) {
          // A node that has just started can't ask the others for the script yet.
          if (client.server.peers.isJoining) return awaitJoining(args, client, following);
          return prepared.then(() => runScript(command, args, client)).catch(errorReply);
        }
        const plan = command.plan(args, client);
        return merge(plan, args, client, following) ?? plan;
      }
      case "node": {
        const begins = command.typed === "MULTI" && client.queue === undefined;
        const pipeline = begins ? merge(undefined, args, client, following) : undefined;
        if (pipeline !== undefined) {
          // The pipeline has consumed the EXEC, so CLIENT LIST must not show MULTI as the last
          // command.
          client.command = commandOf(["EXEC"]);
          return pipeline;
        }
        const reply = command.run(args, client);
        return reply instanceof Promise ? reply.catch(errorReply) : reply;
      }
    }
  } catch (error) {
    const fitsLater = isTouchesTooMuch(error) && client.room.mayGrow;
    return fitsLater ? dispatchWithRoom(args, client, following) : errorReply(error);
  }
}

/** Whether planning the command would take more memory than its connection may use. */
function needsRoom(command: Command, args: Args, { room }: Client): boolean {
  if (args.length < MANY_ARGS || command.kind === "node") return false;
  // A blocking command gets no reservation, because it would hold the memory while it waits.
  if (command.kind === "view" && command.blocking !== undefined) return false;
  return room.mayGrow && args.length * PLANNED_ARG_BYTES > room.bytesMax;
}

function dispatchWithRoom(args: Args, client: Client, following: Parser): Promise<Reply> {
  client.started = false;
  const again = () => {
    following.putBack(args);
    return "";
  };
  return client.room.grow().then(again, errorReply);
}

function refuse(args: Args | Error, client: Client, error: unknown): Reply {
  const name = args instanceof Error ? "" : (args[0] ?? "");
  client.quits ||= error instanceof ProtocolError || OF_HTTP.test(name);
  if (OF_HTTP.test(name)) return "";
  noteRefusedSave(name, error, client);
  // TRYAGAIN here comes from a PUBLISH that could reach no other node. Count it as a refused write,
  // and CLUSTERDOWN too.
  if (error instanceof ReplyError && /^(TRYAGAIN|CLUSTERDOWN)/.test(error.message)) {
    client.writeRefused();
  }
  if (client.queue !== undefined) {
    // Free the queued commands, which may be large and will never run.
    client.discard();
    client.queue = { commands: [], aborted: true };
  }
  if (name.toLowerCase() !== "exec" || !(error instanceof ReplyError)) return errorReply(error);
  client.discard();
  if (error instanceof Moved) return errorReply(error);
  const why = error.message.replace(/^ERR /, "");
  return errorReply(new ReplyError(`EXECABORT Transaction discarded because of: ${why}`));
}

async function runScript(script: ScriptCommand, args: Args, client: Client): Promise<Reply> {
  const plan = script.plan(args, client);
  return plan.reply(await client.keyspace.run(plan.operations), client);
}

async function runApart(plan: Plan, client: Client): Promise<Reply> {
  try {
    return replyTo(plan, await client.keyspace.runPerPartition(plan.operations), client);
  } catch (error) {
    return errorReply(error);
  }
}
