/**
 * Runs a connection's next command. Only one request is in progress at a time, so commands take
 * effect in order.
 */

import { beyondPrefix, checkRole, checkScope } from "../security/scope.ts";
import { toKey } from "./arguments.ts";
import { block } from "./blocked.ts";
import { type Client, type Command, notAdmitted, type Plan } from "./client.ts";
import { enqueue } from "./commands/multi.ts";
import { checkWhileSubscribed } from "./commands/pubsub.ts";
import { keysOf } from "./commands/shapes.ts";
import { commandOf } from "./commands/table.ts";
import { errorReply } from "./errors.ts";
import { type Args, type Parser, ProtocolError } from "./parser.ts";
import { Pipeline } from "./pipeline.ts";
import { replyTo } from "./plans.ts";
import { type Reply, ReplyError } from "./reply.ts";

/** Detects an HTTP request, whose body a web page could fill with commands. */
const OF_HTTP = /^(post|host:)$/i;

/**
 * Returns the reply to this command, or a plan that the caller must start. The plan may include
 * commands from `following`. Undefined means that the command must be
 * dispatched again when `resume` is called.
 */
export function dispatch(
  args: Args | Error,
  client: Client,
  following: Parser,
  resume: () => void,
): Reply | Promise<Reply> | Plan | undefined {
  client.server.counts.commands += 1;
  let command: Command;
  client.command = undefined;
  try {
    if (args instanceof Error) throw args;
    client.command = commandOf(args);
    command = admit(client.command, args, client);
    if (client.onlyListens) checkWhileSubscribed(client.command);
    command.check?.(args, client);
    if (client.queue !== undefined && !command.immediate) return enqueue(client, command, args);
  } catch (error) {
    return refuse(args, client, error);
  }
  try {
    if (command.plan === undefined) {
      const reply = command.run?.(args, client) ?? "";
      return reply instanceof Promise ? reply.catch(errorReply) : reply;
    }
    const timeoutMs = command.blocks?.(args);
    if (timeoutMs !== undefined) return block(command, args, timeoutMs, client);
    if (command.local && client.reads.waits(resume)) {
      // It is counted when it is dispatched again.
      client.server.counts.commands -= 1;
      return undefined;
    }
    const prepared = command.prepare?.(args, client);
    if (prepared !== undefined)
      return runAfter(prepared, () => command.plan?.(args, client), client);
    const quick = command.fastPath?.(args, client);
    if (quick !== undefined) return quick;
    const plan = command.plan(args, client);
    const view = command.local && command.evaluate && client.keyspace.viewHere(plan.operations);
    if (view && command.evaluate) return command.evaluate(args, client, view);
    const found =
      command.local && !command.evaluate ? client.keyspace.readHere(plan.operations) : undefined;
    if (found !== undefined) return replyTo(plan, found, client);
    const pipeline = following.peek() && merge(plan, args, client, following);
    if (pipeline !== undefined) return pipeline;
    return command.divisible && plan.operations.length > 1 ? runApart(plan, client) : plan;
  } catch (error) {
    return errorReply(error);
  }
}

/** Throws if the client may not run the command. */
function admit(command: Command, args: Args, client: Client): Command {
  if (command.needs === "nothing") return command;
  if (!client.admitted) throw notAdmitted();
  const { token } = client;
  if (token === undefined) return command;
  checkRole(token, command.needs);
  if (command.needs === "admin" && token.prefix !== "") throw beyondPrefix(token);
  // The store checks keys too. Checking here fails only this command, before any of it runs.
  if (token.prefix !== "")
    for (const key of keysOf(command, args)) checkScope(token, toKey(key, client));
  return command;
}

function refuse(args: Args | Error, client: Client, error: unknown): Reply {
  const name = args instanceof Error ? "" : (args[0] ?? "");
  client.quits ||= error instanceof ProtocolError || OF_HTTP.test(name);
  if (OF_HTTP.test(name)) return "";
  if (client.queue !== undefined) client.queue.aborted = true;
  if (name.toLowerCase() !== "exec" || !(error instanceof ReplyError)) return errorReply(error);
  client.discard();
  const why = error.message.replace(/^ERR /, "");
  return errorReply(new ReplyError(`EXECABORT Transaction discarded because of: ${why}`));
}

/** Merges this command with those that follow. Returns undefined if the next can't be merged. */
function merge(first: Plan, args: Args, client: Client, following: Parser): Pipeline | undefined {
  let pipeline: Pipeline | undefined;
  let merged = 0;
  for (let next = following.peek(); next && !(next instanceof Error); next = following.peek()) {
    const plan = planOf(next, client);
    if (plan === undefined) break;
    pipeline ??= new Pipeline(client);
    if ((merged === 0 && !pipeline.add(first, args)) || !pipeline.add(plan, next)) break;
    following.take();
    merged += 1;
  }
  client.server.counts.commands += merged;
  return merged > 0 ? pipeline : undefined;
}

function planOf(args: Args, client: Client): Plan | undefined {
  try {
    const command = admit(commandOf(args), args, client);
    return command.blocks?.(args) === undefined ? command.plan?.(args, client) : undefined;
  } catch {
    // The command fails again when its turn comes, and gets its error reply then.
    return undefined;
  }
}

async function runAfter(prepared: Promise<void>, planOf: () => Plan | undefined, client: Client) {
  try {
    await prepared;
    const plan = planOf() as Plan;
    return plan.reply(await client.keyspace.run(plan.operations), client);
  } catch (error) {
    return errorReply(error);
  }
}

async function runApart(plan: Plan, client: Client): Promise<Reply> {
  try {
    return replyTo(plan, await client.keyspace.runPerPartition(plan.operations), client);
  } catch (error) {
    return errorReply(error);
  }
}
