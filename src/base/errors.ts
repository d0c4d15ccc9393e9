/**
 * Errors that a user or client can cause. Each has a stable code, an HTTP status and, for writes,
 * an outcome: `refused` means definitely not applied and safe to retry, and `indeterminate` means
 * accepted but not confirmed (see docs/reference/guarantees.md).
 *
 * A violated invariant is not one of these errors: it crashes the node (see invariant.ts).
 */

/** What a failed write means for the data. */
export type Outcome = "refused" | "indeterminate";

/**
 * Every stable error code with its HTTP status. The first release that adds a code must make
 * `errorToJson` send the status too, because the nodes of earlier releases can't look it up.
 */
export const ERROR_STATUS = {
  invalid_request: 400,
  many_partitions: 400,
  unauthenticated: 401,
  forbidden: 403,
  not_leader: 403,
  not_follower: 403,
  foreign_page: 403,
  not_found: 404,
  unknown_member: 404,
  method_not_allowed: 405,
  unsafe: 409,
  cannot_join: 409,
  change_in_progress: 409,
  id_taken: 409,
  not_member: 409,
  not_empty: 409,
  upgrade_first: 409,
  settled_void: 409,
  wrong_type: 409,
  condition_failed: 412,
  too_large: 413,
  key_reused: 422,
  not_enough_replicas: 503,
  recovering: 503,
  overloaded: 503,
  storage_failed: 503,
  stopping: 503,
  controller_unavailable: 503,
  out_of_memory: 507,
  quorum_timeout: 504,
  quorum_unreachable: 504,
  leader_changed: 504,
  leader_unreachable: 504,
  forward_lost: 504,
  worker_unreachable: 504,
  interrupted: 504,
  internal: 500,
} as const;

export type ErrorCode = keyof typeof ERROR_STATUS;

/** These codes have the status 504 instead of 503 if the write's outcome is indeterminate. */
const MAY_BE_INDETERMINATE: readonly ErrorCode[] = ["storage_failed", "controller_unavailable"];

/**
 * Matches the error codes of any kvnode release. It tells them from the `error` field in the
 * responses of other servers.
 */
const CODE_FORM = /^[a-z][a-z\d_]{0,63}$/;

export interface KvErrorOptions {
  /**
   * The error's stable code. In an error from another node, it may be one that only a later release
   * knows.
   */
  readonly code: ErrorCode;
  /** One clear sentence that says what to do. */
  readonly message: string;
  /** Whether the failed write may have been applied. Set only for writes. */
  readonly outcome?: Outcome | undefined;
  /** Extra fields for the JSON response, next to the code and the message. */
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  /**
   * The HTTP status, for a code from a later release. It is ignored if this release knows the code.
   */
  readonly status?: number | undefined;
}

/** An error with a stable code and a one-sentence message for the user. */
export class KvError extends Error {
  readonly code: ErrorCode;
  readonly outcome: Outcome | undefined;
  readonly details: Readonly<Record<string, unknown>>;
  readonly #laterStatus: number | undefined;

  constructor(options: KvErrorOptions) {
    super(options.message);
    this.name = "KvError";
    this.code = options.code;
    this.outcome = options.outcome;
    this.details = options.details ?? {};
    this.#laterStatus = options.status;
  }

  /** Whether the code is unknown to this release, which means that a later release has sent it. */
  get isFromLaterRelease(): boolean {
    return !Object.hasOwn(ERROR_STATUS, this.code);
  }

  get status(): number {
    if (this.isFromLaterRelease) return this.#laterStatus ?? defaultStatusOf(this.outcome);
    if (MAY_BE_INDETERMINATE.includes(this.code) && this.outcome === "indeterminate") {
      return 504;
    }
    return ERROR_STATUS[this.code];
  }

  /**
   * Returns a copy with these changes. The copy keeps the HTTP status, which matters if the code
   * comes from a later release: this release could not derive the status from that code.
   */
  with(changes: Pick<Partial<KvErrorOptions>, "message" | "outcome" | "details">): KvError {
    const { code, message, outcome, details, status } = this;
    return new KvError({ code, message, outcome, details, status, ...changes });
  }
}

/**
 * Returns an HTTP status for an error from a later release that has an unknown code and no status.
 * Clients do not retry any of the statuses that this returns.
 */
function defaultStatusOf(outcome: Outcome | undefined): number {
  if (outcome === undefined) return 500;
  return outcome === "refused" ? 409 : 504;
}

/** Creates an error for a request that definitely changed nothing and is safe to retry. */
export function refusal(code: ErrorCode, message: string, details?: KvError["details"]): KvError {
  return new KvError({ code, message, outcome: "refused", details });
}

/**
 * Encodes an error for another node, where no HTTP response carries its status. The field `status`
 * is added only for a code that this release does not know. A known code needs none.
 */
export function errorToJson(error: KvError): Record<string, unknown> {
  const { code, message, outcome, details } = error;
  const status = error.isFromLaterRelease ? error.status : undefined;
  return { error: code, message, outcome, ...details, status };
}

/**
 * Decodes the error in another node's JSON message. Undefined if it is not a kvnode error. A later
 * release's code keeps its status, which is that of the HTTP response or the field `status`.
 */
export function errorIn(answer: unknown, httpStatus?: number): KvError | undefined {
  const { error, message, outcome, status, ...details } = (answer ?? {}) as Record<string, unknown>;
  if (typeof error !== "string" || typeof message !== "string" || !CODE_FORM.test(error)) {
    return undefined;
  }
  return new KvError({
    code: error as ErrorCode,
    message,
    // An outcome that this release does not know is no proof that nothing was applied.
    outcome: outcome === undefined || outcome === "refused" ? outcome : "indeterminate",
    details,
    status: [httpStatus, status].find(isErrorStatus),
  });
}

function isErrorStatus(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 400 && value <= 599;
}

/**
 * Adds the outcome to the error of a failed write request. An error that has no outcome yet
 * occurred before anything was written. Usually the request was refused early. The other case is a
 * delete of a key that is absent here, which is handled as a read. If that read can't be confirmed
 * (504), a newer leader may have the key, so the outcome is indeterminate.
 */
export function withOutcome(error: KvError): KvError {
  const { status, outcome } = error;
  if (outcome !== undefined || status < 500) return error;
  return error.with({ outcome: status === 503 ? "refused" : "indeterminate" });
}
