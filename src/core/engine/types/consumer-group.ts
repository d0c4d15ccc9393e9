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
  NEVER_ACTIVE,
  parseDelivery,
  parsePosition,
  RECORDS,
} from "../../entries/collections/group-records.ts";
import {
  compareIds,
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

interface Consumer {
  readonly name: string;
  /**
   * When the consumer last tried to read or claim. If that is unknown, the latest possible time.
   */
  readonly seenAtMs: number;
  /** When the consumer last got a pending entry, if ever. */
  readonly activeAtMs: number | undefined;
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

  /** Stores the position, which creates the group if it is absent. */
  set position(position: GroupPosition) {
    this.#position = position;
    this.stream.set(RECORDS.groups + this.name, formatPosition(position));
  }

  /** How many entries follow the last delivered one. XDEL can make that unknown. */
  get lag(): number | undefined {
    const { lastId, entriesRead } = this.position;
    const { firstId, size, history } = this.stream;
    if (firstId === undefined) return 0;
    if ([lastId, history.maxDeletedId].every((id) => compareIds(id, firstId) < 0)) return size;
    const counted = compareIds(lastId, history.maxDeletedId) > 0 ? entriesRead : undefined;
    const read = counted ?? this.stream.countAddedUpTo(lastId);
    return read === undefined ? undefined : history.entriesAdded - read;
  }

  /** Returns up to `count` entries that were never delivered, and moves past them. */
  takeNew(count: number, willPend = false): StreamEntry[] {
    const { stream } = this;
    let { lastId, entriesRead } = this.position;
    if (compareIds(lastId, stream.lastId) >= 0) return [];
    const start = stream.countBelow(lastId, true);
    const end = Math.min(stream.length, start + count);
    // A pending entry is two members. Refuse too many before the time is spent on reading them.
    if (willPend) stream.view.work.expectWrites(2 * (end - start));
    const entries = stream.entries(start, end);
    // The group's own count is unreliable if a trim or XDEL may have removed unread entries.
    if (start === 0) entriesRead = undefined;
    for (const { id } of entries) {
      if (compareIds(lastId, stream.history.maxDeletedId) <= 0) entriesRead = undefined;
      entriesRead = entriesRead === undefined ? stream.countAddedUpTo(id) : entriesRead + 1;
      lastId = id;
    }
    if (entries.length > 0) this.position = { lastId, entriesRead };
    return entries;
  }

  destroy(): void {
    for (const { name } of this.consumers().toArray()) this.deleteConsumer(name);
    this.stream.delete(RECORDS.groups + this.name);
  }

  consumers(): IteratorObject<Consumer> {
    const { polls } = this.stream.view.types;
    return this.stream.records(RECORDS.consumers(this.name)).map(({ name, value }) => {
      const polledAtMs = this.#pollNames(name).map((one) => polls?.lastAtMs(one) ?? 0);
      const activeAtMs = value.startsWith(NEVER_ACTIVE) ? undefined : Number(value);
      return { name, seenAtMs: Math.max(Number(value), ...polledAtMs), activeAtMs };
    });
  }

  countConsumers(): number {
    return this.stream.countRecords(RECORDS.consumers(this.name));
  }

  hasConsumer(consumer: string): boolean {
    return this.stream.get(RECORDS.consumers(this.name) + consumer) !== undefined;
  }

  /** Records that the consumer got a pending entry. Creates it if it is absent. */
  setActive(consumer: string, atMs: number): void {
    this.#putConsumer(consumer, String(atMs));
  }

  /**
   * Records the time of a read or claim that added no pending entry. The time is stored if the
   * consumer is new, or if the call returned entries (`hasFound`) and the consumer has never been
   * active. Otherwise only the leader's memory keeps it, so that an idle poll causes no write.
   */
  setSeen(consumer: string, nowMs: number, hasFound = false): void {
    const stored = this.stream.get(RECORDS.consumers(this.name) + consumer);
    if (stored === undefined || (hasFound && stored.startsWith(NEVER_ACTIVE))) {
      this.#putConsumer(consumer, NEVER_ACTIVE + nowMs);
    } else
      for (const name of this.#pollNames(consumer)) this.stream.view.types.polls?.add(name, nowMs);
  }

  /** Deletes the consumer and its pending entries, and returns the number of those entries. */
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
    if (previous !== undefined && INJECTED_BUG !== "claim-keeps-owner") {
      this.stream.delete(this.#pendingOf(previous) + name);
    }
    this.stream.set(this.#pendingOf(delivery.consumer) + name, "");
  }

  /** Returns true if the entry was pending. */
  acknowledge(id: StreamId): boolean {
    const delivery = this.deliveryOf(id);
    if (delivery !== undefined) this.#drop(nameOfId(id), delivery.consumer);
    return delivery !== undefined;
  }

  #putConsumer(consumer: string, value: string): void {
    const isNew = this.stream.set(RECORDS.consumers(this.name) + consumer, value);
    if (isNew) this.stream.view.events?.add("t xgroup-createconsumer", this.stream.key);
  }

  /**
   * The names under which the consumer's last poll is kept: one with the stream's key and one with
   * its ID, because RENAME changes the key, and a large trim changes the ID.
   */
  #pollNames(consumer: string): string[] {
    const start = RECORDS.owned(this.name, consumer);
    return [`${start}k${this.stream.key}`, `${start}i${this.stream.id}`];
  }

  #drop(name: string, consumer: string): void {
    this.stream.delete(RECORDS.pending(this.name) + name);
    this.stream.delete(this.#pendingOf(consumer) + name);
  }

  #pendingOf(consumer: string | undefined): string {
    return consumer === undefined ? RECORDS.pending(this.name) : RECORDS.owned(this.name, consumer);
  }
}
