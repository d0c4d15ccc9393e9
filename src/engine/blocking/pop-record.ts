/**
 * The outcome of the latest blocking pop in a slot. It is written in the batch of the pop, so any
 * later leader has both or neither, and can give a repeated request the same element.
 */
import type { Attempt } from "../../api/wait.ts";
import type { Entry, Write } from "../../entries/entry.ts";
import { INTERNAL_PREFIX } from "../../entries/internal-keys.ts";
import type { Replica } from "../../entries/replica.ts";
import { recordedMs } from "../request-record.ts";

const PREFIX = `${INTERNAL_PREFIX}pop/`;
/** Holds the time of the newest record that was deleted, by the request clock. */
const CUTOFF_KEY = `${INTERNAL_PREFIX}pop-cutoff`;

export interface PopRecord {
  readonly serial: number;
  /** The encoded reply. It is empty if the wait timed out. */
  readonly reply: string;
}

export function popKeyOf({ slot }: Attempt): string {
  return PREFIX + slot;
}

export function isPopKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

export function encodePop({ serial, reply }: PopRecord): string {
  return `${serial} ${reply}`;
}

export function decodePop(value: string): PopRecord {
  const space = value.indexOf(" ");
  return { serial: Number(value.slice(0, space)), reply: value.slice(space + 1) };
}

/** Records up to this time may have been deleted. It need not be committed, as it only rises. */
export function popCutoffMs(replica: Replica): number {
  return Number(replica.get(CUTOFF_KEY)?.value ?? Number.NEGATIVE_INFINITY);
}

/** Returns the write that must share a batch with the tombstones of these records. */
export function popCutoffFor(tombstones: readonly Write[], replica: Replica): Write {
  const times = tombstones.map(({ key }) => recordedMs(replica.outline(key) as Entry));
  return { key: CUTOFF_KEY, value: String(Math.max(popCutoffMs(replica), ...times)) };
}
