/**
 * Sends a request to a node that accepts it, and determines its outcome.
 *
 * A request is retried only if that is safe: the last attempt was definitely refused, or a
 * duplicate has no effect (reads, and writes with an idempotency key). If an attempt may still be
 * in flight when the client gives up, `POST /settle` decides the outcome: it was applied, or it
 * never will be.
 */
import { inDatabase } from "../base/databases.ts";
import { isTransient, KvnodeError } from "./errors.ts";
import { type Answer, type Call, exchange } from "./exchange.ts";
import type { Nodes } from "./nodes.ts";
import { isFromOlderNode, lacksDatabases } from "./prefixes.ts";
import { Rounds } from "./rounds.ts";
import type { Settled } from "./types.ts";

/** A group keeps each idempotency key for at least a minute, so retries stop before that. */
const REPEATED_MS_MAX = 45_000;

/** Nodes reject an age of years, and treat all ages above ten minutes alike. */
const AGE_MS_MAX = 3_600_000;

/** Fractions of the timeout: the time reserved for settling, and the limit for one attempt. */
const SETTLING_PART = 0.25;
const ATTEMPT_PART = 0.5;

export class Requests {
  readonly #nodes: Nodes;
  readonly #timeoutMs: number;
  readonly #database: number;

  constructor(nodes: Nodes, timeoutMs: number, database: number) {
    this.#database = database;
    this.#nodes = nodes;
    this.#timeoutMs = timeoutMs;
  }

  /** Sends a read, or a write that does not need to be settled. */
  send(call: Call): Promise<Answer> {
    return this.#repeat(() => call, performance.now() + this.#timeoutMs);
  }

  /**
   * Applies a write at most once. `key` is any key of the write. An error's outcome is
   * `indeterminate` only if no node could settle it.
   */
  async sendOnce(call: Omit<Call, "repeatable">, key: string): Promise<Answer> {
    const { idempotencyKey = randomKey() } = call;
    const once: Call = { ...call, idempotencyKey, repeatable: true };
    const startedMs = performance.now();
    const endMs = startedMs + this.#timeoutMs;
    const repeatedMs = Math.min(this.#timeoutMs * (1 - SETTLING_PART), REPEATED_MS_MAX);
    let doubt = false;
    try {
      return await this.#repeat(
        () => once,
        startedMs + repeatedMs,
        () => {
          doubt = true;
        },
      );
    } catch (error) {
      if (!doubt || !(error instanceof KvnodeError)) throw error;
      const settled = await this.#settle({ idempotencyKey, key, startedMs }, endMs).catch(() => {});
      if (settled?.outcome === "void") throw asRefused(error);
      // Repeat the request to get the response that was lost.
      if (settled?.outcome === "applied") {
        return await this.#repeat(() => once, endMs).catch((last: KvnodeError) => {
          // The write stays applied even if this attempt is rejected, for example by a revoked
          // token.
          const wasRejected =
            isTransient(last) || ["unauthenticated", "forbidden"].includes(last.code);
          throw wasRejected ? asIndeterminate(last) : last;
        });
      }
      throw asIndeterminate(error);
    }
  }

  async #settle(
    doubt: { readonly idempotencyKey: string; readonly key: string; readonly startedMs: number },
    endMs: number,
  ): Promise<Settled> {
    const { idempotencyKey, key, startedMs } = doubt;
    const answer = await this.#repeat(() => {
      // The highest age that the write can have when this request arrives.
      const age = `${Math.ceil(Math.min(endMs - startedMs, AGE_MS_MAX))}ms`;
      const body = JSON.stringify({ idempotencyKey, key, age });
      return { method: "POST", path: "/settle", body, repeatable: true };
    }, endMs);
    return answer as unknown as Settled;
  }

  /** Retries until the request succeeds, fails permanently, or runs out of time. */
  async #repeat(callOf: () => Call, endMs: number, onDoubt?: () => void): Promise<Answer> {
    const rounds = new Rounds(this.#nodes);
    for (;;) {
      const asked = callOf();
      const call = { ...asked, path: inDatabase(asked.path, this.#database) };
      const node = rounds.next();
      const leftMs = endMs - performance.now();
      try {
        const limitMs = call.repeatable ? Math.min(leftMs, this.#timeoutMs * ATTEMPT_PART) : leftMs;
        const answer = await exchange(this.#nodes.routeTo(node), call, limitMs);
        if (call.method !== "GET") this.#nodes.prefer(node);
        return answer;
      } catch (thrown) {
        const error = await this.#explain(thrown, node, call);
        const isDoubt = error.outcome === "indeterminate";
        if (isDoubt) onDoubt?.();
        const isOpen = this.#nodes.refused(node, error) && isTransient(error);
        const mayRepeat = isOpen && (!isDoubt || call.repeatable);
        if (!mayRepeat || !(await rounds.waitToRetry(endMs, error.code === "tls_failed")))
          throw error;
      }
    }
  }

  /** Explains the error of an older node that lacks the endpoint or a parameter. */
  async #explain(thrown: unknown, node: string, { path }: Call): Promise<KvnodeError> {
    if (!(thrown instanceof KvnodeError)) throw thrown;
    const { code, message: text, details } = thrown;
    const answer = { ...details, error: code, message: text };
    if (lacksDatabases(answer)) return tooOld(node, "databases");
    if (isFromOlderNode(path, answer)) return tooOld(node);
    const isUnknownCall = thrown.code === "not_found" && thrown.details.key === undefined;
    if (!isUnknownCall || path.startsWith("/kv")) return thrown;
    const call = { method: "GET", path: "/status", repeatable: true } as const;
    const asked = exchange(this.#nodes.routeTo(node), call, this.#timeoutMs * ATTEMPT_PART);
    const { role, leader } = await asked.catch((error: KvnodeError) => {
      // A token with a prefix may not read /status, but the first release had no tokens.
      throw error.code === "forbidden" ? thrown : error;
    });
    if (role === "controller") return thrown;
    if (typeof leader === "string" && role === "follower") {
      const message = `${node} is a follower; send the request to the leader at ${leader}.`;
      return new KvnodeError({
        code: "not_leader",
        message,
        outcome: "refused",
        details: { leader },
      });
    }
    return path.startsWith("/usage") ? tooOld(node) : tooOld(node, "conditions and batches");
  }
}

function tooOld(node: string, lacking = "this request"): KvnodeError {
  return new KvnodeError({
    code: "upgrade_first",
    message: `${node} runs an older kvnode without ${lacking}; upgrade it.`,
    outcome: "refused",
    details: { nodes: [node] },
  });
}

/** Not `crypto.randomUUID`: browsers offer that only to pages from https or localhost. */
function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function asRefused(error: KvnodeError): KvnodeError {
  if (error.outcome === "refused") return error;
  const { code, details } = error;
  const message = `The write was not applied (${code}) and never will be; send it again.`;
  return new KvnodeError({ code, message, outcome: "refused", details });
}

function asIndeterminate(error: KvnodeError): KvnodeError {
  if (error.outcome === "indeterminate") return error;
  const { code, details } = error;
  const message =
    `An earlier attempt of this write may have been applied (last error: ${code}); read the ` +
    "key before you write it again.";
  return new KvnodeError({ code, message, outcome: "indeterminate", details });
}
