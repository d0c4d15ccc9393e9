/** A watcher's position, as a string that every member of the group understands. */

import { sha256Prefix } from "#base/encoding/hash.ts";
import { refusal } from "#base/errors.ts";
import type { GroupRecord } from "../contracts/protocol/group-record.ts";
import { FRACTION_STEPS } from "../entries/formats/epoch.ts";

export interface ResumeToken {
  /** A prefix of the group's history ID. Sequence numbers are valid only within one history. */
  readonly historyId: string;
  readonly sequence: number;
  /**
   * The epoch of the state that the position was read from. A group that is put back from copies
   * keeps its history ID, but uses its sequence numbers again in other epochs.
   */
  readonly epoch?: number | undefined;
}

const HISTORY_ID_LENGTH = 12;
const FORM = /^([^.]{1,12})\.(\d{1,16})(?:\.([\da-f]{1,16}))?$/;

/**
 * The token of a watcher that has received only part of its first page of keys. Resuming with this
 * token causes a reset.
 */
export const BEGUN = "begun.0";

export function formatToken({ historyId, sequence, epoch }: ResumeToken): string {
  // A node that has dropped its data to rejoin has no history ID. Give its watchers a valid token
  // anyway, which causes a reset when they resume.
  if (historyId === "") return BEGUN;
  const position = `${shorten(historyId)}.${sequence}`;
  return epoch && sequence > 0 ? `${position}.${(epoch * FRACTION_STEPS).toString(16)}` : position;
}

/** Throws `invalid_request` if the string is not a token. */
export function readToken(text: string): ResumeToken {
  const [, historyId, digits, steps] = FORM.exec(text) ?? [];
  if (historyId === undefined || !Number.isSafeInteger(Number(digits))) {
    throw refusal(
      "invalid_request",
      "This is not a valid watch token; send an event's id unchanged, or omit it to get all " +
        "keys.",
      { field: "after" },
    );
  }
  const epoch = steps === undefined ? undefined : Number.parseInt(steps, 16) / FRACTION_STEPS;
  return { historyId, sequence: Number(digits), epoch };
}

/** Returns the history ID as it appears in a token. */
export function shorten(historyId: string): string {
  return historyId.replace(/[^\w-]/g, "").slice(0, HISTORY_ID_LENGTH);
}

/**
 * Returns the ID of the history that a watcher's position belongs to. Sequence numbers are reused
 * after committed writes were lost or a partition was recreated.
 */
export function historyIdOf({ identity, forcedEpoch }: GroupRecord): string {
  const historyId = identity?.groupId ?? "";
  return forcedEpoch === 0 ? historyId : sha256Prefix(`${historyId}/${forcedEpoch}`).toString(36);
}
