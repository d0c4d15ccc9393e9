/** What all calls about one lock share, and how they are asked until some node knows. */
import { CommandError } from "../../base/exit-code.ts";
import type { AnyNode } from "../any-node.ts";
import { requestAtLeader } from "../at-leader.ts";
import type { NodeRequest, Reply } from "../node-client.ts";
import { pause, untilAborted } from "../pause.ts";

export interface LockTerms {
  readonly nodes: AnyNode;
  /** The key. */
  readonly name: string;
  readonly ttlMs: number;
  /** How long nodes may be in trouble while somebody waits for it. */
  readonly patienceMs: number;
  /** What others read there: who holds it. */
  readonly holder: string;
}

/** An answer that another node would not give otherwise, and when it was asked for. */
export type FinalReply = Reply & { readonly askedMs: number };

/** Refusals that have nothing to do with the node that says them, nor with the moment. */
const FINAL: ReadonlySet<unknown> = new Set([
  ...["condition_failed", "not_found", "method_not_allowed", "invalid_request", "upgrade_first"],
  ...["key_reused", "settled_void", "too_large", "many_partitions", "unauthenticated", "forbidden"],
]);

const RETRY_MS = 100;
/** One node that hangs leaves time for others: it gets this part of the time to live. */
const TRY_PART = 1 / 8;
const TRY_MS_LEAST = 250;

/** What a node says that has no final answer, or why it says nothing. */
export interface Trouble {
  readonly trouble: Reply | CommandError;
}

/** Asks one node; the next call goes to another one where this one has no final answer. */
export async function askOnce(
  { nodes }: LockTerms,
  request: NodeRequest,
  tryMs = nodes.client.timeoutMs,
): Promise<FinalReply | Trouble> {
  const { client } = nodes;
  const askedMs = performance.now();
  let trouble: Reply | CommandError;
  try {
    const reply = await requestAtLeader(client.within(tryMs), request, () => {});
    if (reply.ok || FINAL.has(reply.body.error)) return { ...reply, askedMs };
    trouble = reply;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    trouble = error;
  }
  nodes.skip();
  return { trouble };
}

/**
 * Asks one node after the other until one knows; undefined where `signal` comes first. The request
 * must be one that may come twice.
 */
export async function askUntil(
  terms: LockTerms,
  request: NodeRequest,
  signal: AbortSignal,
): Promise<FinalReply | undefined> {
  const tryMs = Math.max(TRY_MS_LEAST, Math.ceil(terms.ttlMs * TRY_PART));
  const over = untilAborted(signal);
  while (!signal.aborted) {
    // A call may go on for a while after the signal, on its way to a leader.
    const answer = await Promise.race([askOnce(terms, { ...request, signal }, tryMs), over]);
    if (answer !== undefined && !("trouble" in answer)) return answer;
    await pause(RETRY_MS, signal);
  }
  return undefined;
}
