/**
 * A stream's consumer groups are stored as *group records*. These are extra members of the stream,
 * whose names start with `~` and so sort after all stream entries.
 *
 * | record | name | value |
 * |---|---|---|
 * | group | `~g`, group | last delivered ID, entries read |
 * | consumer | `~c`, group, consumer | time of its last delivery, or of its creation |
 * | pending entry | `~p`, group, ID | time of the last delivery, deliveries, consumer |
 * | the same by consumer | `~o`, group, consumer, ID | empty |
 *
 * Within a record's name, the name of a group or consumer is preceded by its length and a colon,
 * unless it comes last. Commas separate the parts of a value. Times are Unix milliseconds.
 */
import { formatId, idOfName, nameOfId, parseId, type StreamId, splitId } from "./stream-entry.ts";

export const GROUP_TAG = "~";
/**
 * The tag before the stored time of a consumer that has never had a pending entry. `Number`
 * ignores it when the time is parsed.
 */
export const NEVER_ACTIVE = "+";
/**
 * The longest name of a group or consumer. It is limited because each pending entry repeats both
 * names.
 */
export const GROUP_NAME_BYTES_MAX = 1_024;

export interface GroupPosition {
  readonly lastId: StreamId;
  /** How many entries were added to the stream up to `lastId`, if that is known. */
  readonly entriesRead: number | undefined;
}

export interface Delivery {
  readonly consumer: string;
  readonly deliveredAtMs: number;
  readonly deliveries: number;
}

/** The name prefixes of each kind of group record. */
export const RECORDS = {
  groups: "~g",
  derived: "~o",
  consumers: (group: string) => `~c${group.length}:${group}`,
  pending: (group: string) => `~p${group.length}:${group}`,
  owned: (group: string, consumer: string) =>
    `~o${group.length}:${group}${consumer.length}:${consumer}`,
};

export function formatPosition({ lastId, entriesRead }: GroupPosition): string {
  return `${formatId(lastId)},${entriesRead ?? ""}`;
}

export function parsePosition(value: string): GroupPosition {
  const [lastId = "", entriesRead] = value.split(",");
  return { lastId: splitId(lastId), entriesRead: entriesRead ? Number(entriesRead) : undefined };
}

export function formatDelivery({ consumer, deliveredAtMs, deliveries }: Delivery): string {
  return `${deliveredAtMs},${deliveries},${consumer}`;
}

export function parseDelivery(value: string): Delivery {
  const [time = "", count = ""] = value.split(",", 2);
  const consumer = value.slice(time.length + count.length + 2);
  return { consumer, deliveredAtMs: Number(time), deliveries: Number(count) };
}

/**
 * A parsed group record, as JSON shows it. The `~o` records have no such form, because they are
 * derived from the pending entries.
 */
export type ConsumerGroupRecord = { readonly group: string } & (
  | { readonly lastId: string; readonly entriesRead: number | undefined }
  | { readonly consumer: string; readonly seenAtMs: number }
  | ({ readonly id: string } & Delivery)
);

type Stored = { readonly name: string; readonly value: string };

export function parseRecord({ name, value }: Stored): ConsumerGroupRecord {
  if (name.startsWith(RECORDS.groups)) {
    const { lastId, entriesRead } = parsePosition(value);
    return { group: name.slice(2), lastId: formatId(lastId), entriesRead };
  }
  const start = name.indexOf(":") + 1;
  const end = start + Number(name.slice(2, start - 1));
  const group = name.slice(start, end);
  const rest = name.slice(end);
  if (name.startsWith("~c")) return { group, consumer: rest, seenAtMs: Number(value) };
  return { group, id: formatId(idOfName(rest)), ...parseDelivery(value) };
}

/** The opposite of `parseRecord`. Returns undefined if a part is missing or invalid. */
export function formatRecord(parts: Readonly<Record<string, unknown>>): Stored | undefined {
  const { group, consumer, entriesRead, seenAtMs, deliveredAtMs, deliveries } = parts;
  const [id, lastId] = [parts.id, parts.lastId].map((it) => typeof it === "string" && parseId(it));
  if (!isName(group)) return undefined;
  if (lastId && (entriesRead === undefined || isCount(entriesRead)))
    return { name: RECORDS.groups + group, value: formatPosition({ lastId, entriesRead }) };
  if (!isName(consumer)) return undefined;
  if (isCount(seenAtMs)) return { name: RECORDS.consumers(group) + consumer, value: `${seenAtMs}` };
  if (!id || !isCount(deliveredAtMs) || !isCount(deliveries)) return undefined;
  const value = formatDelivery({ consumer, deliveredAtMs, deliveries });
  return { name: RECORDS.pending(group) + nameOfId(id), value };
}

/**
 * Returns the name of the record that this record belongs to: the consumer of a pending entry, or
 * the group of a consumer. A group has none.
 */
export function parentOf(stored: Stored): string | undefined {
  const record = parseRecord(stored);
  if ("id" in record) return RECORDS.consumers(record.group) + record.consumer;
  return "consumer" in record ? RECORDS.groups + record.group : undefined;
}

/**
 * Whether the value is a valid count. The limit is 2^63, because commands accept any 64-bit
 * integer.
 */
export function isCount(part: unknown): part is number {
  return typeof part === "number" && Number.isInteger(part) && part >= 0 && part <= 2 ** 63;
}

function isName(part: unknown): part is string {
  return typeof part === "string" && part.length <= GROUP_NAME_BYTES_MAX;
}
