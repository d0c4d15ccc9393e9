/** The error for a write that was accepted but not confirmed. It may or may not survive. */
import { type ErrorCode, KvError } from "#base/errors.ts";
import { formatVersion, type Version } from "../../entries/version.ts";

/** Why the outcome of a write is unknown. */
export type IndeterminateReason =
  | "timed out"
  | "followers lost"
  | "stops"
  | "deposed"
  | "storage failed";

/** How many followers have acknowledged a write, and how many must. */
interface Counts {
  readonly acks: number;
  readonly required: number;
}

export function indeterminate(
  why: IndeterminateReason,
  write: Counts & Version,
  timeoutMs: number,
): KvError {
  const { acks, required } = write;
  const [code, message] = explain(why, write, timeoutMs);
  const details = { acks, required, version: formatVersion(write) };
  return new KvError({ code, message, outcome: "indeterminate", details });
}

const READ_FIRST = "the write may still be applied, so read the key before you retry.";

function explain(
  why: IndeterminateReason,
  { acks, required }: Counts,
  timeoutMs: number,
): readonly [ErrorCode, string] {
  const some = `${acks} of ${required} followers`;
  switch (why) {
    case "timed out":
      return ["quorum_timeout", `${some} confirmed within ${timeoutMs} ms; ${READ_FIRST}`];
    case "followers lost": {
      const lost = `The quorum became unreachable after ${some} confirmed`;
      return ["quorum_unreachable", `${lost}; ${READ_FIRST}`];
    }
    case "stops":
      return [
        "quorum_unreachable",
        `This leader is stopping after ${some} confirmed; ${READ_FIRST}`,
      ];
    case "deposed": {
      const survives = "the write may still be applied, so read the key from the new leader";
      return [
        "leader_changed",
        `This node lost its leadership after ${some} confirmed; ${survives} before you retry.`,
      ];
    }
    case "storage failed": {
      const failed = "This leader's disk failed before the write was stored";
      const survives = "the write may still be applied: read the key before you retry.";
      return ["storage_failed", `${failed}; the node keeps trying to store it, so ${survives}`];
    }
  }
}
