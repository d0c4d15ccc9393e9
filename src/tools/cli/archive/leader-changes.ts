/** Reads `GET /backup?follow=true` through any node of a group. */
import { linesOf } from "#base/net/lines.ts";
import { CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { CHANGES_FORMAT, type ChangesHead, type Mark } from "#core/contracts/api/changes.ts";
import { parseObject } from "../../client/exchange.ts";
import { pathWith } from "../../client/keys.ts";
import { untilSilent } from "../io/input.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { clientForAddress, HOPS_MAX } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { type ClientOptions, clientOf } from "../options/client-options.ts";
import { isLeaderless } from "../transfer/download.ts";

/** A leader sends something twice a second, so this much silence means that it is frozen. */
const SILENCE_MS = 3_000;

export interface LeaderStream {
  readonly group: string;
  /** It never ends, but throws CommandError with the exit code 3 when the stream does. */
  readonly lines: AsyncGenerator<string[]>;
}

/** Yields the lines after this mark, or else a base. Throws UsageError for another `group`. */
export async function* changesAfter(options: ClientOptions, group: string, after?: Mark) {
  yield* (await openChanges(options, group, after)).lines;
}

export async function openChanges(
  options: ClientOptions,
  group: string | undefined,
  after?: Mark,
): Promise<LeaderStream> {
  const client = clientOf(options);
  const path = pathWith("/backup", { follow: true, after: after?.position, at: after?.at });
  const lines = linesIn(await openAtLeader(client, path), client);
  let first: string[] = [];
  while (first.length === 0) first = (await lines.next()).value ?? [];
  const head = parseObject(first.shift() as string) as Partial<ChangesHead> | undefined;
  const problem = problemOf(head, group, client);
  if (problem !== undefined) {
    await lines.return(undefined);
    throw new UsageError(problem);
  }
  async function* rest() {
    try {
      yield first;
      yield* lines;
    } finally {
      await lines.return(undefined);
    }
  }
  return { group: head?.group as string, lines: rest() };
}

function problemOf(
  head: Partial<ChangesHead> | undefined,
  group: string | undefined,
  { url }: NodeClient,
) {
  if (head?.kvnode !== "changes") return `${url} sends no changes: upgrade it.`;
  if (head.format !== CHANGES_FORMAT) return `${url} runs a newer kvnode: use that version.`;
  if (group === undefined || head.group === group) return undefined;
  return (
    `The archive is that of group ${group}, but ${url} is in group ${head.group}: ` +
    "select a node of the archive's group, or give this group an archive of its own."
  );
}

async function openAtLeader(first: NodeClient, path: string): Promise<ReadableStream<Uint8Array>> {
  let answer = await first.open(path);
  for (let hops = 0; !(answer instanceof ReadableStream); hops++) {
    const { error, field, leader } = answer.body;
    if (field === "follow" || error === "not_found") {
      const { role } = await first.get("/health");
      if (role === "worker" || role === "controller") {
        throw new UsageError(
          `${first.url} is part of a partitioned cluster, which has no archives: take backups.`,
        );
      }
    }
    if (!isLeaderless(answer) && answer.status < 500 && answer.status !== 429) {
      throw refusal(answer);
    }
    if (typeof leader !== "string" || hops === HOPS_MAX) {
      const advice = `see ${kvnodeAtNode("status")}`;
      const noLeader = `No leader is reachable through ${first.url}: ${advice}.`;
      const reason = isLeaderless(answer) ? noLeader : refusal(answer).message;
      throw new CommandError(reason, EXIT.unreachable);
    }
    answer = await (await clientForAddress(first, leader)).open(path);
  }
  return answer;
}

async function* linesIn(stream: ReadableStream<Uint8Array>, { url }: NodeClient) {
  const ended = () =>
    new CommandError(`The stream of changes from ${url} has ended.`, EXIT.unreachable);
  try {
    yield* linesOf(untilSilent(stream, SILENCE_MS, ended));
  } catch {
    // A broken connection is one more way in which the stream ends.
  }
  throw ended();
}
