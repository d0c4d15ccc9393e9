/**
 * A consumer group of a stream. Delivering and acknowledging find their records by name, so their
 * cost does not depend on the number of pending entries.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import {
  type Delivery,
  formatDelivery,
  formatPosition,
  type GroupPosition,
  parseDelivery,
  parsePosition,
  RECORDS,
} from "../../entries/collections/group-records.ts";
import {
  idOfName,
  MIN_ID,
  nameOfId,
  type StreamEntry,
  type StreamId,
} from "../../entries/collections/stream-entry.ts";
import type { Stream } from "./streams.ts";

export interface PendingEntry extends Delivery {
  readonly id: StreamId;
}

export function groupsOf(stream: Stream): ConsumerGroup[] {
  return Array.from(stream.records(RECORDS.groups), ({ name }) => new ConsumerGroup(stream, name));
}

export class ConsumerGroup {
  readonly stream: Stream;
  readonly name: string;
  #position: GroupPosition | undefined;

  constructor(stream: Stream, name: string) {
    this.stream = stream;
    this.name = name;
    const stored = stream.get(RECORDS.groups + name);
    if (stored !== undefined) this.#position = parsePosition(stored);
  }

  get exists(): boolean {
    return this.#position !== undefined;
  }

  get position(): GroupPosition {
    return this.#position ?? { lastId: MIN_ID, entriesRead: undefined };
  }

  /** Setting it creates an absent group. */
  set position(position: GroupPosition) {
    this.#position = position;
    this.stream.set(RECORDS.groups + this.name, formatPosition(position));
  }

  /** How many entries were added after the last delivered one. XDEL can make that unknown. */
  get lag(): number | undefined {
    const { lastId, entriesRead } = this.position;
    const { entriesAdded } = this.stream.history;
    const read = this.stream.countAddedUpTo(lastId, entriesRead);
    return entriesAdded === 0 ? 0 : read === undefined ? undefined : entriesAdded - read;
  }

  /** Returns up to `count` entries that were never delivered, and moves past them. */
  takeNew(count: number): StreamEntry[] {
    let { lastId, entriesRead } = this.position;
    const entries = this.stream.entriesAfter(lastId, count);
    for (const { id } of entries) {
      lastId = id;
      const expected = entriesRead === undefined ? undefined : entriesRead + 1;
      entriesRead = this.stream.countAddedUpTo(id, expected);
    }
    if (entries.length > 0) this.position = { lastId, entriesRead };
    return entries;
  }

  destroy(): void {
    for (const { name } of this.consumers().toArray()) this.deleteConsumer(name);
    this.stream.delete(RECORDS.groups + this.name);
  }

  consumers(): IteratorObject<{ name: string; seenAtMs: number }> {
    const records = this.stream.records(RECORDS.consumers(this.name));
    return records.map(({ name, value }) => ({ name, seenAtMs: Number(value) }));
  }

  countConsumers(): number {
    return this.stream.countRecords(RECORDS.consumers(this.name));
  }

  hasConsumer(consumer: string): boolean {
    return this.stream.get(RECORDS.consumers(this.name) + consumer) !== undefined;
  }

  /** Creates the consumer if it is absent. */
  setSeen(consumer: string, seenAtMs: number): void {
    const isNew = this.stream.set(RECORDS.consumers(this.name) + consumer, String(seenAtMs));
    if (isNew) this.stream.view.events?.add("t xgroup-createconsumer", this.stream.key);
  }

  /** Also drops its pending entries, and returns their number. */
  deleteConsumer(consumer: string): number {
    const owned = this.stream.records(this.#pendingOf(consumer)).toArray();
    for (const { name } of owned) this.#drop(name, consumer);
    this.stream.delete(RECORDS.consumers(this.name) + consumer);
    return owned.length;
  }

  countPending(consumer?: string): number {
    return this.stream.countRecords(this.#pendingOf(consumer));
  }

  /** Yields the pending entries from this ID on, until the next write. */
  *pending(from = MIN_ID, consumer?: string, skip = 0): Generator<PendingEntry> {
    const records = this.stream.records(this.#pendingOf(consumer), nameOfId(from), skip);
    for (const { name, value } of records) {
      const id = idOfName(name);
      const delivery = consumer === undefined ? parseDelivery(value) : this.deliveryOf(id);
      if (delivery !== undefined) yield { id, ...delivery };
    }
  }

  deliveryOf(id: StreamId): Delivery | undefined {
    const stored = this.stream.get(RECORDS.pending(this.name) + nameOfId(id));
    return stored === undefined ? undefined : parseDelivery(stored);
  }

  /** Makes the entry pending for this consumer, and for no other. */
  deliver(id: StreamId, delivery: Delivery): void {
    const name = nameOfId(id);
    const previous = this.deliveryOf(id)?.consumer;
    this.stream.set(RECORDS.pending(this.name) + name, formatDelivery(delivery));
    if (previous === delivery.consumer) return;
    if (previous !== undefined && INJECTED_BUG !== "claim-keeps-owner")
      this.stream.delete(this.#pendingOf(previous) + name);
    this.stream.set(this.#pendingOf(delivery.consumer) + name, "");
  }

  /** Returns true if the entry was pending. */
  acknowledge(id: StreamId): boolean {
    const delivery = this.deliveryOf(id);
    if (delivery !== undefined) this.#drop(nameOfId(id), delivery.consumer);
    return delivery !== undefined;
  }

  #drop(name: string, consumer: string): void {
    this.stream.delete(RECORDS.pending(this.name) + name);
    this.stream.delete(this.#pendingOf(consumer) + name);
  }

  #pendingOf(consumer: string | undefined): string {
    return consumer === undefined ? RECORDS.pending(this.name) : RECORDS.owned(this.name, consumer);
  }
}
