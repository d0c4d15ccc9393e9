/** Sends one batch to the leader. Its retries have one idempotency key, so it is applied once. */
import { randomUUID } from "node:crypto";
import { isBinaryKey, keyToBase64 } from "#base/encoding/binary-keys.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import type { Reply } from "../../client/exchange.ts";
import { NodeOrder } from "../../client/rounds.ts";
import { isIndeterminate, isUnreachable } from "../nodes/errors.ts";
import type { CommandRequest, NodeClient } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { retry } from "../nodes/retry.ts";

export const RETRY = { everyMs: 200, forMs: 30_000 };

/** The node rejected a batch because a value exceeds MAX_VALUE_BYTES. */
export class TooLargeError extends CommandError {
  /** The limit, if the node reported it. */
  readonly maxValueBytes: number | undefined;

  constructor({ message, exitCode }: CommandError, maxValueBytes: unknown) {
    super(message, exitCode);
    this.maxValueBytes = typeof maxValueBytes === "number" ? maxValueBytes : undefined;
  }
}

/** The version that each key must have, or null if it must be absent. */
export type Expected = ReadonlyMap<string, string | null>;

interface Operation {
  readonly key: string;
  /** A JSON object whose first field holds the key. */
  readonly text: string;
}

interface Batch {
  readonly db: number;
  readonly operations: readonly Operation[];
  readonly expected?: Expected | undefined;
  /** The sequence number since which the keys that must be absent must have been so. */
  readonly absentSince?: number | undefined;
  /** Adds preconditions that can't hold, so the node checks the batch but writes nothing. */
  readonly dryRun?: boolean;
}

/** Resolves with a refusal only if a condition has failed, or the keys span partitions. */
export function postBatch(client: NodeClient, batch: Batch): Promise<Reply> {
  const { db, operations, expected, dryRun } = batch;
  // Nodes keep the result for each idempotency key for ten minutes. Ask for minimal results,
  // because full results could take more memory than the data.
  const once = { prefer: "return=minimal", "idempotency-key": randomUUID() };
  const headers = dryRun ? {} : once;
  const isBinary = operations.some(({ key }) => isBinaryKey(key));
  const sent = isBinary ? operations.map(inBase64) : operations;
  const never = [true, false].map((exists) => ({ key: sent[0]?.key, exists }));
  const required = dryRun ? never : expected && conditionsOf(batch, isBinary);
  const conditions = required ? `"if":${JSON.stringify(required)},` : "";
  const body = `{${conditions}"do":[${sent.map(({ text }) => text).join(",")}]}`;
  const path = isBinary ? "/batch?keyEncoding=base64" : "/batch";
  const request = { method: "POST", path, db, body, headers } as const;
  return retry(new NodeOrder([client.url]), () => attempt(client, request), {
    pauseMs: RETRY.everyMs,
    endMs: performance.now() + RETRY.forMs,
    isTransient: (error) => isUnreachable(error) || isIndeterminate(error),
  });
}

/** Sends a batch once. A transient refusal is thrown with the exit code `unreachable`. */
async function attempt(client: NodeClient, request: CommandRequest): Promise<Reply> {
  const reply = await requestAtLeader(client, request);
  if (reply.ok || reply.body.error === "many_partitions") return reply;
  if (reply.status === 412) return reply;
  const error = refusal(reply);
  if (reply.status === 413) throw new TooLargeError(error, reply.body.maxValueBytes);
  const mayRetry = reply.status === 503 || (reply.status === 504 && error.exitCode === EXIT.no);
  throw mayRetry ? new CommandError(error.message, EXIT.unreachable) : error;
}

function conditionsOf({ expected = new Map(), absentSince }: Batch, isBinary: boolean) {
  return Array.from(expected, ([name, version]) => {
    const key = isBinary ? keyToBase64(name) : name;
    return version === null
      ? { key, exists: false, unchangedSince: absentSince }
      : { key, version };
  });
}

function inBase64({ key, text }: Operation): Operation {
  const base64 = keyToBase64(key);
  return { key: base64, text: text.replace(`:${JSON.stringify(key)}`, `:"${base64}"`) };
}
