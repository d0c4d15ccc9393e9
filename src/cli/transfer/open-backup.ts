/** Downloads a backup from any node of a group or any worker of a cluster. */
import { formatDuration } from "../../base/duration.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { errorOfReply } from "../at-leader.ts";
import { isAccessError, NeverSentError } from "../call-errors.ts";
import { type NodeClient, refusal, refuseController } from "../node-client.ts";
import { clientForAddress } from "../reach.ts";
import type { BackupCheck } from "./backup-check.ts";
import { isLeaderless, NoLeaderError, type StaleOptions, warnStale } from "./stale.ts";
import { untilSilent } from "./until-silent.ts";

/** Limits the redirects while leadership keeps changing. */
const HOPS_MAX = 5;

/** The lines described in src/api/backup.ts, as bytes; throws unless all of them arrive. */
export async function* downloadBackup(
  client: NodeClient,
  check: BackupCheck,
  { stale }: StaleOptions,
): AsyncGenerator<Uint8Array> {
  const stream = await openAtLeader(client).catch((error: unknown) => {
    if (!stale || !mayLackLeader(error)) throw error;
    return openStale(client);
  });
  const silence = new CommandError(
    `${client.url} sent nothing for ${formatDuration(client.timeoutMs)} and the transfer is ` +
      "incomplete: check kvnode status, or raise --timeout.",
    EXIT.unreachable,
  );
  try {
    for await (const bytes of untilSilent(stream, client.timeoutMs, () => silence)) {
      check.add(bytes);
      yield bytes;
    }
  } catch (error) {
    throw error instanceof CommandError ? error : interrupted(client);
  }
  try {
    check.end();
  } catch {
    throw interrupted(client);
  }
}

function interrupted({ url }: NodeClient): CommandError {
  return new CommandError(
    `The transfer from ${url} ended before it was complete: run the command again.`,
    EXIT.unreachable,
  );
}

/**
 * A follower redirects to its leader if it can't reach it, or is too old to forward the request.
 */
async function openAtLeader(first: NodeClient): Promise<ReadableStream<Uint8Array>> {
  let answer = await first.open("/backup");
  for (let hops = 0; !(answer instanceof ReadableStream); hops++) {
    await refuseController(first, answer);
    if (!isLeaderless(answer)) throw errorOfReply(answer);
    const { error, leader } = answer.body;
    if (error !== "not_leader" || typeof leader !== "string" || hops === HOPS_MAX) {
      throw new NoLeaderError(first, answer);
    }
    answer = await clientForAddress(first, leader)
      .then((client) => client.open("/backup"))
      .catch((failure: unknown) => {
        throw isUnreachable(failure) ? new NoLeaderError(first) : failure;
      });
  }
  return answer;
}

async function openStale(client: NodeClient): Promise<ReadableStream<Uint8Array>> {
  const answer = await client.open("/backup?level=local");
  if (answer instanceof ReadableStream) {
    warnStale(client);
    return answer;
  }
  if (answer.body.field !== "level") throw refusal(answer);
  throw new CommandError(
    `No leader is available, and ${client.url} is too old for --stale: upgrade it first.`,
    EXIT.no,
  );
}

/** A node that is waiting for its leader may take longer than --timeout to report that. */
function mayLackLeader(error: unknown): boolean {
  return (
    error instanceof NoLeaderError || (isUnreachable(error) && !(error instanceof NeverSentError))
  );
}

function isUnreachable(error: unknown): boolean {
  return (
    error instanceof CommandError && error.exitCode === EXIT.unreachable && !isAccessError(error)
  );
}
