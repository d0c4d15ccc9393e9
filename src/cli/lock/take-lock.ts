/** Acquires a lock. While another process holds it, a long poll waits for its key to disappear. */
import { randomUUID } from "node:crypto";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { pause } from "../../client/time.ts";
import { errorOfReply } from "../at-leader.ts";
import { pathOfKey, withQuery } from "../node-client.ts";
import { showKey } from "../output.ts";
import { headersOf, ttlText } from "../write-options.ts";
import { HeldLock } from "./held-lock.ts";
import { type FinalReply, type LockTarget, sendLockRequest } from "./lock-request.ts";

export interface Waiting {
  /** How long to wait for the lock; may be Infinity. */
  readonly waitMs: number;
  /** Ends the wait. */
  readonly signal: AbortSignal;
  /** Called once, when the lock first turns out to be held. */
  readonly onTaken: (holder: string) => void;
}

/** The length of one long poll. A release just before the poll starts is noticed only after it. */
const POLL_MS_MAX = 2_000;
const RETRY_MS = 250;

/** Returns undefined if the signal is aborted first. Throws if the lock cannot be acquired. */
export async function takeLock(
  target: LockTarget,
  { waitMs, signal, onTaken }: Waiting,
): Promise<HeldLock | undefined> {
  const deadlineMs = performance.now() + waitMs;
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
    if (error !== "condition_failed") throw errorOfReply(reply);
    if (type !== undefined) {
      const holds = `The key ${showKey(target.name)} holds a collection`;
      throw new CommandError(`${holds}; use another name for the lock.`, EXIT.no);
    }
    const holder = typeof value === "string" ? value : "another client";
    if (!isWaiting) onTaken(holder);
    isWaiting = true;
    const leftMs = deadlineMs - performance.now();
    if (leftMs <= 0) {
      throw new CommandError(`The lock ${showKey(target.name)} is held by ${holder}.`, EXIT.no);
    }
    await untilGone(target, reply, { waitMs: Math.min(leftMs, POLL_MS_MAX), signal });
  }
  return undefined;
}

/**
 * Tries to create the key. A failure is retried for up to --timeout if the command is already
 * waiting, or if the outcome is indeterminate: only repeating the request resolves that.
 */
async function requestLock(target: LockTarget, isWaiting: boolean, signal: AbortSignal) {
  const { client, name, ttlMs, holder } = target;
  const body = JSON.stringify({ value: holder, ttl: ttlText(ttlMs) });
  const headers = headersOf({ ifAbsent: true, idempotencyKey: randomUUID() });
  const request = { method: "PUT", path: pathOfKey(name), body, headers } as const;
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
  const path = withQuery(pathOfKey(name), { wait: ttlText(Math.ceil(waitMs)) });
  const headers = { "if-none-match": `"${body.version}"` };
  try {
    const node = client.at(nodes.next() ?? client.url).within(Math.ceil(waitMs) + client.timeoutMs);
    const { status } = await node.request({ path, headers, signal });
    if (status === 304 || status === 404) return;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
  }
  // The lock has a new holder, or this node failed. Pause to avoid a busy loop.
  await pause(Math.min(waitMs, RETRY_MS), signal);
}
