/**
 * The outcome of the latest request in a slot, such as a blocking pop. It is written in the batch
 * of the request, so any later leader has both or neither, and can repeat the reply.
 */
import type { SlotUse } from "../api/wait.ts";
import { valueIn, valueStartAt } from "../entries/body.ts";
import type { Entry, Write } from "../entries/entry.ts";
import { INTERNAL_PREFIX } from "../entries/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";
import { recordedMs } from "./request-record.ts";

const PREFIX = `${INTERNAL_PREFIX}pop/`;
/** Holds the time of the newest record that was deleted, by the request clock. */
const CUTOFF_KEY = `${INTERNAL_PREFIX}pop-cutoff`;
/** Enough for any serial number and the space after it. */
const HEAD_BYTES = 17;

export interface SlotRecord {
  readonly serial: number;
  /** The encoded reply. It is empty if the wait timed out, or once it is released. */
  readonly reply: string;
}

export function slotKeyOf({ slot }: Pick<SlotUse, "slot">): string {
  return PREFIX + slot;
}

export function isSlotKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

export function encodeSlot({ serial, reply }: SlotRecord): string {
  return `${serial} ${reply}`;
}

export function decodeSlot(value: string): SlotRecord {
  const space = value.indexOf(" ");
  return { serial: Number(value.slice(0, space)), reply: value.slice(space + 1) };
}

/** The serial number in a record, without decoding its reply. */
export function storedSerial(replica: Replica, key: string): number | undefined {
  const body = replica.peek(key);
  if (body === undefined) return undefined;
  const bodyEnd = Math.min(body.bodyEnd, valueStartAt(body.bytes, body.bodyStart) + HEAD_BYTES);
  const head = valueIn({ ...body, bodyEnd });
  return head === undefined ? undefined : decodeSlot(head).serial;
}

/** Records up to this time may have been deleted. It need not be committed, as it only rises. */
export function slotCutoffMs(replica: Replica): number {
  return Number(replica.get(CUTOFF_KEY)?.value ?? Number.NEGATIVE_INFINITY);
}

/** Returns the write that must share a batch with the tombstones of these records. */
export function slotCutoffFor(tombstones: readonly Write[], replica: Replica): Write {
  const times = tombstones.map(({ key }) => recordedMs(replica.outline(key) as Entry));
  return { key: CUTOFF_KEY, value: String(Math.max(slotCutoffMs(replica), ...times)) };
}
