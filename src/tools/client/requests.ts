/**
 * Sends a request to a node that accepts it, and determines its outcome.
 *
 * A request is retried only if that is safe: the last attempt was definitely refused, or a
 * duplicate has no effect (reads, and writes with an idempotency key). If an attempt may still be
 * in flight when the client gives up, `POST /settle` decides the outcome: it was applied, or it
 * never will be.
 */
import { inDatabase } from "#base/keyspace/databases.ts";
import { isTransient, KvnodeError } from "./errors.ts";
import type { Answer } from "./exchange.ts";
import { withEncodedKey } from "./keys.ts";
import { type ClientRequest, isRepeatable, type Nodes } from "./nodes.ts";
import { Rounds } from "./rounds.ts";
import type { Bytes } from "./types.ts";
import { bodyOf, isBytes } from "./values.ts";

/** A group keeps each idempotency key for at least a minute, so retries stop before that. */
const REPEATED_MS_MAX = 45_000;

/**
 * The cap on a write's age in a settle request. Nodes reject very large ages, and treat all ages
 * above ten minutes alike.
 */
const AGE_MS_MAX = 3_600_000;

/**
 * Fractions of the timeout. The first is reserved for settling a write whose outcome is unknown.
 * The second limits a single attempt.
 */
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
  async send<Body = Answer>(request: ClientRequest): Promise<Body> {
    return (await this.#repeat(request, performance.now() + this.#timeoutMs)) as Body;
  }

  /**
   * Applies a write at most once. `key` is any key of the write. An error's outcome is
   * `indeterminate` only if no node could settle it.
   */
  async sendOnce(write: ClientRequest, key: Bytes, idempotencyKey = randomKey()): Promise<Answer> {
    const once = { ...write, headers: { "idempotency-key": idempotencyKey }, repeatable: true };
    const startedMs = performance.now();
    const endMs = startedMs + this.#timeoutMs;
    const repeatedMs = Math.min(this.#timeoutMs * (1 - SETTLING_PART), REPEATED_MS_MAX);
    let doubt = false;
    try {
      return await this.#repeat(once, startedMs + repeatedMs, () => {
        doubt = true;
      });
    } catch (error) {
      if (!doubt || !(error instanceof KvnodeError)) throw error;
      // `age` is an upper bound on how old the write is when the settle request arrives.
      const age = `${Math.ceil(Math.min(this.#timeoutMs, AGE_MS_MAX))}ms`;
      const settle = settleRequest({ idempotencyKey, key, age });
      const settled = await this.#repeat(settle, endMs).catch(() => {});
      if (settled?.outcome === "void") throw asRefused(error);
      // The write was applied, but its response was lost. Repeat the request to get the response.
      if (settled?.outcome === "applied") {
        return await this.#repeat(once, endMs).catch((last: KvnodeError) => {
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

  /** Retries until the request succeeds, fails permanently, or runs out of time. */
  async #repeat(asked: ClientRequest, endMs: number, onDoubt?: () => void): Promise<Answer> {
    const nodes = this.#nodes;
    const rounds = new Rounds(nodes);
    const path = inDatabase(asked.path, this.#database);
    const attemptMs = this.#timeoutMs * ATTEMPT_PART;
    const repeatable = isRepeatable(asked);
    for (;;) {
      const node = rounds.next();
      const leftMs = asked.onProgress ? this.#timeoutMs : endMs - performance.now();
      try {
        const limitMs = repeatable ? Math.min(leftMs, attemptMs) : leftMs;
        const answer = await nodes.request(node, { ...asked, path }, limitMs);
        if (asked.method !== undefined) nodes.prefer(node);
        return answer;
      } catch (error) {
        if (!(error instanceof KvnodeError)) throw error;
        const isDoubt = error.outcome === "indeterminate";
        if (isDoubt) onDoubt?.();
        const isOpen = nodes.refused(node, error) && isTransient(error);
        const mayRepeat = isOpen && (!isDoubt || repeatable);
        if (!mayRepeat || !(await rounds.waitToRetry(endMs, error.code === "tls_failed")))
          throw error;
      }
    }
  }
}

export function settleRequest(fields: Answer): ClientRequest {
  const [path, sent] = isBytes(fields.key)
    ? ["/settle?keyEncoding=base64", withEncodedKey(fields)]
    : ["/settle", fields];
  return { method: "POST", path, body: bodyOf(sent), repeatable: true };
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
