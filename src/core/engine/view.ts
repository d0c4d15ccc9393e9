/**
 * The keys as one request sees them: its own writes, over those of the earlier requests in its
 * batch, over the replica. Commands are synchronous functions over this view. Nothing that they
 * write takes effect until the whole request has succeeded, and they can use only checked keys.
 */

import type { StringOrBytes } from "#base/encoding/received-bytes.ts";
import { type TextBytes, utf8Length } from "#base/encoding/utf8.ts";
import { type KvError, refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import { checkWritable } from "../contracts/requests/keys.ts";
import type { RedisCall } from "../contracts/requests/operations.ts";
import { withHiddenKeys } from "../entries/bug-effects.ts";
import { FLUSH_KEY, Flushes } from "../entries/flush-entry.ts";
import { type BodyBytes, valueBytesIn } from "../entries/formats/body.ts";
import { type ChunkSource, withChunksJoined } from "../entries/formats/chunks.ts";
import {
  type DecodedWrite,
  type Entry,
  type EntryHeader,
  versionOf,
  type WalkedEntry,
  type Write,
} from "../entries/formats/entry.ts";
import type { Piece } from "../entries/formats/json-string.ts";
import type { NewValue } from "../entries/formats/value.ts";
import { databaseOf } from "../entries/keys/databases.ts";
import { isInternal } from "../entries/keys/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";
import type { AbsentKeys } from "./absent-keys.ts";
import { ByKey } from "./by-key.ts";
import { CheckedKeys } from "./checked-keys.ts";
import { DecodedMetadata } from "./collections/decoded-metadata.ts";
import type { Draft } from "./draft.ts";
import type { EventSink, RequestEvents } from "./key-events.ts";
import { KeyListing } from "./key-listing.ts";
import { noBatch, type OpenBatch, type Trace } from "./open-batch.ts";
import { ReceivedWrite } from "./received-write.ts";
import { RequestTime } from "./request-time.ts";
import { TypeAccess, type ViewWriter } from "./type-access.ts";
import { UndeclaredKeys } from "./undeclared-keys.ts";
import { Work } from "./work.ts";

/**
 * The UTF-8 size of a JSON text is measured only above this length. Shorter texts, such as
 * counters, are assumed to take one byte per character, which saves a scan.
 */
const MEASURED_ABOVE = 24;

/** A key that exists. It has no client version yet if this batch wrote its value. */
export interface Item extends EntryHeader {
  readonly value: string;
}

/** Runs the Redis commands of `call` operations. */
export interface CallRunner {
  readonly eventSink?: EventSink;
  /** Throws a refusal to abort the whole transaction. */
  run(call: RedisCall, view: View): Interpreted;
}

export const NO_INTERPRETER: CallRunner = {
  run() {
    throw refusal("invalid_request", "This node does not run Redis commands.");
  },
};

export interface Interpreted {
  /** The encoded reply, as a byte string. */
  readonly reply: string;
  /** The channels and messages that the command has published, alternating. */
  readonly messages: readonly string[] | undefined;
  /** Whether the reply is nil, which makes a blocking command wait. */
  readonly isNil?: boolean;
  /** For a nil reply: the consumer group that had no new entries. */
  readonly group?: string | undefined;
}

export class View extends RequestTime {
  /** Shared by all views, so that a request allocates no closures for its TypeAccess. */
  static readonly #writer: ViewWriter<View> = {
    write: (view, write) => view.#write(write),
    append(view, write, prefix) {
      view.#listing?.changed(write.key);
      view.writes.append(write, prefix);
    },
  };

  readonly interpreter: CallRunner;
  readonly work: Work;
  /** The last write to each key. */
  readonly writes = new ByKey<Write>();
  /** The client keys that the running command may use, apart from those that `listing` returns. */
  readonly checked = new CheckedKeys();
  /** Undefined while keyspace notifications are off. */
  readonly events: RequestEvents | undefined;
  /** The ID of the Redis connection, if it tracks its scripts' reads or uses NOLOOP. */
  client: number | undefined;
  /**
   * Whether `inspect` counts as a use of the key, which delays its eviction. Set for HTTP, where
   * `inspect` serves conditional reads.
   */
  inspectsAsUse = false;
  /** Set once a script has called a write command, even one that has changed nothing. */
  hasWriteCommand = false;
  traces: Trace[] | undefined;
  /**
   * Whether the request, if it must wait, queues for all its undeclared keys and not only for the
   * busy ones. `discovered` must then list them all.
   */
  holdsAll = false;
  /**
   * Set if the run lacks something from another node. The run is discarded, and repeated once this
   * promise resolves.
   */
  fetching: Promise<void> | undefined;
  /** The callbacks that `onCommit` has registered, by name. */
  effects: Map<string, () => void> | undefined;
  /** The key prefixes that the request has flushed with `hideFlushed`. */
  flushedPrefixes: readonly string[] | undefined;
  /** How many keys `hideFlushed` has hidden. */
  flushedKeys = 0;
  /** How many expired keys the request has deleted or replaced. */
  expiredKeys = 0;
  readonly #batch: OpenBatch;
  readonly #earlier: ByKey<Write> | undefined;
  /** Entries that were read from the replica, so that a large value is decoded only once. */
  #read: ByKey<Entry> | undefined;
  #drafts: Map<string, Draft> | undefined;
  #listing: KeyListing | undefined;
  #types: TypeAccess<View> | undefined;
  #undeclared: UndeclaredKeys | undefined;
  #hidden: ReadonlySet<string> | undefined;
  #hasDeletedExpired = false;

  constructor(
    source: ReadSource,
    interpreter = NO_INTERPRETER,
    batch = noBatch(),
    events?: RequestEvents,
  ) {
    super(source);
    this.#batch = batch;
    this.work = new Work(source);
    this.interpreter = interpreter;
    this.events = events;
    this.#earlier = batch.writes;
  }

  /**
   * The client that has made all of this request's writes, if any. Deleting an expired key is the
   * node's write, so even a client with NOLOOP must get that invalidation.
   */
  get writer(): number | undefined {
    return this.#hasDeletedExpired ? undefined : this.client;
  }

  /** The leadership that runs the request. */
  get leader(): Pick<ReadSource, "isCommitted"> {
    return this.source;
  }

  /** Undefined outside the leader's engine. */
  get sweep(): OpenBatch["sweep"] {
    return this.#batch.sweep;
  }

  /** Undefined outside the leader's engine. */
  get absentKeys(): AbsentKeys | undefined {
    return this.#batch.absentKeys;
  }

  /**
   * How many bytes of entries may be deleted now. A running save, which keeps copies, limits this.
   */
  get reclaimBytesMax(): number {
    return this.source.replica.reclaimBytesMax;
  }

  get diskRoom(): ReadSource["diskRoom"] {
    return this.source.diskRoom;
  }

  /** The partition's number. Undefined in an unpartitioned group. */
  get partition(): number | undefined {
    return this.source.partition;
  }

  /** How many followers have every write up to this sequence number. Always 0 at a follower. */
  holdersOf(upTo: number | "committed", onDisk: boolean): number {
    const sequence = upTo === "committed" ? (this.source.commitWatermark ?? 0) : upTo;
    return this.source.holdersOf?.(sequence, onDisk) ?? 0;
  }

  /** Returns undefined if the key does not exist or has expired. */
  get(key: string): Item | undefined {
    const item = this.live(this.written(key) ?? this.#committed(key));
    return item?.type === "chunks" ? withChunksJoined(item, this.chunks) : item;
  }

  /**
   * Reads an internal key that many requests use. A request waits until the key is committed, but
   * does not wait for the other requests that read it.
   */
  getInternal(key: string): Item | undefined {
    if (this.#batch.passes?.(key) === false) this.#undeclaredKeys().add(key);
    return this.live(this.#written(key) ?? this.source.replica.get(key));
  }

  has(key: string): boolean {
    return this.live(this.header(key)) !== undefined;
  }

  /** The keys that the request has used without declaring them. They may be uncommitted. */
  get discovered(): ReadonlySet<string> | undefined {
    return this.#undeclared?.keys;
  }

  /**
   * Lets the running command use a key that it did not declare. The caller must check the key's
   * scope and partition.
   */
  discover(key: string): void {
    this.checked.add(key);
    this.#undeclaredKeys().add(key);
  }

  /**
   * Some keys stand for state that is kept outside the store (see Trace). Returns whether this
   * key's state may be used now. If not, this run of the request is discarded and repeated.
   */
  mayUse(key: string): boolean {
    const mustAwait = this.#batch.mustAwait?.(key) === true;
    if (mustAwait) this.#undeclaredKeys().add(key);
    return !mustAwait;
  }

  /** Called for each key that a script's read command uses. */
  track(key: string): void {
    if (this.client !== undefined) this.source.observer?.read(key, this.client);
  }

  /**
   * Registers `effect` to be called if this run of the request succeeds, and is not discarded. Only
   * one effect is called per `name`.
   */
  onCommit(name: string, effect: () => void): void {
    this.effects ??= new Map();
    this.effects.set(name, effect);
  }

  /** Makes the collections under these keys appear not to exist. */
  hide(keys: readonly string[]): void {
    this.#hidden = new Set(keys);
  }

  hides(key: string): boolean {
    return this.#hidden?.has(key) === true;
  }

  get listing(): KeyListing {
    if (this.#listing !== undefined) return this.#listing;
    const writes = this.writes.items.concat(this.#earlier?.items ?? []);
    const lister = {
      written: (key: string) => this.#lastWrite(key),
      discover: (key: string) => this.#undeclaredKeys().addListed(key),
    };
    this.#listing = new KeyListing(lister, this.source, writes);
    return this.#listing;
  }

  /** The type of a key from `listing`, without its value. Undefined if it does not exist. */
  listed(key: string): Pick<Item, "type"> | undefined {
    this.listing.reveal(key);
    return this.live(this.#header(key, false));
  }

  /**
   * What is stored for the key, even if that is a tombstone or has expired. A value other than
   * metadata may be empty, because decoding thousands of large ones would block the node. With
   * `isUse`, the lookup counts as a use of the key, which delays its eviction.
   */
  header(key: string, isUse = true): EntryHeader | undefined {
    this.checked.check(key);
    return this.#header(key, isUse);
  }

  /** Returns undefined for a tombstone or a key that has expired. */
  live(stored: DecodedWrite | undefined): Item | undefined {
    if (!(stored instanceof DecodedMetadata) && stored?.value === undefined) return undefined;
    const { expiresAtMs } = stored;
    return expiresAtMs !== undefined && expiresAtMs <= this.clockMs ? undefined : (stored as Item);
  }

  /** Sets the key's value. It gets the batch's version. */
  put<Stored extends StringOrBytes>(
    key: string,
    { value, type }: NewValue & { readonly value: Stored },
    expiresAtMs?: number,
  ): Omit<Item, "value"> & { readonly value: Stored } {
    const item = { key, value, type, expiresAtMs, clientVersion: undefined };
    const write = typeof value === "string" ? item : new ReceivedWrite(item, value);
    this.work.wrote("keys", this.#write(write), key.length + value.length);
    this.touch(item);
    this.work.stored();
    return item;
  }

  /** Counts a value that was read or written. */
  touch({ value, type }: NewValue): void {
    const isMeasured = type === undefined && value.length > MEASURED_ABOVE;
    this.work.touched(isMeasured ? utf8Length(value.toString()) : value.length);
  }

  delete(key: string): void {
    this.work.wrote("keys", this.#write({ key, value: undefined }), key.length);
  }

  /**
   * Deletes a key of a write command if it has expired, as Redis does. A Unix clock may step back,
   * which would otherwise revive the key without the command's effect.
   */
  deleteIfExpired(key: string): void {
    if (this.source.downtime.unixClock === undefined || !this.#holdsExpired(key)) return;
    if (this.#lastWrite(key) !== undefined) return;
    const stored = this.#header(key, false);
    if (stored?.value === undefined || this.live(stored) !== undefined) return;
    // This is not a change by the command, which would send the command's own events.
    this.#noteExpired(key);
    this.#hasDeletedExpired = true;
    this.work.wrote("keys", this.#store({ key, value: undefined }), key.length);
  }

  /**
   * Deletes the client keys with this prefix. Uncommitted entries are overwritten without waiting
   * for their commit, because that wait would never end while other clients keep creating keys.
   * As in Redis, there are no keyspace events.
   */
  deleteAll(prefix: string): void {
    this.source.observer?.flushing(prefix);
    for (const key of this.listing.from(prefix)) {
      this.work.wrote("keys", this.#store({ key, value: undefined }), key.length);
    }
  }

  /** Like `deleteAll`, but it only hides the keys, from the next request on; see flush/. */
  hideFlushed(prefixes: readonly string[]): void {
    const { countsSinceFlush } = this.source.replica;
    for (const prefix of prefixes) {
      // The listing's size includes keys that an earlier flush has hidden, so cap it at the number
      // of visible keys.
      const shown = countsSinceFlush.of(databaseOf(prefix))?.keys ?? Number.POSITIVE_INFINITY;
      this.flushedKeys += Math.min(shown, this.listing.size(prefix));
    }
    for (const prefix of prefixes) this.source.observer?.flushing(prefix);
    this.put(FLUSH_KEY, { value: Flushes.format(prefixes, this.source.replica.flushes) });
    this.flushedPrefixes = prefixes;
  }

  /** The entries within collections and large strings. Commands use the classes in types/. */
  get types(): TypeAccess<View> {
    this.#types ??= new TypeAccess(this, this.source, this.#batch, View.#writer);
    return this.#types;
  }

  get chunks(): ChunkSource {
    return { get: (key) => this.written(key) ?? this.source.replica.get(key) };
  }

  /** The value that the replica has for this key, which must exist. */
  storedBytes(key: string): TextBytes {
    this.checked.check(key);
    return valueBytesIn(this.#keys.peek(key) as BodyBytes);
  }

  /**
   * Returns the index that maps offsets in a large JSON string to its escaped text. `divide` builds
   * the index, and the replica caches it.
   */
  piecesOf(key: string, divide: () => readonly Piece[]): readonly Piece[] {
    this.checked.check(key);
    return this.source.replica.piecesOf(key, divide);
  }

  /**
   * Returns the buffer in which the request is editing this string, unless the key has been written
   * in another way since.
   */
  draftOf(key: string): Draft | undefined {
    this.checked.check(key);
    return this.#drafts?.get(key);
  }

  putDraft(draft: Draft, length: number): void {
    const { key } = draft.write;
    this.work.wrote("keys", this.#write(draft.write), key.length + length);
    this.#drafts ??= new Map();
    this.#drafts.set(key, draft);
  }

  /**
   * Runs one command of a script. What the command reads counts toward `bytesMax` and not toward
   * the request's reply, because the script keeps what it needs in Lua's own memory.
   */
  forScript<Result>(command: () => Result, bytesMax: number): Result {
    this.#read = undefined;
    return this.work.unheld(command, bytesMax);
  }

  /** What this request or an earlier one of its batch has written. */
  written(key: string): DecodedWrite | undefined {
    this.checked.check(key);
    return this.#written(key);
  }

  get #keys(): Pick<Replica, "get" | "header" | "peek"> {
    const { replica } = this.source;
    if (INJECTED_BUG === "flush-unhidden") return withHiddenKeys(replica);
    return replica;
  }

  #written(key: string): DecodedWrite | undefined {
    const write = this.#lastWrite(key);
    return write instanceof ReceivedWrite ? write.decoded() : (write as DecodedWrite | undefined);
  }

  /** Like `#written`, but decodes no value. */
  #lastWrite(key: string): Write | undefined {
    return this.writes.get(key) ?? this.#earlier?.get(key);
  }

  #header(key: string, isUse: boolean): EntryHeader | undefined {
    if (this.hides(key)) return undefined;
    return this.#written(key) ?? this.#asRead(this.#keys.header(key), isUse);
  }

  #undeclaredKeys(): UndeclaredKeys {
    this.#undeclared ??= new UndeclaredKeys(this.source, this.#batch, this.holdsAll);
    return this.#undeclared;
  }

  #write(write: Write): boolean {
    this.checked.check(write.key);
    checkWritable(write.key);
    if (this.#holdsExpired(write.key)) this.#noteExpired(write.key);
    if (this.events !== undefined) this.#noteChange(write.key, this.events);
    return this.#store(write);
  }

  #store(write: Write): boolean {
    this.#drafts?.delete(write.key);
    this.#listing?.changed(write.key);
    return this.writes.set(write);
  }

  #noteChange(key: string, events: RequestEvents): void {
    if (isInternal(key) || events.changed.has(key)) return;
    events.changed.set(key, this.live(this.#written(key) ?? this.source.replica.header(key)));
  }

  #holdsExpired(key: string): boolean {
    const { replica } = this.source;
    if (replica.expiringKeys === 0 && this.events === undefined) return false;
    if (isInternal(key)) return false;
    const written = this.#lastWrite(key);
    const expiresAtMs = written ? written.expiresAtMs : replica.expiryOf(key);
    return expiresAtMs !== undefined && expiresAtMs <= this.clockMs;
  }

  /** Reports an expired key that a write removes, because background expiry will never see it. */
  #noteExpired(key: string): void {
    this.expiredKeys += 1;
    this.events?.add("x expired", key);
  }

  #committed(key: string): DecodedWrite | undefined {
    const known = this.#read?.get(key);
    if (known !== undefined) return known;
    const read = this.#asRead(this.#keys.get(key));
    if (read === undefined) return undefined;
    this.#read ??= new ByKey();
    this.#read.set(read);
    return read;
  }

  #asRead(entry: WalkedEntry | undefined, isUse = true): WalkedEntry | undefined {
    if (entry === undefined || isManualInPartition(entry, this.source)) return undefined;
    const { key, value, type, valueBytes, expiresAtMs, epoch, sequence } = entry;
    if (expiresAtMs !== undefined) this.source.downtime.checkExpiry(expiresAtMs);
    this.work.foundKey(key);
    if (isUse) this.source.replica.usage?.read(key);
    const clientVersion = versionOf(entry);
    return { key, value, type, valueBytes, expiresAtMs, clientVersion, epoch, sequence };
  }
}

/**
 * Whether the entry was written by hand to one replica of a partition, bypassing the leader. Such
 * an entry has epoch 0, and is not part of the cluster's data.
 */
export function isManualInPartition({ epoch }: Entry, { partition }: ReadSource): boolean {
  return partition !== undefined && epoch === 0;
}

export function wrongType(key: string): KvError {
  const message = "The key holds another type of value; delete it first, or use another key.";
  return refusal("wrong_type", message, { key });
}
