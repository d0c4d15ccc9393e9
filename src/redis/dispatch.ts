/**
 * Runs a connection's next command. Only one request is in progress at a time, so commands take
 * effect in order. Consecutive pipelined commands on the same partition are merged into one
 * transaction, which saves a replication round trip for each.
 */

import { TOUCHED_BYTES_MAX } from "../api/transaction.ts";
import { KvError } from "../base/errors.ts";
import { checkRole, checkScope } from "../security/scope.ts";
import { toKey } from "./arguments.ts";
import { type Client, type Command, notAdmitted, type Plan } from "./client.ts";
import { enqueue } from "./commands/multi.ts";
import { commandOf, keysOf } from "./commands/table.ts";
import { errorReply } from "./errors.ts";
import { type Args, type Parser, ProtocolError } from "./parser.ts";
import { bytesOf, repliesTo } from "./plans.ts";
import { joined, type Reply, ReplyError } from "./reply.ts";

/** The limits on commands merged into one transaction. */
const MERGED_MAX = { commands: 1_000, bytes: 256 * 1024 };

/** Detects an HTTP request, whose body a web page could fill with commands. */
const OF_HTTP = /^(post|host:)$/i;

/**
 * Returns the reply to this command and to any commands merged with it from `following`, or the
 * plan of a single command, which the caller must start. Undefined means that the command must be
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
  try {
    if (args instanceof Error) throw args;
    command = admit(args, client);
    if (client.queue !== undefined && !command.immediate) return enqueue(client, command, args);
  } catch (error) {
    return refuse(args, client, error);
  }
  try {
    if (command.plan === undefined) {
      const reply = command.run?.(args, client) ?? "";
      return reply instanceof Promise ? reply.catch(errorReply) : reply;
    }
    if (command.local && client.reads.waits(resume)) {
      // It is counted when it is dispatched again.
      client.server.counts.commands -= 1;
      return undefined;
    }
    const quick = command.fastPath?.(args, client);
    if (quick !== undefined) return quick;
    const plan = command.plan(args, client);
    const found = command.local ? client.keyspace.readHere(plan.operations) : undefined;
    if (found !== undefined) return plan.reply(found, client);
    const next = planOfNext(client, following);
    const plans = next && merge({ plan, args }, next, client, following);
    if (plans !== undefined) return runMany(plans, client);
    return command.divisible && plan.operations.length > 1 ? runOne(plan, client, true) : plan;
  } catch (error) {
    return errorReply(error);
  }
}

/** Throws if the command is unknown or the client may not run it. */
function admit(args: Args, client: Client): Command {
  const command = commandOf(args);
  if (command.needs === "nothing") return command;
  if (!client.admitted) throw notAdmitted();
  const { token } = client;
  if (token === undefined) return command;
  checkRole(token, command.needs);
  // The store checks keys too. Checking here fails only this command, before any of it runs.
  if (token.prefix !== "") for (const key of keysOf(command, args)) checkScope(token, toKey(key));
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

interface Planned {
  readonly plan: Plan;
  readonly args: Args;
}

/** Returns this plan and the following ones that can be merged, or undefined if none can. */
function merge(
  { plan: first, args }: Planned,
  second: Planned,
  client: Client,
  following: Parser,
): Plan[] | undefined {
  let next: Planned | undefined = second;
  const { keyspace, server } = client;
  const partition = keyspace.partitionOf(first.operations[0]?.key ?? "");
  let [bytes, resultsBytes] = [0, 0];
  const fits = ({ operations }: Plan, own: Args) => {
    const reads = operations.filter(({ do: does }) => BRING_VALUES.has(does));
    resultsBytes += reads.length * server.maxValueBytes;
    bytes += bytesOf(own);
    const isSmall = bytes <= MERGED_MAX.bytes && resultsBytes <= TOUCHED_BYTES_MAX / 2;
    return isSmall && operations.every(({ key }) => keyspace.partitionOf(key) === partition);
  };
  if (!fits(first, args)) return undefined;
  const plans = [first];
  while (next && plans.length < MERGED_MAX.commands && fits(next.plan, next.args)) {
    plans.push(next.plan);
    following.take();
    next = planOfNext(client, following);
  }
  server.counts.commands += plans.length - 1;
  return plans;
}

/** Operations that may read a value of the maximum size. */
const BRING_VALUES: ReadonlySet<string> = new Set(["get", "append", "renew"]);

function planOfNext(client: Client, following: Parser) {
  const args = following.peek();
  if (args === undefined || args instanceof Error) return undefined;
  try {
    const plan = admit(args, client).plan?.(args, client);
    return plan && { plan, args };
  } catch {
    // The command fails again when its turn comes, and gets its error reply then.
    return undefined;
  }
}

async function runOne({ operations, reply }: Plan, client: Client, apart = false): Promise<Reply> {
  const { keyspace } = client;
  try {
    return reply(
      await (apart ? keyspace.runPerPartition(operations) : keyspace.run(operations)),
      client,
    );
  } catch (error) {
    return errorReply(error);
  }
}

async function runMany(plans: readonly Plan[], client: Client): Promise<Reply> {
  try {
    const results = await client.keyspace.run(plans.flatMap(({ operations }) => operations));
    return joined(repliesTo(plans, results, client));
  } catch (error) {
    // A group with older nodes rejects transactions, but still accepts plain writes.
    const mayPassAlone = error instanceof KvError && error.status < 500;
    const replies: Reply[] = [];
    for (const plan of plans) {
      replies.push(mayPassAlone ? await runOne(plan, client) : errorReply(error));
    }
    return joined(replies);
  }
}
