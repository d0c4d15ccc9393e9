/** Downloads a backup from any node of a group or any worker of a cluster. */

import { Option } from "commander";
import { succeeds } from "#base/attempt.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { size } from "#base/text/words.ts";
import type { Reply } from "../../client/exchange.ts";
import { untilSilent } from "../io/input.ts";
import { Progress, printNote } from "../io/output.ts";
import { ignoreFailure, isUnreachable, NeverSentError } from "../nodes/errors.ts";
import { type NodeClient, refuseController } from "../nodes/node-client.ts";
import { clientForAddress, HOPS_MAX } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import type { BackupCheck } from "./backup-format.ts";

/**
 * The lines described in contracts/api/backup.ts, as bytes; throws unless all of them arrive.
 */
export async function* downloadBackup(
  client: NodeClient,
  check: BackupCheck,
  { stale }: StaleOptions,
): AsyncGenerator<Uint8Array> {
  const stream = await openAtLeader(client, stale).catch((error: unknown) => {
    if (!stale || !mayLackLeader(error)) throw error;
    return openStale(client);
  });
  const silence = new CommandError(
    `${client.url} sent nothing for ${formatDuration(client.timeoutMs)} and the transfer is ` +
      `incomplete: check ${kvnodeAtNode("status")}, or raise --timeout.`,
    EXIT.unreachable,
  );
  const progress = new Progress();
  let received = 0;
  try {
    for await (const bytes of untilSilent(stream, client.timeoutMs, () => silence)) {
      received += bytes.length;
      progress.showText(`Received ${size(received)} so far.`);
      check.add(bytes);
      yield bytes;
    }
  } catch (error) {
    throw error instanceof CommandError ? error : interrupted(client);
  } finally {
    progress.clear();
  }
  if (!succeeds(() => check.end())) throw interrupted(client);
  if (check.head?.stale) warnStale(client);
  if (check.head?.partial) printNote(PARTIAL_WARNING);
}

export const PARTIAL_WARNING =
  "Warning: the data was read from a node in the middle of a catch-up, so some batches, scripts " +
  "and commands may be there only in part. Each key is well formed.";

function interrupted({ url }: NodeClient): CommandError {
  return new CommandError(
    `The transfer from ${url} ended before it was complete: run the command again.`,
    EXIT.unreachable,
  );
}

/**
 * Opens the backup stream, following redirects. A follower redirects the client if the follower
 * can't reach the leader. With `stale`, a member sends its own data instead, unless its leader has
 * all of that.
 */
async function openAtLeader(first: NodeClient, stale = false): Promise<ReadableStream<Uint8Array>> {
  // Workers lack that parameter. Unlike a status, `/health` needs no rights.
  const mayBeOwn = stale && (await first.get("/health")).role !== "worker";
  let answer = await first.open(mayBeOwn ? "/backup?stale=true" : "/backup");
  for (let hops = 0; !(answer instanceof ReadableStream); hops++) {
    await refuseController(first, answer);
    // A leader whose disk has failed still has its data in memory.
    const isRescued = stale && answer.body.error === "storage_failed";
    if (!isLeaderless(answer) && !isRescued) throw refusal(answer);
    const { error, leader } = answer.body;
    if (error !== "not_leader" || typeof leader !== "string" || hops === HOPS_MAX) {
      throw new NoLeaderError(first, answer);
    }
    answer = await clientForAddress(first, leader)
      .then(async (client) => {
        if (await areOfDifferentGroups(first, client)) throw new NoLeaderError(first);
        return client.open("/backup");
      })
      .catch((failure: unknown) => {
        throw isUnreachable(failure) ? new NoLeaderError(first) : failure;
      });
  }
  return answer;
}

/** A leader's address may lead to another group's node. False if a status is refused. */
async function areOfDifferentGroups(...nodes: [NodeClient, NodeClient]): Promise<boolean> {
  const ignoreRefusal = (error: unknown) => {
    if (isUnreachable(error)) throw error;
    return ignoreFailure(error);
  };
  const statuses = await Promise.all(nodes.map((node) => node.status().catch(ignoreRefusal)));
  const [own, other] = statuses.map((status) => status?.groupId);
  return typeof own === "string" && typeof other === "string" && own !== other;
}

async function openStale(client: NodeClient): Promise<ReadableStream<Uint8Array>> {
  const answer = await client.open("/backup?level=local");
  if (answer instanceof ReadableStream) return answer;
  throw refusal(answer);
}

/**
 * Whether the error may mean that there is no leader. A timeout counts, because a node that waits
 * for a leader may take longer than --timeout to report that.
 */
function mayLackLeader(error: unknown): boolean {
  return (
    error instanceof NoLeaderError || (isUnreachable(error) && !(error instanceof NeverSentError))
  );
}

export interface StaleOptions {
  readonly stale?: boolean;
}

/** Error codes that mean that no leader with a quorum responded. */
const LEADERLESS = new Set([
  "not_leader",
  "recovering",
  "unsafe",
  "leader_unreachable",
  "leader_changed",
  "worker_unreachable",
  "not_enough_replicas",
  "quorum_timeout",
  "quorum_unreachable",
  "forward_lost",
]);

export function staleOption(): Option {
  return new Option(
    "--stale",
    "read the node's own data, which may lack recent writes, unless it has a working leader",
  );
}

export function isLeaderless({ body }: Reply): boolean {
  return LEADERLESS.has(String(body.error));
}

/** The node is reachable, but its leader is not. */
export class NoLeaderError extends CommandError {
  /**
   * `reply` is the node's refusal. Omit it if the node redirected to a leader that is unreachable.
   */
  constructor({ url }: NodeClient, reply?: Reply) {
    const { partition } = reply?.body ?? {};
    const what = typeof partition === "number" ? `leader of partition ${partition}` : "leader";
    super(
      `No ${what} with a quorum is reachable through ${url}: see ${kvnodeAtNode("status")}, ` +
        "or add --stale to read that node's own data, which may lack recent writes.",
      reply === undefined ? EXIT.unreachable : EXIT.no,
    );
  }
}

export function warnStale({ url }: NodeClient): void {
  printNote(`Warning: the data was read at ${url} without a leader, and may lack recent writes.`);
}
