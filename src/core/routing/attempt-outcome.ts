/** What the error of one attempt says about its request. */

import type { ErrorCode, KvError } from "#base/errors.ts";
import { RecordedRefusal } from "../contracts/requests/retry-id.ts";

export type AttemptOutcome =
  /**
   * The leader has recorded the request's outcome, which holds for all attempts, or has said that
   * the outcome can't be known.
   */
  | "final"
  /** This attempt changed nothing. A retry may succeed once the leader or its followers change. */
  | "retryable"
  | "indeterminate"
  /** This attempt changed nothing, and the leader is in no state to record that. */
  | "unavailable"
  /** This attempt changed nothing, and another would get the same error. */
  | "refused";

const RETRYABLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "recovering",
  "not_leader",
  "leader_changed",
  "not_enough_replicas",
  "stopping",
  "quorum_timeout",
  "quorum_unreachable",
]);
const UNAVAILABLE: readonly ErrorCode[] = [
  "overloaded",
  "storage_failed",
  "controller_unavailable",
  "out_of_memory",
];
/**
 * The codes with which a leader says that the outcome of an earlier attempt is no longer stored.
 */
const FORGOTTEN: readonly ErrorCode[] = ["forward_lost", "interrupted"];

export function outcomeOf(error: KvError, writes: boolean): AttemptOutcome {
  const { code, outcome } = error;
  if (error instanceof RecordedRefusal) return "final";
  if (RETRYABLE.has(code) && !(writes && outcome === "indeterminate")) return "retryable";
  if (outcome === "indeterminate") return FORGOTTEN.includes(code) ? "final" : "indeterminate";
  return UNAVAILABLE.includes(code) ? "unavailable" : "refused";
}
