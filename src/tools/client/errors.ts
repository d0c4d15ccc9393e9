/**
 * The client's one error class. `code` gives the cause, and `outcome` whether a write was applied.
 */
import type { ErrorCode, Outcome } from "#base/errors.ts";

/** The nodes' error codes, plus the client's own. */
export type ClientErrorCode =
  | ErrorCode
  /** No node responded. */
  | "unreachable"
  /** A certificate was rejected, or the URL has the wrong scheme. */
  | "tls_failed"
  /** The lock is no longer held. */
  | "lock_lost";

export interface KvnodeErrorOptions {
  readonly code: ClientErrorCode;
  /** One sentence on what is wrong and what to do. */
  readonly message: string;
  readonly outcome?: Outcome | undefined;
  readonly details?: Readonly<Record<string, unknown>>;
}

const BRAND = Symbol.for("kvnode.KvnodeError");

/** The error that every failed call throws. */
export class KvnodeError extends Error {
  readonly code: ClientErrorCode;
  /**
   * For a write: `refused` means that it was not applied and never will be, and `indeterminate`
   * that it may have been. Undefined if a read failed in transit.
   */
  readonly outcome: Outcome | undefined;
  /**
   * The other fields of the node's response, such as the current `version` and `value`, or
   * `leader`.
   */
  readonly details: Readonly<Record<string, unknown>>;

  constructor({ code, message, outcome, details = {} }: KvnodeErrorOptions) {
    super(message);
    this.name = "KvnodeError";
    this.code = code;
    this.outcome = outcome;
    this.details = details;
    Object.defineProperty(this, BRAND, { value: true });
  }
}

// A program may load both the ES module and the CommonJS build; `instanceof` works across them.
Object.defineProperty(KvnodeError, Symbol.hasInstance, {
  value(this: unknown, error: unknown): boolean {
    if (this !== KvnodeError) return Function.prototype[Symbol.hasInstance].call(this, error);
    return typeof error === "object" && error !== null && BRAND in error;
  },
});

/** The error for invalid arguments. Nothing was sent. */
export function invalid(message: string): KvnodeError {
  return new KvnodeError({ code: "invalid_request", message, outcome: "refused" });
}

/** The error for a key that `holds` another type than the call needs. */
export function wrongType(key: string, holds: string): KvnodeError {
  const message = `The key ${JSON.stringify(key)} holds ${holds}.`;
  return new KvnodeError({ code: "wrong_type", message, outcome: "refused", details: { key } });
}

/** Error codes for which a retry may succeed. */
const TRANSIENT: ReadonlySet<ClientErrorCode> = new Set([
  "not_leader",
  "not_enough_replicas",
  "recovering",
  "overloaded",
  "storage_failed",
  "stopping",
  "quorum_timeout",
  "quorum_unreachable",
  "leader_changed",
  "leader_unreachable",
  "forward_lost",
  "worker_unreachable",
  "unreachable",
  "tls_failed",
]);

/** Whether a retry may succeed, at another node or a moment later. */
export function isTransient({ code }: KvnodeError): boolean {
  return TRANSIENT.has(code);
}
