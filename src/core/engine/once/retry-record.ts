/**
 * A retry record: the outcome of the latest request with its retry ID, which is a forwarded
 * write or a blocking pop. The record is written in the batch of the request, so any later leader
 * has both or neither, and can repeat the reply.
 */

import { refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { RetryIdAttempt, RetryIdUse } from "../../contracts/requests/retry-id.ts";
import { valueStartAt } from "../../entries/formats/body.ts";
import type { Write } from "../../entries/formats/entry.ts";
import { INTERNAL_PREFIX } from "../../entries/keys/internal-keys.ts";
import type { Replica } from "../../entries/replica.ts";
import type { View } from "../view.ts";
import { forgotten, REMEMBERED_MS, requestClockMs } from "./retention.ts";

const PREFIX = `${INTERNAL_PREFIX}pop/`;
/** The key that holds the time of the newest deleted record, as given by `requestClockMs`. */
const CUTOFF_KEY = `${INTERNAL_PREFIX}pop-cutoff`;
const SPACE = 0x20;
const ZERO = 0x30;

/** The error for an attempt that the forwarding node has abandoned. No client ever sees it. */
export const OUTDATED = refusal("recovering", "A later attempt has replaced this one; try again.");

export interface RetryRecord {
  readonly serial: number;
  /**
   * The encoded reply. Empty if a blocking command timed out, if the reply is too large, or once
   * the forwarding node has confirmed its receipt.
   */
  readonly reply: string;
}

export function retryKeyOf({ retryId }: Pick<RetryIdUse, "retryId">): string {
  return PREFIX + retryId;
}

export function isRetryKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

export function encodeRetryRecord({ serial, reply }: RetryRecord): string {
  return `${serial} ${reply}`;
}

export function decodeRetryRecord(value: string): RetryRecord {
  const space = value.indexOf(" ");
  return { serial: Number(value.slice(0, space)), reply: value.slice(space + 1) };
}

/** The serial number in a record, without decoding its reply. */
export function storedSerial(replica: Replica, key: string): number | undefined {
  const body = replica.peek(key);
  if (body === undefined) return undefined;
  const { bytes, bodyStart, bodyEnd } = body;
  let serial = 0;
  for (let at = valueStartAt(bytes, bodyStart); at < bodyEnd; at++) {
    if (bytes[at] === SPACE) return serial;
    serial = 10 * serial + (bytes[at] as number) - ZERO;
  }
  return undefined;
}

/**
 * Returns the reply that an earlier attempt got. Throws if this attempt is outdated, or if its
 * record may have expired.
 */
export function recordedReply(
  attempt: RetryIdAttempt,
  view: View,
  leader: Proposer,
): string | undefined {
  const { serial, doubtMs } = attempt;
  const value = view.types.getMember(retryKeyOf(attempt))?.value;
  const record = value === undefined ? undefined : decodeRetryRecord(value);
  if (record?.serial === serial) return record.reply;
  if (record && record.serial > serial && INJECTED_BUG !== "serial-outdated") throw OUTDATED;
  // If the retry ID still has an older request's record, this request was never applied.
  if (record !== undefined || doubtMs === undefined) return undefined;
  if (requestClockMs(leader) - doubtMs > retryCutoffMs(leader.replica)) return undefined;
  throw forgotten();
}

/** Adds the record to the request's writes. */
export function putRetryRecord(
  key: string,
  record: RetryRecord,
  view: View,
  leader: Proposer,
): void {
  const value = encodeRetryRecord(record);
  // Round to whole seconds, because a record with an unchanged expiry time is cheap to replace in
  // the expiry index.
  const seconds = Math.ceil(requestClockMs(leader) / 1_000);
  const expiresAtMs = 1_000 * seconds + REMEMBERED_MS;
  // Bypass `view.put`: the record is internal, and must not count toward the request's limits.
  view.writes.set({ key, value, type: "bytes", expiresAtMs, clientVersion: undefined });
  view.work.touched(value.length);
}

/**
 * Returns the cutoff: records written up to this time may have been deleted. The cutoff only rises,
 * so it is safe to use even before it is committed.
 */
function retryCutoffMs(replica: Replica): number {
  return Number(replica.get(CUTOFF_KEY)?.value ?? Number.NEGATIVE_INFINITY);
}

export function raiseRetryCutoff(recordedMs: number, replica: Replica): Write {
  return { key: CUTOFF_KEY, value: String(Math.max(retryCutoffMs(replica), recordedMs)) };
}
