/** A lock held by `kvnode lock`: the client library's lease, plus deadlines for the guard. */
import { randomUUID } from "node:crypto";
import type { NodeRequest, Reply } from "../../client/exchange.ts";
import { Lease, type Renewal } from "../../client/lease.ts";
import type { NodeOrder } from "../../client/rounds.ts";
import { pause } from "../../client/time.ts";
import type { Deadline } from "../guard/messages.ts";
import { keyPath, type NodeClient } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { isDenial, refusal } from "../nodes/replies.ts";
import { type RetryOptions, retry } from "../nodes/retry.ts";
import { headersOf, ttlText } from "../options/writes.ts";

export interface LockTarget {
  /** A client of the node that the user named, with the user's timeout. */
  readonly client: NodeClient;
  readonly nodes: NodeOrder;
  /** The lock's key. */
  readonly name: string;
  readonly ttlMs: number;
  /** The key's value, which identifies the holder. */
  readonly holder: string;
}

/** A reply that a retry would not change, and when its request was sent. */
export type FinalReply = Reply & { readonly sentMs: number };

/** Errors that a retry would not change, at any node or at any later time. */
const FINAL: ReadonlySet<unknown> = new Set([
  "condition_failed",
  "not_found",
  "invalid_request",
  "key_reused",
  "settled_void",
  "too_large",
  "many_partitions",
  "unauthenticated",
  "forbidden",
]);

/** Repeats the request until a node gives a final reply. `attemptMs` limits each attempt. */
export function sendLockRequest(
  { client, nodes, name }: LockTarget,
  request: Omit<NodeRequest, "path">,
  options: RetryOptions & { readonly attemptMs: number },
): Promise<FinalReply> {
  const { attemptMs, signal } = options;
  const sent = { ...request, path: keyPath(name), signal };
  const attempt = async (node: string) => {
    const sentMs = performance.now();
    const reply = await requestAtLeader(client.at(node, attemptMs), sent);
    if (reply.ok || FINAL.has(reply.body.error)) return { ...reply, sentMs };
    throw refusal(reply);
  };
  return retry(nodes, attempt, options);
}

/**
 * When to renew, to send the command SIGTERM and to send it SIGKILL, as fractions of the TTL since
 * the last renewal.
 */
const AFTER = { renew: 1 / 4, giveUp: 3 / 4, kill: 9 / 10 };
/**
 * The longest interval between renewals, even with a long TTL. Only a renewal detects that the
 * lock's key was deleted.
 */
const RENEW_EVERY_MS_MAX = 10_000;
/** The longest wait for a release. If it fails, the lock expires by itself. */
const RELEASE_MS_MAX = 5_000;
const RETRY_MS = 100;
/**
 * The timeout of one attempt is this fraction of the TTL, but at least `msMin`. If a node hangs,
 * there is still time to try the other nodes.
 */
const ATTEMPT = { part: 1 / 8, msMin: 250 };

export interface Loss {
  readonly reason: string;
  /** Whether its key is gone, so that another holder may have started already. */
  readonly isGone: boolean;
}

export const LATE: Loss = { reason: "it could not be renewed in time", isGone: false };
const DENIED: Loss = { reason: "the nodes no longer accept KVNODE_TOKEN", isGone: false };
const GONE: Loss = { reason: "its key was deleted or has expired", isGone: true };

export class HeldLock {
  /** The fencing token. */
  readonly version: string;
  readonly lease: Lease<Loss>;
  readonly #target: LockTarget;

  /** Starts renewing at once. `sentMs` is when the lock was first requested. */
  constructor(target: LockTarget, version: string, sentMs: number) {
    this.version = version;
    this.#target = target;
    const { ttlMs } = target;
    this.lease = new Lease(
      {
        heldMs: ttlMs * AFTER.giveUp,
        renewInMs: (elapsedMs) => Math.min(ttlMs * AFTER.renew - elapsedMs, RENEW_EVERY_MS_MAX),
        retryMs: RETRY_MS,
        renew: (ended) => this.#renew(ended),
        expired: () => LATE,
      },
      sentMs,
    );
  }

  /** A lower bound on the remaining TTL. If it is negative, another process may hold the lock. */
  get leftMs(): number {
    return this.#at(1) - performance.now();
  }

  /** The times at which the command gets SIGTERM and SIGKILL, unless the lock is renewed first. */
  get deadline(): Deadline {
    return { termAtMs: this.#at(AFTER.giveUp), killAtMs: this.#at(AFTER.kill) };
  }

  /** Whether most of the TTL is left. If the lock was granted late, this waits for a renewal. */
  async isFresh(stopped: AbortSignal): Promise<boolean> {
    if (this.#at(AFTER.renew) > performance.now()) return true;
    const renewed = new AbortController();
    this.lease.onRenewed = () => renewed.abort();
    await pause(this.leftMs, AbortSignal.any([renewed.signal, this.lease.lost, stopped]));
    if (!renewed.signal.aborted) this.lease.stop();
    return renewed.signal.aborted;
  }

  /** Returns false if the lock was already lost, and undefined if no node accepts the request. */
  async release(): Promise<boolean | undefined> {
    this.lease.stop();
    // With an idempotency key, a retry gets the same reply as the first attempt.
    const headers = headersOf({ ifVersion: this.version, idempotencyKey: randomUUID() });
    const done = new AbortController();
    try {
      // Race the request against a timer, because the lookup of the leader ignores the abort
      // signal.
      const reply = await Promise.race([
        this.#send({ method: "DELETE", headers }, done.signal),
        pause(Math.min(this.leftMs, RELEASE_MS_MAX), done.signal),
      ]);
      return reply === undefined || isDenial(reply) ? undefined : reply.ok;
    } finally {
      done.abort();
    }
  }

  async #renew(ended: AbortSignal): Promise<Renewal<Loss>> {
    const body = { ttl: ttlText(this.#target.ttlMs) };
    const headers = { ...headersOf({ ifVersion: this.version }), prefer: "return=minimal" };
    const reply = await this.#send({ method: "PATCH", body, headers }, ended);
    if (reply.ok) return { sentMs: reply.sentMs };
    return { loss: isDenial(reply) ? DENIED : GONE };
  }

  #send(request: Omit<NodeRequest, "path">, signal: AbortSignal): Promise<FinalReply> {
    const attemptMs = Math.max(ATTEMPT.msMin, Math.ceil(this.#target.ttlMs * ATTEMPT.part));
    return sendLockRequest(this.#target, request, { attemptMs, pauseMs: RETRY_MS, signal });
  }

  /** The time at which this fraction of the TTL has passed. */
  #at(fraction: number): number {
    return this.lease.renewedMs + this.#target.ttlMs * fraction;
  }
}
