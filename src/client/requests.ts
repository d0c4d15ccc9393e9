/**
 * Brings a request to the node that takes it, and finds out what became of it.
 *
 * It is sent again only where that can do no harm: the last copy was certainly refused, or a second
 * one changes nothing (reads, and what has an idempotency key). Where a copy may still be under way
 * when the client gives up, `POST /settle` ends the doubt: it was applied, or it never will be.
 */
import { KvnodeError, passes } from "./errors.ts";
import { type Answer, type Call, exchange } from "./exchange.ts";
import type { Nodes } from "./nodes.ts";
import { Rounds } from "./rounds.ts";
import type { Settled } from "./types.ts";

/** A group remembers each idempotency key for a minute at least: no copy is sent after this. */
const REPEATED_MS_MAX = 45_000;

/** Nodes refuse an age of years; any age beyond ten minutes means the same to them. */
const AGE_MS_MAX = 3_600_000;

/** The part of the time that is kept for settling doubts, and that one copy may take. */
const SETTLING_PART = 0.25;
const COPY_PART = 0.5;

export class Requests {
  readonly #nodes: Nodes;
  readonly #timeoutMs: number;

  constructor(nodes: Nodes, timeoutMs: number) {
    this.#nodes = nodes;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves with the answer to a read, or to a change that needs no settling. */
  send(call: Call): Promise<Answer> {
    return this.#repeat(() => call, performance.now() + this.#timeoutMs);
  }

  /**
   * Carries a change out once; `key` is one that it names. An error's outcome is `indeterminate`
   * only where nobody could be asked what became of it.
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
      // The answer that was lost comes again.
      if (settled?.outcome === "applied") {
        return await this.#repeat(() => once, endMs).catch((last: KvnodeError) => {
          // That this copy did not get in, as with a token revoked meanwhile, undoes nothing.
          const wasKeptOut = passes(last) || ["unauthenticated", "forbidden"].includes(last.code);
          throw wasKeptOut ? asIndeterminate(last) : last;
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
      // As old as it may be when this arrives.
      const age = `${Math.ceil(Math.min(endMs - startedMs, AGE_MS_MAX))}ms`;
      const body = JSON.stringify({ idempotencyKey, key, age });
      return { method: "POST", path: "/settle", body, repeatable: true };
    }, endMs);
    return answer as unknown as Settled;
  }

  /** Sends copies until one is answered or refused for good, or the time is over. */
  async #repeat(callOf: () => Call, endMs: number, onDoubt?: () => void): Promise<Answer> {
    const rounds = new Rounds(this.#nodes);
    for (;;) {
      const call = callOf();
      const node = rounds.next();
      const leftMs = endMs - performance.now();
      try {
        const limitMs = call.repeatable ? Math.min(leftMs, this.#timeoutMs * COPY_PART) : leftMs;
        const answer = await exchange(this.#nodes.routeTo(node), call, limitMs);
        if (call.method !== "GET") this.#nodes.prefer(node);
        return answer;
      } catch (thrown) {
        const error = await this.#understand(thrown, node, call);
        const isDoubt = error.outcome === "indeterminate";
        if (isDoubt) onDoubt?.();
        const isOpen = this.#nodes.refused(node, error) && passes(error);
        const mayRepeat = isOpen && (!isDoubt || call.repeatable);
        if (!mayRepeat || !(await rounds.waitToRetry(endMs, error.code === "tls_failed")))
          throw error;
      }
    }
  }

  /** Nodes of the first release know no batches and say that there is no such call. */
  async #understand(thrown: unknown, node: string, { path }: Call): Promise<KvnodeError> {
    if (!(thrown instanceof KvnodeError)) throw thrown;
    const isUnknownCall = thrown.code === "not_found" && thrown.details.key === undefined;
    if (!isUnknownCall || path.startsWith("/kv")) return thrown;
    const call = { method: "GET", path: "/status", repeatable: true } as const;
    const asked = exchange(this.#nodes.routeTo(node), call, this.#timeoutMs * COPY_PART);
    const { role, leader } = await asked.catch((error: KvnodeError) => {
      // A token with a prefix may not ask; but who knows tokens is not of the first release.
      throw error.code === "forbidden" ? thrown : error;
    });
    if (role === "controller") return thrown;
    if (typeof leader === "string" && role === "follower") {
      const message = `${node} is a follower; ask the leader at ${leader}.`;
      return new KvnodeError({
        code: "not_leader",
        message,
        outcome: "refused",
        details: { leader },
      });
    }
    return new KvnodeError({
      code: "upgrade_first",
      message: `${node} runs a kvnode that knows no conditions and batches; upgrade it.`,
      outcome: "refused",
      details: { nodes: [node] },
    });
  }
}

/** Not `crypto.randomUUID`: browsers offer that only to pages from https or localhost. */
function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function asRefused(error: KvnodeError): KvnodeError {
  if (error.outcome === "refused") return error;
  const { code, details } = error;
  const message = `The change was not carried out (${code}) and never will be; send it again.`;
  return new KvnodeError({ code, message, outcome: "refused", details });
}

function asIndeterminate(error: KvnodeError): KvnodeError {
  if (error.outcome === "indeterminate") return error;
  const { code, details } = error;
  const message =
    `An earlier copy of the change may have been carried out (${code} came last); read the key ` +
    "before you write it again.";
  return new KvnodeError({ code, message, outcome: "indeterminate", details });
}
