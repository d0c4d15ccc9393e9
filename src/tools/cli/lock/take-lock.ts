/** Acquires a lock. While another process holds it, a long poll waits for its key to disappear. */
import { randomUUID } from "node:crypto";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { pause } from "../../client/time.ts";
import { printNote, showKey } from "../io/output.ts";
import { ignoreFailure } from "../nodes/errors.ts";
import { keyPath } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import { headersOf, ttlText } from "../options/writes.ts";
import { type FinalReply, HeldLock, type LockTarget, sendLockRequest } from "./held-lock.ts";

/**
 * The longest duration of one long poll. If the lock is released just before a poll starts, the
 * release is noticed only when that poll ends.
 */
const POLL_MS_MAX = 2_000;
const RETRY_MS = 250;

/** Waits for up to `waitMs`, and then throws. Returns undefined if the signal is aborted first. */
export async function takeLock(
  target: LockTarget,
  waitMs: number,
  signal: AbortSignal,
): Promise<HeldLock | undefined> {
  const deadlineMs = performance.now() + waitMs;
  const shown = showKey(target.name);
  let isWaiting = false;
  while (!signal.aborted) {
    const sentMs = performance.now();
    const reply = await requestLock(target, isWaiting, signal);
    if (reply === undefined) break;
    if (reply.ok) {
      const lock = new HeldLock(target, String(reply.body.version), sentMs);
      if (await lock.isFresh(signal)) return lock;
      continue;
    }
    const { error, value, type } = reply.body;
    if (error !== "condition_failed") throw refusal(reply);
    if (type !== undefined) {
      throw new CommandError(`The key ${shown} holds a collection; use another name for the lock.`);
    }
    const holder = typeof value === "string" ? value : "another client";
    if (!isWaiting && waitMs > 0) printNote(`Waiting for the lock ${shown}, held by ${holder}.`);
    isWaiting = true;
    const leftMs = deadlineMs - performance.now();
    if (leftMs <= 0) throw new CommandError(`The lock ${shown} is held by ${holder}.`);
    await untilGone(target, reply, { waitMs: Math.min(leftMs, POLL_MS_MAX), signal });
  }
  return undefined;
}

/**
 * Tries to create the key. A failure is retried for up to --timeout if the command is already
 * waiting, or if the outcome is indeterminate: only repeating the request resolves that.
 */
async function requestLock(target: LockTarget, isWaiting: boolean, signal: AbortSignal) {
  const { client, ttlMs, holder } = target;
  const body = { value: holder, ttl: ttlText(ttlMs) };
  const headers = headersOf({ ifAbsent: true, idempotencyKey: randomUUID() });
  const request = { method: "PUT", body, headers } as const;
  try {
    return await sendLockRequest(target, request, {
      attemptMs: client.timeoutMs,
      endMs: performance.now() + client.timeoutMs,
      pauseMs: RETRY_MS,
      signal,
      isTransient: ({ exitCode }) => isWaiting || exitCode === EXIT.indeterminate,
    });
  } catch (error) {
    if (signal.aborted && error instanceof CommandError) return undefined;
    throw error;
  }
}

/** Resolves when the current holder's key may be gone, or after `waitMs`. */
async function untilGone(
  { client, nodes, name }: LockTarget,
  { body }: FinalReply,
  { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const path = keyPath(name, { wait: ttlText(Math.ceil(waitMs)) });
  const headers = { "if-none-match": `"${body.version}"` };
  const node = client.at(nodes.next() ?? client.url, Math.ceil(waitMs) + client.timeoutMs);
  const reply = await node.request({ path, headers, signal }).catch(ignoreFailure);
  if (reply?.status === 304 || reply?.status === 404) return;
  // The lock has a new holder, or this node failed. Pause to avoid a busy loop.
  await pause(Math.min(waitMs, RETRY_MS), signal);
}
