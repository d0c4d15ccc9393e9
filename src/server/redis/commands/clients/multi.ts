/** MULTI, EXEC and WATCH. They run as one transaction, with the watched keys as preconditions. */

import { KvError } from "#base/errors.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { Condition } from "#core/contracts/requests/transaction.ts";
import { errorReply, exceedsLimit } from "../../resp/errors.ts";
import { ARG_OVERHEAD_BYTES, type Args } from "../../resp/parser.ts";
import { fail, joined, joinedInSlices, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Client, Command, NamedCommand, Plan, Queue } from "../../session/client.ts";
import { refuseSize } from "../../session/input-limits.ts";
import type { Found } from "../../session/keyspace.ts";
import { report } from "../../session/monitor.ts";
import { toKey } from "../toolkit/arguments.ts";
import { argumentBytesOf, type Part, planOf, replyOrError, sharesOf } from "../toolkit/plans.ts";
import { sampleInner } from "../toolkit/sample.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

export const QUEUED = "+QUEUED\r\n";

const IMMEDIATE = { inMulti: "immediate" } as const;

export const TRANSACTIONS = inGroup("transactions", {
  multi: {
    summary: "Starts queuing commands for EXEC.",
    since: "1.2.0",
    fast: true,
    ...atNode(1, begin, IMMEDIATE),
  },
  exec: {
    summary: "Applies the queued commands atomically.",
    since: "1.2.0",
    ...atNode(1, execute, IMMEDIATE),
  },
  discard: {
    summary: "Drops the queued commands.",
    since: "2.0.0",
    fast: true,
    ...atNode(1, discard, IMMEDIATE),
  },
  watch: {
    summary: "Makes the next EXEC fail if one of the keys changes.",
    syntax: "key [key ...]",
    since: "2.2.0",
    fast: true,
    keyFlags: ["RO"],
    ...atNode(-2, watch, { ...IMMEDIATE, keys: [1, -1, 1] }),
  },
  unwatch: {
    summary: "Cancels every WATCH of this connection.",
    since: "2.2.0",
    fast: true,
    ...atNode(1, unwatch),
  },
});

/**
 * Queues a command in MULTI. Returns false if it must run now. Throws if the queue is too large.
 */
export function enqueue(client: Client, command: NamedCommand, args: Args): boolean {
  if (command.kind === "node" && command.inMulti === "immediate") return false;
  if (client.queue?.aborted === false) {
    hold(client, args);
    client.queue.commands.push({ command, args });
  }
  return true;
}

function hold(client: Client, args: Args): void {
  const bytes = client.heldBytes + argumentBytesOf(args);
  const count = client.heldArgs + args.length;
  const refusal = refuseSize(client, bytes - count * ARG_OVERHEAD_BYTES, count);
  if (refusal !== undefined) throw refusal;
  client.heldBytes = bytes;
  client.heldArgs = count;
}

function begin(_: Args, client: Client): Reply {
  if (client.queue !== undefined) fail("MULTI calls can not be nested");
  client.queue = { commands: [], aborted: false };
  return OK;
}

function discard(args: Args, client: Client): Reply {
  if (client.queue === undefined) fail("DISCARD without MULTI");
  return unwatch(args, client);
}

function unwatch(_: Args, client: Client): Reply {
  client.discard();
  return OK;
}

async function watch(args: Args, client: Client): Promise<Reply> {
  const { queue, watched, keyspace } = client;
  if (queue !== undefined) fail("WATCH inside MULTI is not allowed");
  const keys = args
    .slice(1)
    .map((arg) => toKey(arg, client))
    .filter((key) => !watched.has(key));
  hold(client, keys);
  // Unlike in Redis, WATCH can fail. An EXEC pipelined after it must then fail too, so each key
  // first gets a version that can never match.
  for (const key of keys) watched.set(key, { key, version: NEVER_GIVEN });
  for (const condition of await keyspace.watch(keys)) watched.set(condition.key, condition);
  return OK;
}

const NEVER_GIVEN = "0.0";
const NO_PLAN: Plan = { operations: [], reply: () => "" };

type Steps = ReturnType<typeof stepsOf>;

async function execute(_: Args, client: Client): Promise<Reply> {
  const { queue } = client;
  if (queue === undefined) fail("EXEC without MULTI");
  const conditions = [...client.watched.values()];
  client.discard();
  if (queue.aborted) {
    throw new ReplyError("EXECABORT Transaction discarded because of previous errors.");
  }
  for (const { command, args } of queue.commands) {
    const isOnKeys = command.kind === "plan" || command.kind === "view";
    const prepared = isOnKeys ? undefined : command.prepare?.(args, client);
    if (prepared !== undefined) await prepared;
  }
  const steps = stepsOf(queue, client);
  const results = await transact(steps, conditions, client);
  return results === undefined ? nil(client.protocol, "*") : finish(steps, results, client, report);
}

/** Plans a whole transaction for a pipeline. Throws if one of its commands can't be planned. */
export function partOfTransaction(commands: Queue["commands"], client: Client): Part {
  const steps = commands.map(({ command, args }) => {
    const plan = command.kind === "node" ? NO_PLAN : planOf(command, args, client);
    return { command, args, plan, operations: plan.operations };
  });
  const queued = OK + QUEUED.repeat(steps.length);
  return {
    operations: steps.flatMap((step) => step.operations),
    reply: async (results) => joined([queued, await finish(steps, results, client)]),
    replyToError(error) {
      const failure = errorReply(error);
      client.server.counts.addReply(failure, "EXEC");
      return joined([queued, failure]);
    },
  };
}

/** After the commit, runs the commands that belong to this node, and builds the reply to EXEC. */
async function finish(
  steps: Steps,
  results: readonly Found[],
  client: Client,
  ran?: typeof report,
) {
  const { counts } = client.server;
  const shares = sharesOf(steps, results);
  const slice = client.slice(UNSTOPPABLE);
  const replies: Reply[] = [`*${steps.length}\r\n`];
  // Build the replies one after another. Both PUBLISH and building a script's reply send messages,
  // which must stay in order.
  for (const [index, { command, args, plan }] of steps.entries()) {
    const runsHere = command.kind === "node" && command.planInMulti === undefined;
    const run = runsHere ? (command.runInMulti ?? command.run) : undefined;
    if (run === undefined) replies.push(replyOrError(plan, shares[index] ?? [], client));
    else replies.push(await Promise.try(run, args, client).catch(afterwards));
    ran?.(command, args, client);
    const reply = replies.at(-1) as Reply;
    counts.addReply(reply, command.typed);
    if (counts.sampler.isOn) sampleInner(client, command, args, Buffer.byteLength(reply));
    if (slice.over) await slice.next();
  }
  return joinedInSlices(replies, slice);
}

function stepsOf({ commands }: Queue, client: Client) {
  const { database } = client;
  try {
    return commands.map(({ command, args }) => {
      madeProgress();
      const plan = planOfQueued(command, args, client);
      return { command, args, plan, operations: plan.operations };
    });
  } finally {
    // Undo the SELECTs that ran for planning. They run again, for good, if the transaction is
    // applied.
    client.database = database;
  }
}

/**
 * Formats an error after the commit as a plain ERR, so that the client does not retry the MULTI.
 */
function afterwards(error: unknown): Reply {
  return errorReply(error instanceof KvError ? new ReplyError(`ERR ${error.message}`) : error);
}

/** Plans a queued command. One with invalid arguments gets an error reply; the others still run. */
function planOfQueued(command: Command, args: Args, client: Client): Plan {
  try {
    if (command.kind !== "node") return planOf(command, args, client);
    if (command.inMulti === "selects") command.run(args, client);
    return command.planInMulti?.(args, client) ?? NO_PLAN;
  } catch (error) {
    if (exceedsLimit(error)) throw error;
    return { operations: [], reply: () => errorReply(error) };
  }
}

/** Runs the transaction and returns its results, or undefined if a watched key has changed. */
async function transact(steps: Steps, conditions: readonly Condition[], client: Client) {
  const operations = steps.flatMap((step) => step.operations);
  if (operations.length + conditions.length === 0) return [];
  try {
    return await client.keyspace.run(operations, conditions);
  } catch (error) {
    for (const { plan } of steps) plan.failed?.(error);
    if (error instanceof KvError && error.code === "condition_failed") return undefined;
    throw error;
  }
}
