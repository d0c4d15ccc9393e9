/**
 * The consumer groups of a stream as *group records*: further members, whose names start with `~`
 * and so sort after all entries. They need feature level 2.
 *
 * | record | name | value |
 * |---|---|---|
 * | group | `~g`, group | last delivered ID, entries read |
 * | consumer | `~c`, group, consumer | time of its last read or claim |
 * | pending entry | `~p`, group, ID | time of the last delivery, deliveries, consumer |
 * | the same by consumer | `~o`, group, consumer, ID | empty |
 *
 * A group or consumer within a name follows its length, as in `joinFields`. Commas separate the
 * parts of a value. Times are Unix milliseconds.
 */
import { formatId, type StreamId, splitId } from "./stream-entry.ts";

export const GROUP_MARK = "~";
/** The longest name of a group or consumer. Each pending entry repeats both. */
export const GROUP_NAME_BYTES_MAX = 1_024;

export interface GroupPosition {
  readonly lastId: StreamId;
  /** How many entries were added up to `lastId`, if that is known. */
  readonly entriesRead: number | undefined;
}

export interface Delivery {
  readonly consumer: string;
  readonly deliveredAtMs: number;
  readonly deliveries: number;
}

/** The start of the names of each kind of record. */
export const RECORDS = {
  groups: "~g",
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
