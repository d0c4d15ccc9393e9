/** The error for a write that was accepted but not confirmed. It may or may not survive. */
import { type ErrorCode, KvError } from "#base/errors.ts";
import { formatVersion, type Version } from "../../entries/formats/version.ts";

/** Why the outcome of a write is unknown. */
export type IndeterminateReason = keyof typeof CODES;

const CODES = {
  "timed out": "quorum_timeout",
  "followers lost": "quorum_unreachable",
  stops: "quorum_unreachable",
  deposed: "leader_changed",
  "storage failed": "storage_failed",
} satisfies Record<string, ErrorCode>;

const READ_FIRST = "the write may still be applied, so read the key before you retry.";

/** `acks` followers have acknowledged the write, and `required` must. */
export function indeterminate(
  why: IndeterminateReason,
  write: Version & { readonly acks: number; readonly required: number },
  timeoutMs: number,
): KvError {
  const { acks, required } = write;
  const some = `${acks} of ${required} followers`;
  const message = {
    "timed out": `${some} confirmed within ${timeoutMs} ms; ${READ_FIRST}`,
    "followers lost": `The quorum became unreachable after ${some} confirmed; ${READ_FIRST}`,
    stops: `This leader is stopping after ${some} confirmed; ${READ_FIRST}`,
    deposed:
      `This node lost its leadership after ${some} confirmed; the write may still be applied, ` +
      "so read the key from the new leader before you retry.",
    "storage failed":
      "This leader's disk failed before the write was stored; the node keeps trying to store it, " +
      "so the write may still be applied: read the key before you retry.",
  }[why];
  const details = { acks, required, version: formatVersion(write) };
  return new KvError({ code: CODES[why], message, outcome: "indeterminate", details });
}
