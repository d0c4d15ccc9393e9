/** What a call fails with: one class. Its code says why, and its outcome what that means. */
import type { ErrorCode, Outcome } from "../base/errors.ts";

/** The codes of nodes, and those of the client itself. */
export type ClientErrorCode =
  | ErrorCode
  /** No node has answered. */
  | "unreachable"
  /** A certificate or the scheme does not fit. */
  | "tls_failed"
  /** The lock belongs to its holder no more. */
  | "lock_lost";

export interface KvnodeErrorOptions {
  readonly code: ClientErrorCode;
  /** One clear sentence that says what to do. */
  readonly message: string;
  readonly outcome?: Outcome | undefined;
  readonly details?: Readonly<Record<string, unknown>>;
}

const BRAND = Symbol.for("kvnode.KvnodeError");

/** A call that failed. */
export class KvnodeError extends Error {
  readonly code: ClientErrorCode;
  /**
   * Of a change: `refused` was certainly not carried out and never will be, `indeterminate` may
   * have been. Undefined where a read failed on its way.
   */
  readonly outcome: Outcome | undefined;
  /** What else the node said: the `version` and `value` that stand there, the `leader`, … */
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

/** The error for a call that no node could understand; nothing was sent. */
export function invalid(message: string): KvnodeError {
  return new KvnodeError({ code: "invalid_request", message, outcome: "refused" });
}

/** Codes of what passes. */
const PASSING: ReadonlySet<ClientErrorCode> = new Set([
  ...(["not_leader", "not_enough_replicas", "recovering", "overloaded", "storage_failed"] as const),
  ...(["stopping", "quorum_timeout", "quorum_unreachable", "leader_changed"] as const),
  ...(["leader_unreachable", "forward_lost", "worker_unreachable", "unreachable"] as const),
  "tls_failed",
]);

/** Whether another node, or the same one in a moment, may do what was asked for. */
export function passes({ code }: KvnodeError): boolean {
  return PASSING.has(code);
}

/** The error with what it says is behind it. */
export function causesOf(
  error: unknown,
): { readonly code?: unknown; readonly message?: unknown }[] {
  if (typeof error !== "object" || error === null) return [];
  const { cause, errors } = error as { cause?: unknown; errors?: unknown };
  const all = [cause, ...(Array.isArray(errors) ? errors : [])];
  return [error, ...all.flatMap(causesOf)];
}
