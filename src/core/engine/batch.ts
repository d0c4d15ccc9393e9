/**
 * Requests that are evaluated in order and commit together, under one version.
 *
 * Sequence numbers commit, and survive elections, independently of each other. So a request may see
 * an uncommitted write only if both are in the same batch, and it is answered only when that batch
 * is committed, even if it failed or wrote nothing.
 */

import { KvError, refusal } from "#base/errors.ts";
import { madeProgress } from "#base/work/progress.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Proposer, Waiter } from "../contracts/interfaces/proposer.ts";
import { isMemberKey, KIND_AT } from "../entries/collections/member-entry.ts";
import { CHUNKED_ABOVE } from "../entries/formats/chunks.ts";
import type { Write } from "../entries/formats/entry.ts";
import type { Version } from "../entries/formats/version.ts";
import { sortByWords, WORD_BASE, WORD_BYTES } from "../entries/store/bulk-sort.ts";
import type { AbsentKeys } from "./absent-keys.ts";
import type { Waiters } from "./blocking/waiters.ts";
import { proposeBeforeRecord, proposeFirstChunk } from "./bug-effects.ts";
import type { ByKey } from "./by-key.ts";
import type { Cleanup } from "./collections/cleanup.ts";
import { PendingMembers } from "./collections/pending-members.ts";
import { admitToDisk } from "./disk-guard.ts";
import type { FlushSweep } from "./flush/sweep.ts";
import type { Interpreter } from "./interpreter.ts";
import type { KeyEvents, RequestEvents } from "./key-events.ts";
import { AwaitsKeyOrder } from "./key-listing.ts";
import type { KeyOrderWaits } from "./key-order-waits.ts";
import type { KeyQueues } from "./key-queues.ts";
import { type MemoryGuard, SMALL_WRITE_BYTES } from "./memory-guard.ts";
import type { Receipts } from "./once/receipts.ts";
import type { OpenBatch, Trace } from "./open-batch.ts";
import type { Polls } from "./polls.ts";
import {
  type KeyFilter,
  type Request,
  type RequestOutcome,
  rejectOrThrow,
  UNWRITTEN,
} from "./request.ts";
import { AwaitsRoom, type RoomWaits } from "./room-waits.ts";
import type { StoredClock } from "./stored-clock.ts";
import { ANY_KEY } from "./undeclared-keys.ts";
import { View } from "./view.ts";

/** A batch takes no further request after this much work, so that its frame stays small. */
const BYTES_MAX = 1024 * 1024;
/**
 * The work, in bytes, that each written key counts as, in addition to its value. A request that
 * writes nothing counts as one key.
 */
const KEY_BYTES = 1024;
/** The work counted for each member that a request reads, and for each that it only skips. */
const READ_BYTES = 64;
const EXAMINED_BYTES = 8;
/**
 * Only a batch with more writes than this is sorted. The keys of a smaller batch lie too far apart
 * in the index for sorting to speed up their insertion.
 */
const SORTED_ABOVE = 512;

/** About how long a node takes to index, send and store one entry, after the evaluation. */
const COMMIT_MS_PER_WRITE = 0.004;

interface Participant {
  readonly request: Request;
  readonly wrote: boolean;
  /** Whether the request is a pure read: it has not even tried to write. */
  readonly isRead: boolean;
  /** The error that the request's evaluation ended with, if any. */
  readonly error: KvError | undefined;
}

export interface BatchParts {
  readonly leader: Proposer;
  readonly clock: StoredClock;
  readonly guard: MemoryGuard;
  readonly roomWaits: RoomWaits;
  readonly keyOrderWaits: KeyOrderWaits;
  readonly queues: KeyQueues;
  readonly interpreter: Interpreter;
  readonly cleanup: Cleanup;
  readonly sweep: FlushSweep;
  readonly waiters: Waiters;
  readonly receipts: Receipts;
  readonly events: KeyEvents;
  readonly polls: Polls;
  readonly absentKeys: AbsentKeys;
  /**
   * For each piece of state outside the store, such as Lua variables, the sequence number of the
   * last batch that changed it. The map's keys are those of `Trace`.
   */
  readonly traced: Map<string, number>;
  /** Keeps a request in its queues until the promise resolves. */
  pause(request: Request, until: Promise<void>): void;
}

export class Batch implements Waiter, KeyFilter, OpenBatch {
  client: number | undefined;
  readonly #parts: BatchParts;
  readonly #leader: Proposer;
  readonly #participants: Participant[] = [];
  /** The last write to each key. Undefined until a request has written something. */
  #writes: ByKey<Write> | undefined;
  /** The batch's changes to members. Undefined until a request has used a collection. */
  #pending: PendingMembers | undefined;
  /** The changes that the batch's requests made to state outside the store, by `Trace.key`. */
  #traces: Map<string, Trace> | undefined;
  /** The request that is being evaluated, and its keys once they are needed. */
  #running: Request | undefined;
  #ownKeys: ReadonlySet<string> | undefined;
  #needsClock = false;
  /** The key prefixes that a flush in this batch hides. The flush must be the last write. */
  #flushedPrefixes: View["flushedPrefixes"];
  /**
   * Whether each writer only sets or deletes one text value. Such writes do not create the group's
   * metadata entry, so that entry may be missing.
   */
  #isPlain = true;
  /**
   * The work done so far, in bytes. It is set to infinity to close the batch, after adding a
   * request whose client is told the batch's version.
   */
  #bytes = 0;
  /** How many bytes must be evicted to make room for the batch's writes. */
  #evictBytes = 0;
  #sequence = 0;

  constructor(parts: BatchParts) {
    this.#parts = parts;
    this.#leader = parts.leader;
  }

  get writes(): ByKey<Write> | undefined {
    return this.#writes;
  }

  get polls(): Polls {
    return this.#parts.polls;
  }

  get absentKeys(): AbsentKeys {
    return this.#parts.absentKeys;
  }

  get sweep(): FlushSweep {
    return this.#parts.sweep;
  }

  get pending(): PendingMembers {
    this.#pending ??= new PendingMembers(this.#leader.sequence + 1);
    return this.#pending;
  }

  /**
   * Whether the request may be added. A request whose client is told versions joins only if it
   * would otherwise have to wait for this batch. No request may join after it, because one version
   * must never refer to two values of a key.
   */
  accepts(request: Request): boolean {
    if (this.#writes === undefined) return true;
    if (this.#bytes > BYTES_MAX || this.#flushedPrefixes || !request.mayJoin) return false;
    const writes = this.#writes;
    // Plain writes to different keys must not share a batch. An election preserves a version that
    // two keys share only if the group has a metadata entry, and plain writes do not create that
    // entry.
    if (this.#isPlain && request.isPlain() && !request.keys().every((key) => writes.get(key))) {
      return false;
    }
    return !request.versioned || !request.readsOnly({ passes: (key) => !writes.get(key) });
  }

  /** Whether a request in this batch may read the key. */
  passes(key: string): boolean {
    madeProgress();
    if (this.#writes?.get(key) !== undefined) return true;
    const { traced } = this.#parts;
    const sequence = traced.size > 0 ? traced.get(key) : undefined;
    const leader = this.#leader;
    return leader.isCommitted(sequence ?? leader.replica.sequenceOf(key)) || leader.showsUnstored;
  }

  /** Whether the key is uncommitted, or other requests have been waiting for it. */
  mustAwait(key: string): boolean {
    if (INJECTED_BUG === "undeclared-unchecked") return false;
    if (!this.passes(key) || this.#parts.waiters.ready.has(key)) return true;
    const isInBatch = this.#writes?.get(key) !== undefined || this.#traces?.has(key);
    if (isInBatch || !this.#parts.queues.has(key)) return false;
    this.#ownKeys ??= new Set(this.#running?.keys());
    // Other requests are queued for the key. The running request is ahead of them, and need not
    // wait, in two cases: it has queued for that key too, or it lists keys (ANY_KEY), in which case
    // all other requests were paused so that it could run first.
    return !this.#ownKeys.has(key) && !this.#ownKeys.has(ANY_KEY);
  }

  isFree(key: string): boolean {
    return this.passes(key) && !this.#parts.waiters.ready.has(key) && !this.#parts.queues.has(key);
  }

  /**
   * Evaluates a request for whose reads `passes` is true. Throws if writes are being refused.
   * Returns false if the request turned out to need other keys, for which it must wait. The
   * evaluation has no effect in that case, nor if the request must wait for memory or disk space.
   * An immediate request returns false instead of that wait, and instead of any refusal.
   */
  add(request: Request): boolean {
    const view = this.#newView(request.isSilent ? undefined : this.#parts.events.begin());
    const { expensive } = request;
    this.#running = request;
    this.#ownKeys = undefined;
    const startedAtMs = expensive ? this.#leader.monotonicMs() : 0;
    let error: KvError | undefined;
    try {
      request.evaluate(view, this.#leader);
      view.work.checkFrame(view.writes.items);
    } catch (thrown) {
      if (request.isImmediate && thrown instanceof KvError) return false;
      if (thrown instanceof AwaitsKeyOrder) {
        this.#parts.keyOrderWaits.add(request);
        return true;
      }
      if (!(thrown instanceof KvError) || thrown.status >= 500) throw thrown;
      error = thrown;
    }
    if (expensive) {
      const laterMs = error === undefined ? view.writes.items.length * COMMIT_MS_PER_WRITE : 0;
      this.#parts.interpreter.ran?.(expensive, this.#leader.monotonicMs() - startedAtMs + laterMs);
    }
    if (view.fetching !== undefined) {
      this.#parts.pause(request, view.fetching);
      return false;
    }
    if (request.staysOut && !request.leavesWrites && error === undefined) return true;
    if (view.discovered !== undefined && error === undefined) {
      const awaited = [...view.discovered].filter((key) => this.mustAwait(key));
      if (awaited.length > 0) {
        // On its first wait, the request queues only for the busy keys, so other requests may write
        // its other keys meanwhile. From the second wait on, it queues for all its keys. That is
        // rarely needed, and it delays every request that shares one of the keys.
        request.readsAlso?.(view.holdsAll ? view.discovered : awaited);
        return false;
      }
    }
    try {
      this.#joinOrRefuse(request, view, error);
    } catch (thrown) {
      const isDenied = thrown instanceof AwaitsRoom || thrown instanceof KvError;
      if (request.isImmediate && isDenied) return false;
      if (!(thrown instanceof AwaitsRoom)) throw thrown;
      this.#parts.roomWaits.add(request, thrown);
    }
    return true;
  }

  /** The record of a refusal is a write too, so either outcome may throw AwaitsRoom. */
  #joinOrRefuse(request: Request, view: View, error: KvError | undefined): void {
    try {
      if (error === undefined) this.#join(request, view, undefined);
      else this.#refuse(request, error);
    } catch (thrown) {
      const isFull = thrown instanceof KvError && thrown.code === "out_of_memory";
      if (!isFull || !request.isInDoubt) throw thrown;
      this.#refuse(request, thrown);
    }
  }

  #newView(events?: RequestEvents): View {
    // An earlier evaluation may have left changes without joining the batch.
    this.#pending?.endRequest(false);
    return new View(this.#leader, this.#parts.interpreter, this, events);
  }

  #refuse(request: Request, error: KvError): void {
    const view = this.#newView();
    this.#join(request, view, request.recordRefusal?.(error, view) ?? error);
  }

  #join(request: Request, view: View, error: KvError | undefined): void {
    const wrote = view.writes.items.length > 0;
    const isRead = !wrote && !view.hasWriteCommand && request.isRead === true;
    // After a disk failure, a single node shows writes that it has not stored. A retry of such a
    // write would change nothing and report success, although a crash would undo the write. So
    // refuse write requests that change nothing.
    if (!wrote && !isRead && this.#leader.showsUnstored) throw this.#leader.refusal;
    if (INJECTED_BUG === "round-split" && wrote) {
      const earlier = new Batch(this.#parts);
      for (const one of this.#participants.splice(0)) earlier.#participants.push(one);
      [earlier.#writes, earlier.#needsClock] = [this.#writes, this.#needsClock];
      earlier.propose();
      this.#writes = undefined;
    }
    if (wrote) {
      this.#take(request, view);
      if (request.expensive) this.#parts.cleanup.written(request.expensive, view.writes.items);
    } else if (this.#writes === undefined || INJECTED_BUG === "answered-in-batch") {
      if (view.traces) for (const trace of view.traces) trace.sequence = 0;
      void this.#answerUnwritten(request, error);
      return;
    }
    request.timing?.startQuorum(this.#leader);
    if (!request.staysOut) this.#participants.push({ request, wrote, isRead, error });
    if (view.traces) this.#keep(view.traces);
    const { touchedBytes, writtenBytes, membersRead, membersExamined } = view.work;
    const bytes =
      Math.max(touchedBytes, writtenBytes) +
      READ_BYTES * membersRead +
      EXAMINED_BYTES * membersExamined +
      KEY_BYTES * (view.writes.items.length || 1);
    const isLast = request.versioned && INJECTED_BUG !== "version-shared";
    this.#bytes += isLast ? Number.POSITIVE_INFINITY : bytes;
  }

  #keep(traces: readonly Trace[]): void {
    this.#traces ??= new Map();
    for (const trace of traces) {
      trace.sequence = 0;
      this.#traces.set(trace.key, trace);
    }
  }

  /** Replicates the writes, if there are any. Nothing may be added afterwards. */
  propose(): void {
    const writes = this.#writes;
    if (writes === undefined) return;
    if (this.#needsClock) writes.set(this.#parts.clock.store());
    const pending = this.#pending;
    const items = pending
      ? withMembersSorted(writes.items.filter((write) => this.#hasEffect(write)))
      : writes.items;
    if (INJECTED_BUG === "record-apart") proposeBeforeRecord(items, this.#leader);
    if (INJECTED_BUG === "chunk-apart") proposeFirstChunk(items, this.#leader);
    this.#sequence = this.#leader.propose(items, this);
    if (this.#flushedPrefixes) this.#parts.sweep.proposed();
    this.#traces?.forEach((trace, key) => {
      trace.sequence = this.#sequence;
      this.#parts.traced.set(key, this.#sequence);
    });
    if (INJECTED_BUG === "pop-unconfirmed" && items.some(removesMember)) this.committed(0, 0);
    this.#parts.cleanup.proposed(items);
    this.#pending = undefined;
    // A batch lives until it commits, but its values are in the replica now.
    this.#writes = undefined;
    if (this.#evictBytes > 0) this.#parts.guard.charge(this.#evictBytes);
  }

  committed(acks: number, required: number): void {
    const outcome = { version: this.#version, acks, required };
    for (const participant of this.#participants) answer(participant, outcome);
  }

  indeterminate(error: KvError): void {
    const outcome = { ...UNWRITTEN, version: this.#version };
    for (const participant of this.#participants) {
      const { request, wrote, isRead } = participant;
      if (isRead && this.#leader.showsUnstored) answer(participant, outcome);
      else request.reject(wrote ? error : asRefusal(error));
    }
  }

  get #version(): Version {
    return { epoch: this.#leader.epoch, sequence: this.#sequence };
  }

  /** A member that was added and removed within the batch needs no tombstone. */
  #hasEffect(write: Write): boolean {
    madeProgress();
    return !removesMember(write) || this.#leader.replica.sequenceOf(write.key) > 0;
  }

  #take(request: Request, view: View): void {
    const leader = this.#leader;
    const mayFill = leader.memory.tight || view.work.writtenBytes > SMALL_WRITE_BYTES;
    const evictBytes = mayFill ? this.#parts.guard.admit(request, view, this.#writes) : 0;
    const refused = leader.refusal;
    if (refused !== undefined) throw refused;
    admitToDisk(request, { leader, view, earlier: this.#writes });
    // Treat a large write as not plain, because checking would mean reading its whole value.
    if (view.work.writtenBytes > CHUNKED_ABOVE || !request.isPlain()) {
      this.#isPlain = false;
      this.#needsClock ||= !this.#parts.clock.isCommitted(view.clockMs);
    }
    this.#evictBytes += evictBytes;
    this.#flushedPrefixes = view.flushedPrefixes;
    this.#pending?.endRequest(true);
    this.#parts.waiters.written(view.writes.items);
    this.#parts.events.written(view.writes, view.events);
    this.#parts.receipts.written(view.writes.items);
    if (view.expiredKeys > 0) leader.memory.expired(view.expiredKeys);
    if (!request.isUpkeep) {
      this.#parts.absentKeys.written(view.writes.items);
      this.#parts.interpreter.wrote?.(view.writes.items, view.flushedKeys);
    }
    if (this.#writes === undefined) {
      this.#writes = view.writes;
      this.client = view.writer;
    } else {
      if (this.client !== view.writer) this.client = undefined;
      for (const write of view.writes.items) {
        this.#writes.set(write);
        madeProgress();
      }
    }
  }

  /** Even an error reveals the current state, so it needs proof that this node is the leader. */
  async #answerUnwritten(request: Request, error: KvError | undefined): Promise<void> {
    request.timing?.startQuorum(this.#leader);
    try {
      await this.#leader.confirmLeadership();
    } catch (unconfirmed) {
      // A plain HTTP delete gets here if its key is absent. Do not report it as refused, because a
      // newer leader may have the key. It fails like a read, and the HTTP layer then adds the
      // outcome to the error (see withOutcome).
      const isRead = request.versioned && request.isPlain();
      const isRefusal = unconfirmed instanceof KvError && !isRead;
      request.reject(isRefusal ? asRefusal(unconfirmed) : unconfirmed);
      return;
    }
    if (error === undefined) request.resolve(UNWRITTEN);
    else request.reject(error);
  }
}

function answer({ request, error }: Participant, outcome: RequestOutcome): void {
  if (error === undefined) request.resolve(outcome);
  else request.reject(error);
}

/**
 * Inserting many members in key order makes each search of an index follow almost the same path as
 * the one before, in memory and on disk.
 */
function withMembersSorted(writes: Write[]): Write[] {
  if (writes.length <= SORTED_ABOVE) return writes;
  const members: Write[] = [];
  const others: Write[] = [];
  for (const write of writes) (isMemberKey(write.key) ? members : others).push(write);
  const order = new Int32Array(members.length).map((_, at) => at);
  sortByWords(order, (at, depth) => wordOf((members[at] as Write).key, depth));
  return Array.from(order, (at) => members[at] as Write).concat(others);
}

/** Packs the key's `depth`-th group of WORD_BYTES bytes into a number that sorts like them. */
function wordOf(key: string, depth: number): number {
  const from = KIND_AT + depth * WORD_BYTES;
  let word = 0;
  for (let at = from; at < from + WORD_BYTES; at++) {
    word = word * WORD_BASE + (at < key.length ? key.charCodeAt(at) + 1 : 0);
  }
  return word;
}

function removesMember({ key, value }: Write): boolean {
  return value === undefined && isMemberKey(key);
}

/** Like `add`, but a refusal fails only the request. */
export function addOrReject(batch: Batch, request: Request): boolean {
  try {
    return batch.add(request);
  } catch (error) {
    rejectOrThrow(request, error);
    return true;
  }
}

/** Converts an error to a refusal, for a request that changed nothing even if its batch commits. */
function asRefusal({ code, message, details, outcome }: KvError): KvError {
  return outcome === "indeterminate"
    ? refusal(code, "An earlier write to these keys was not confirmed in time; try again.")
    : refusal(code, message, details);
}
