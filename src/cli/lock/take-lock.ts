/** Waits for a lock: asks for it, and as long as somebody else has it, for its key to go. */
import { randomUUID } from "node:crypto";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { refusalOfWrite } from "../at-leader.ts";
import { type NodeRequest, pathOfKey, withQuery } from "../node-client.ts";
import { showKey } from "../output.ts";
import { pause } from "../pause.ts";
import { headersOf, ttlText } from "../write-options.ts";
import { HeldLock } from "./held-lock.ts";
import { askOnce, type FinalReply, type LockTerms, type Trouble } from "./lock-terms.ts";

export interface Waiting {
  /** How long to wait for it; Infinity: for as long as it takes. */
  readonly waitMs: number;
  /** Ends the waiting. */
  readonly signal: AbortSignal;
  /** Hears once who has it, where somebody has. */
  readonly onTaken: (holder: string) => void;
}

/**
 * How long one call waits for the key to go. A key that goes between the two calls is not noticed
 * before the next one.
 */
const LOOK_MS_MAX = 2_000;
const LOOK_EVERY_MS = 250;

/** Waits for the lock; undefined where the signal came first. Throws where it does not come. */
export async function takeLock(
  terms: LockTerms,
  { waitMs, signal, onTaken }: Waiting,
): Promise<HeldLock | undefined> {
  const deadlineMs = performance.now() + waitMs;
  let attempt = newAttempt(terms);
  let holder: string | undefined;
  while (!signal.aborted) {
    const answer = await askOnce(terms, { ...attempt.request, signal });
    if (signal.aborted && "trouble" in answer) return undefined;
    if ("trouble" in answer) {
      const patienceMs = holder === undefined && !isInDoubt(answer) ? 0 : terms.patienceMs;
      if (performance.now() >= attempt.askedMs + patienceMs) throw errorOf(answer);
      await pause(LOOK_EVERY_MS, signal);
      continue;
    }
    if (answer.ok) {
      const lock = new HeldLock(terms, String(answer.body.version), attempt.askedMs);
      if (await lock.isFresh(signal)) return lock;
    } else if (answer.body.error !== "condition_failed") {
      throw refusalOfWrite(answer);
    } else {
      if (holder === undefined) onTaken(holderIn(answer));
      holder = holderIn(answer);
      const leftMs = deadlineMs - performance.now();
      if (leftMs <= 0) throw notFree(terms, holder);
      await untilGone(terms, answer, { waitMs: Math.min(leftMs, LOOK_MS_MAX), signal });
    }
    attempt = newAttempt(terms);
  }
  return undefined;
}

/** One request for the lock, to be sent until it is answered; it is carried out once. */
function newAttempt({ name, ttlMs, holder }: LockTerms) {
  const request: NodeRequest = {
    method: "PUT",
    path: pathOfKey(name),
    body: JSON.stringify({ value: holder, ttl: ttlText(ttlMs) }),
    headers: headersOf({ ifAbsent: true, idempotencyKey: randomUUID() }),
  };
  return { request, askedMs: performance.now() };
}

/** Resolves when the key that was in the way may have gone, or when the time is over. */
async function untilGone(
  { nodes, name }: LockTerms,
  { body }: FinalReply,
  { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const { client } = nodes;
  const path = withQuery(pathOfKey(name), { wait: ttlText(Math.ceil(waitMs)) });
  const headers = { "if-none-match": `"${body.version}"` };
  try {
    const waiting = client.within(Math.ceil(waitMs) + client.timeoutMs);
    const { status } = await waiting.request({ path, headers, signal });
    if (status === 304 || status === 404) return;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
  }
  // Somebody else has it by now, or this node can't tell: no reason to ask without a pause.
  await pause(Math.min(waitMs, LOOK_EVERY_MS), signal);
}

/** Nobody knows whether the lock was taken; only the same request again finds out. */
function isInDoubt({ trouble }: Trouble): boolean {
  if (trouble instanceof CommandError) return trouble.exitCode === EXIT.indeterminate;
  return trouble.body.outcome === "indeterminate";
}

function errorOf({ trouble }: Trouble): CommandError {
  return trouble instanceof CommandError ? trouble : refusalOfWrite(trouble);
}

function holderIn({ body }: FinalReply): string {
  return typeof body.value === "string" ? body.value : "somebody else";
}

function notFree({ name }: LockTerms, holder: string): CommandError {
  return new CommandError(`The lock ${showKey(name)} is held by ${holder}.`, EXIT.no);
}
