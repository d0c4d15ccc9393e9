/**
 * Runs a blocking command that may really wait, which is only the case outside MULTI and scripts.
 */

import { KvError } from "#base/errors.ts";
import type { Wait, WaitAnswer, Waiting } from "#core/contracts/requests/wait.ts";
import { callOf } from "../commands/toolkit/plans.ts";
import { errorReply, isUnavailable, UNBLOCKED } from "../resp/errors.ts";
import type { Args } from "../resp/parser.ts";
import { fromBytes, nil, type Reply } from "../resp/reply.ts";
import {
  type Blocking,
  type Client,
  type NamedCommand,
  notAdmitted,
  type ViewCommand,
} from "../session/client.ts";
import { Moved, redirectionOf } from "./redirect.ts";

/** Runs a command that may block, with `client.unblock` set meanwhile. A timeout of 0 is none. */
export function block(command: ViewCommand, args: Args, timeoutMs: number, client: Client) {
  const call = callOf(command, args, client);
  if (client.ended) return hangUp(client);
  const { type, keyCount, pinned } = command.blocking as Blocking;
  const awaited = call.keys.slice(0, keyCount);
  const { origin } = client.controls;
  const wait = { call, awaited, type, origin, timeoutMs: timeoutMs || Number.POSITIVE_INFINITY };
  return blocked(wait, pinned !== undefined && args.includes("$"), client);
}

async function blocked(wait: Wait, pins: boolean, client: Client): Promise<Reply> {
  const { counts } = client.server;
  const revoked = client.token?.revoked;
  const unblock = () => client.unblock?.();
  function onBlocked(): void {
    if (!client.isBlocked) counts.blocked += 1;
    client.isBlocked = true;
  }
  revoked?.addEventListener("abort", unblock);
  try {
    const reply = await (pins ? pinThenWait : replyTo)({ ...wait, onBlocked }, client);
    if (reply !== undefined) return fromBytes(reply);
    // Treat an empty result like a refused write. Otherwise a consumer would stay connected to a
    // node without a leader, and conclude from its timeouts that the queue is empty.
    if (wait.call.writes) client.writeRefused();
    return unserved(client);
  } catch (error) {
    if (error instanceof Moved) {
      // The commands that were pipelined after this one must not overtake it.
      client.forwardsUpToBytes = 0;
      return errorReply(error);
    }
    if (!(error instanceof KvError)) throw error;
    client.keyspace.writes.failed(error);
    if (client.ended) return hangUp(client);
    if (wait.call.writes && isUnavailable(error)) client.writeRefused();
    if (client.unblockedBy && error.outcome === "refused") return unserved(client);
    return errorReply(revoked?.aborted && error.outcome === "refused" ? notAdmitted() : error);
  } finally {
    client.unblock = undefined;
    client.unblockedBy = undefined;
    if (client.isBlocked) counts.blocked -= 1;
    client.isBlocked = false;
    revoked?.removeEventListener("abort", unblock);
  }
}

function unserved({ unblockedBy, protocol }: Client): Reply {
  return unblockedBy === "error" ? UNBLOCKED : nil(protocol, "*");
}

async function replyTo(wait: Wait, client: Client, isPinned = false): Promise<string | undefined> {
  const waiting = client.keyspace.service.block(wait);
  client.unblock = () => waiting.cancel();
  // Record a possible write, because XREADGROUP creates its consumer even if it gets no entries.
  if (wait.type === "stream" && wait.call.writes) {
    client.keyspace.writes.addUnseen(client.keyspace.partitionOf(wait.call.key));
  }
  const answer = await unlessMoved(waiting, wait.call.args, client, isPinned);
  if (answer !== undefined) return client.keyspace.served(answer).results[0]?.value;
  if (wait.call.writes || wait.call.pins) return undefined;
  // A wait also times out without a leader, or at one that has been replaced. For XREAD, nil says
  // that there are no entries, so that must be a current read.
  const [found] = await client.keyspace.run([wait.call]);
  return found?.value;
}

/**
 * Throws `Moved` if the slots get another owner before the wait is answered. The wait is not
 * canceled but times out, so that an element that a lost attempt has taken still arrives.
 *
 * A wait with pinned IDs stays while this node can serve it. The client would repeat it with `$`,
 * and silently miss the entries that were added meanwhile.
 */
function unlessMoved(
  waiting: Waiting,
  args: Args,
  client: Client,
  isPinned: boolean,
): Promise<WaitAnswer> {
  const { discovery } = client.server;
  if (discovery.mode !== "cluster") return waiting.answer;
  let moved: Moved | undefined;
  function check(): void {
    if (isPinned && discovery.clusterDown === undefined) return;
    moved ??= redirectionOf(client.command as NamedCommand, args, client);
    if (moved !== undefined) waiting.expire?.();
  }
  // The node may already redirect, as when it has admitted the rest of a pipeline.
  check();
  return waiting.answer
    .then((answer) => (answer === undefined && moved ? Promise.reject(moved) : answer))
    .finally(discovery.watchRedirects(check));
}

/**
 * First has the leader replace each `$` with a stream ID, and then waits with those IDs. This node
 * must know the IDs, because it repeats the command at the next leader after a failover.
 */
async function pinThenWait(wait: Wait, client: Client): Promise<string | undefined> {
  const startedAtMs = performance.now();
  const call = { ...wait.call, pins: true };
  const pinned = await replyTo({ ...wait, call, onBlocked: undefined }, client);
  if (pinned === undefined || !pinned.startsWith("[")) return pinned;
  if (client.ended || client.unblockedBy) return undefined;
  const timeoutMs = Math.max(0, wait.timeoutMs - (performance.now() - startedAtMs));
  const withIds = { ...wait.call, args: JSON.parse(pinned) };
  return replyTo({ ...wait, timeoutMs, call: withIds }, client, true);
}

/**
 * As in Redis, a blocked client that stops sending counts as disconnected, and its remaining
 * commands never run.
 */
function hangUp(client: Client): Reply {
  client.quits = true;
  return "";
}
