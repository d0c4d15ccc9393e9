/** Where a watcher is, as a text that any node of the group understands. */
import type { GroupRecord } from "../../api/group-record.ts";
import { refusal } from "../../base/errors.ts";
import { sha256Prefix } from "../../base/hash.ts";

export interface Token {
  /** Begins like the life of the group: another group has other sequences. */
  readonly historyId: string;
  readonly sequence: number;
}

const HISTORY_ID_LENGTH = 12;
const FORM = /^([^.]{1,12})\.(\d{1,16})$/;

/** Of one who was told a part of the first page: as if it came from another group. */
export const BEGUN = "begun.0";

export function formatToken({ historyId, sequence }: Token): string {
  return `${shorten(historyId)}.${sequence}`;
}

/** Throws `invalid_request` for what is no token at all. */
export function readToken(text: string): Token {
  const [, historyId, digits] = FORM.exec(text) ?? [];
  if (historyId === undefined || !Number.isSafeInteger(Number(digits))) {
    throw refusal(
      "invalid_request",
      "That is no token of a watch; send the id of an event as it came, or none for everything.",
      { field: "after" },
    );
  }
  return { historyId, sequence: Number(digits) };
}

/** As it stands in a token. */
export function shorten(historyId: string): string {
  return historyId.replace(/[^\w-]/g, "").slice(0, HISTORY_ID_LENGTH);
}

/**
 * Which life of the group a watcher's position belongs to. Where committed writes were lost, or a
 * partition has begun anew, sequences are given out a second time.
 */
export function historyIdOf({
  identity,
  forcedEpoch,
}: Pick<GroupRecord, "identity" | "forcedEpoch">) {
  const historyId = identity?.groupId ?? "";
  return forcedEpoch === 0 ? historyId : sha256Prefix(`${historyId}/${forcedEpoch}`).toString(36);
}
