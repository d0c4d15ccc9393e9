/** A command is atomic and can't yield, so these limits bound how long it blocks the node. */
import { type KvError, refusal } from "../../base/errors.ts";

/** They apply to one command, script or MULTI. */
export const MEMBERS_READ_MAX = 250_000;
export const MEMBERS_WRITTEN_MAX = 50_000;

export function tooManyMembers(does: "reads" | "writes"): KvError {
  const [limit, advice] =
    does === "reads"
      ? [MEMBERS_READ_MAX, "read ranges, or use HSCAN, SSCAN or ZSCAN"]
      : [MEMBERS_WRITTEN_MAX, "change them in parts"];
  const count = limit.toLocaleString("en-US");
  return refusal("too_large", `The request ${does} more than ${count} members; ${advice}.`);
}
