/**
 * Increments a counter at one node, without idempotency keys and without following redirects, so
 * that only the node's own retries can repeat a request. The counter has no other writer, so each
 * reply must be one more than the last. After an indeterminate increment, it starts a new counter.
 */
import type { Counts } from "./counts.ts";
import type { Ledger } from "./ledger.ts";

/** Longer than a node retries. */
const TIMEOUT_MS = 15_000;

export class KeylessCounter {
  readonly violations: string[] = [];
  readonly #url: string;
  readonly #name: string;
  readonly #ledger: Ledger;
  readonly #tally: Counts;
  #abandoned = 0;
  #value = 0;

  constructor(options: { url: string; name: string; ledger: Ledger; tally: Counts }) {
    this.#url = options.url;
    this.#name = options.name;
    this.#ledger = options.ledger;
    this.#tally = options.tally;
  }

  /** Returns whether the increment was acknowledged. */
  async increment(): Promise<boolean> {
    const key = `${this.#name}-${this.#abandoned}`;
    const invokedAtMs = performance.now();
    const { outcome, body } = await this.#send(key);
    if (outcome === "refused") return false;
    const expected = this.#value + 1;
    const times = { invokedAtMs, returnedAtMs: performance.now() };
    // The ledger checks the stored value, which finds an indeterminate request that applied twice.
    this.#ledger.note(
      { client: -1, key, kind: "write", value: String(expected), outcome, ...times },
      body,
    );
    if (outcome === "unknown") {
      this.#abandoned += 1;
      this.#value = 0;
      this.#tally.keyless.indeterminate += 1;
      return false;
    }
    this.#value = (JSON.parse(body) as { results: [{ value: number }] }).results[0].value;
    if (this.#value !== expected) {
      this.violations.push(`${key}: increment ${expected} at ${this.#url} returned ${this.#value}`);
    }
    const { keyless } = this.#tally;
    keyless.applied += 1;
    keyless.slowestMs = Math.max(keyless.slowestMs, times.returnedAtMs - invokedAtMs);
    return true;
  }

  async #send(key: string): Promise<{ outcome: "ok" | "refused" | "unknown"; body: string }> {
    try {
      const response = await fetch(`${this.#url}/batch`, {
        method: "POST",
        body: JSON.stringify({ do: [{ add: key, by: 1 }] }),
        // fetch may repeat a request if a reused connection closes.
        keepalive: false,
        redirect: "manual",
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const body = await response.text();
      if (response.ok) return { outcome: "ok", body };
      const { outcome } = JSON.parse(body) as { outcome?: string };
      return { outcome: outcome === "refused" ? outcome : "unknown", body };
    } catch (error) {
      const isUnsent = (error as { code?: string }).code === "ConnectionRefused";
      return { outcome: isUnsent ? "refused" : "unknown", body: "" };
    }
  }
}
