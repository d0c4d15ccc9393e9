/**
 * Briefly pauses all writes in a partitioned cluster, to create a moment at which nothing changes.
 * The requester pauses (*holds*) the writes of every primary, reads, and then releases the
 * primaries. If it fails to release them, writes resume after a timeout.
 */
import { choice, flag, list, object, type TypeOf, text } from "../schema.ts";
import { GENERATION } from "./status.ts";

/** The longest pause of writes. They resume automatically after this time. */
export const HOLD_MS_MAX = 1_000;

export const HOLD_CALL = object({
  id: text("w1 1", { maxLength: 256, description: "The requester. Several may hold at once." }),
  does: choice(["release", "hold"]),
});
export type HoldCall = TypeOf<typeof HOLD_CALL>;

export const HELD = object({
  held: flag(false, "For a release: no write started during the hold, and it led all that time."),
  partitions: list(object(GENERATION), "Those it leads. For a release, others have confirmed it."),
});
export type Held = TypeOf<typeof HELD>;
