/**
 * The one write path. A request is evaluated as soon as every key that it reads is committed and no
 * earlier request is waiting for one of its keys. A write that reads nothing is therefore appended
 * at once. The requests that had to wait for the same key share one batch.
 */

import { type KvError, refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Engine, Recovery } from "../contracts/interfaces/engine.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Operation } from "../contracts/requests/operations.ts";
import type { RetryIdUse } from "../contracts/requests/retry-id.ts";
import type { Timing } from "../contracts/requests/timing.ts";
import type {
  InDoubtRequest,
  Settlement,
  Transaction,
  TransactionAnswer,
} from "../contracts/requests/transaction.ts";
import type { Wait, Waiting } from "../contracts/requests/wait.ts";
import type { Entry } from "../entries/formats/entry.ts";
import { type ReadEntry, readAt } from "../entries/formats/reading.ts";
import { AbsentKeys } from "./absent-keys.ts";
import { addOrReject, Batch, type BatchParts } from "./batch.ts";
import { Waiters } from "./blocking/waiters.ts";
import { Cleanup } from "./collections/cleanup.ts";
import { Eviction } from "./eviction.ts";
import { ExcessEviction } from "./excess-eviction.ts";
import { Expiry } from "./expiry.ts";
import { FlushSweep } from "./flush/sweep.ts";
import type { Interpreter } from "./interpreter.ts";
import { KeyEvents } from "./key-events.ts";
import { KeyOrderWaits } from "./key-order-waits.ts";
import { KeyQueues, type Ticket } from "./key-queues.ts";
import { MemoryGuard } from "./memory-guard.ts";
import { Receipts } from "./once/receipts.ts";
import { SettleRequest } from "./once/settle-request.ts";
import { handlerOf, readsKey } from "./operations/table.ts";
import { Polls } from "./polls.ts";
import { type Request, rejectOrThrow } from "./request.ts";
import { RoomWaits } from "./room-waits.ts";
import { Serving } from "./serving.ts";
import { Standstill } from "./standstill.ts";
import { StoredClock } from "./stored-clock.ts";
import { TransactionRequest } from "./transaction-request.ts";
import { isManualInPartition, NO_INTERPRETER } from "./view.ts";
import { clockOriginOf } from "./wall-clock.ts";

/** Without an interpreter, the engine refuses `call` operations. */
export function createEngine(leader: Proposer, interpreter: Interpreter = NO_INTERPRETER): Engine {
  return new LeaderEngine(leader, interpreter);
}

/** A part of the engine that works on its own, for as long as this node leads. */
interface Background {
  /** Called periodically. */
  tick?(): void;
  /** Called after each commit, while no batch is open. */
  committed?(): void;
  stop?(): void;
}

class LeaderEngine implements Engine {
  readonly evictor: Eviction;
  readonly #leader: Proposer;
  readonly #background: readonly Background[];
  readonly #excess: ExcessEviction;
  readonly #queues = new KeyQueues();
  readonly #parts: BatchParts;
  readonly #serving: Serving;
  readonly #standstill: Standstill;
  /** The queued requests that are first in all their queues, but wait for a commit or a pause. */
  #blocked: Ticket[] = [];
  readonly #paused = new Set<Request>();
  /** Deadlines up to this time have passed. */
  #expiredMs = Number.NEGATIVE_INFINITY;

  constructor(leader: Proposer, interpreter: Interpreter) {
    this.#leader = leader;
    const queues = this.#queues;
    const events = new KeyEvents(leader, interpreter.eventSink);
    const waiters = new Waiters(leader, this.#submitOrReject);
    this.evictor = new Eviction(leader, queues, events, waiters);
    const clock = new StoredClock(leader);
    const receipts = new Receipts(leader, clock);
    const roomWaits = new RoomWaits({ leader, submit: this.#submitOrReject, hurry: this.#hurry });
    const cleanup = new Cleanup(leader);
    const sweep = new FlushSweep(leader, waiters);
    this.#parts = {
      leader,
      clock,
      guard: new MemoryGuard(leader, { eviction: this.evictor, receipts, roomWaits }),
      roomWaits,
      keyOrderWaits: new KeyOrderWaits(leader, this.#submitOrReject),
      queues,
      interpreter,
      cleanup,
      sweep,
      waiters,
      receipts,
      events,
      polls: new Polls(leader),
      absentKeys: new AbsentKeys(leader),
      traced: new Map(),
      pause: (request, until) => void this.#pause(request, until),
    };
    const expiry = new Expiry(this.#parts, this.#submitOrReject);
    this.#excess = new ExcessEviction(this.#parts, this.evictor);
    this.#serving = new Serving(this.#parts, this.#advance);
    this.#standstill = new Standstill(leader);
    this.#background = [receipts, events, expiry, this.#excess, cleanup, sweep, this.#serving];
  }

  get busy(): boolean {
    const { roomWaits, keyOrderWaits } = this.#parts;
    return !this.#queues.empty || !roomWaits.isEmpty || !keyOrderWaits.isEmpty;
  }

  get deletedBytes(): number {
    const { sweep, cleanup } = this.#parts;
    return sweep.hasKeysLeft ? Number.POSITIVE_INFINITY : cleanup.pendingBytes;
  }

  get clockOriginMs(): number {
    return clockOriginOf(this.#leader);
  }

  execute(
    transaction: Transaction,
    timing?: Timing,
    recovery?: Recovery<TransactionAnswer>,
  ): Promise<TransactionAnswer> {
    const request = new TransactionRequest(transaction, this.#leader, recovery, timing);
    this.#prefetch(transaction.operations);
    this.#submit(request);
    return request.answer;
  }

  executeAtOnce(transaction: Transaction, timing: Timing): Promise<TransactionAnswer> | undefined {
    if (transaction.operations.some(this.#mayServeWaiter)) return undefined;
    // A full group judges each write by its own growth, which other writes must not offset.
    const { memory } = this.#leader;
    if (memory.full && memory.eviction === "none") return undefined;
    const request = new TransactionRequest(transaction, this.#leader, undefined, timing);
    request.makeImmediate();
    this.#prefetch(transaction.operations);
    try {
      return this.#runIfReady(request) ? request.answer : undefined;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  isBrief(operation: Operation): boolean {
    if (operation.do !== "call") return handlerOf(operation.do).brief === true;
    return this.#parts.interpreter.isBrief?.(operation) === true;
  }

  block(wait: Wait): Waiting {
    return this.#parts.waiters.start(wait);
  }

  received(receipt: RetryIdUse): void {
    this.#parts.receipts.add(receipt);
  }

  settle(inDoubt: InDoubtRequest, timing?: Timing): Promise<Settlement> {
    const request = new SettleRequest(inDoubt, this.#leader, timing);
    this.#submit(request);
    return request.answer;
  }

  async read(key: string, timing?: Timing): Promise<ReadEntry | undefined> {
    const leader = this.#leader;
    let entry: Entry | undefined;
    timing?.startQuorum(leader);
    try {
      entry = await leader.readCommitted(key);
    } finally {
      timing?.stop(leader.monotonicMs());
    }
    leader.replica.usage?.read(key);
    if (entry?.expiresAtMs !== undefined) leader.downtime.checkExpiry(entry.expiresAtMs);
    if (entry && isManualInPartition(entry, leader)) return undefined;
    return readAt(entry, () => leader.clockMs());
  }

  committed(): void {
    for (const part of this.#background) part.committed?.();
    if (this.#blocked.length + this.#parts.waiters.ready.size > 0) this.#advance();
    this.#parts.guard.retry();
    this.#parts.roomWaits.review(this.#expiredMs);
  }

  showUnstored(): void {
    this.#advance();
  }

  tick(): void {
    for (const part of this.#background) part.tick?.();
    // A key may be reserved for a blocked request that has timed out since.
    if (this.#parts.waiters.ready.size > 0) this.#advance();
    this.#parts.guard.retry();
    this.#parts.roomWaits.review(this.#expiredMs);
  }

  memorySettingsChanged(): void {
    this.#parts.guard.reset();
    this.#excess.start();
  }

  storeClock(): void {
    this.#leader.propose([this.#parts.clock.store()], undefined);
  }

  expire(nowMs: number): void {
    this.#expiredMs = nowMs;
    if (this.#blocked.some(({ deadlineMs }) => deadlineMs <= nowMs)) this.#advance();
    this.#parts.roomWaits.review(nowMs);
  }

  end(error: () => KvError): void {
    this.#parts.interpreter.ended?.();
    for (const part of this.#background) part.stop?.();
    this.#blocked = [];
    this.#parts.waiters.end(error);
    this.#parts.roomWaits.end(error);
    this.#parts.keyOrderWaits.end(error);
    for (const { request } of this.#queues.clear()) request.reject(error());
  }

  /** Overlaps the cache misses of a pipeline's lookups, which would otherwise come one by one. */
  #prefetch(operations: readonly Operation[]): void {
    if (operations.length < 2) return;
    const { memory, replica } = this.#leader;
    // In a cache, even a blind write looks its key up, for its size or for an expired value.
    if (readsKey(operations[0] as Operation) || memory.tight || replica.expiringKeys > 0) {
      replica.prefetchReads(operations);
    }
  }

  #runIfReady(request: Request): boolean {
    const batch = new Batch(this.#parts);
    let isFirst = this.#queues.empty || !request.keys().some(this.#isQueued);
    if (INJECTED_BUG === "blind-overtakes") isFirst ||= request.readsOnly({ passes: () => false });
    if (!isFirst || !this.#isReady(request, batch) || !batch.add(request)) return false;
    this.#serving.serve(batch);
    batch.propose();
    return true;
  }

  #submit(request: Request): void {
    if (this.#runIfReady(request)) return;
    // If writes are being refused, as without a quorum, fail now. Queuing would only delay the
    // error.
    const refused = this.#leader.refusal;
    if (refused !== undefined && request.isPlain()) throw refused;
    this.#enqueue(request, this.#leader.deadlineMs());
  }

  readonly #submitOrReject = (request: Request): void => {
    try {
      this.#submit(request);
    } catch (error) {
      rejectOrThrow(request, error);
    }
  };

  readonly #hurry = (): void => {
    this.#leader.pacer.skipPauses("adaptive");
    this.#leader.memory.releaseTombstones();
    this.#parts.cleanup.tick();
    this.#parts.sweep.tick();
  };

  /** A blocked client is served right after a push, before another client can replace the key. */
  readonly #mayServeWaiter = (operation: Operation): boolean =>
    operation.do === "call" && this.#parts.waiters.isAwaited(operation.key);

  readonly #isQueued = (key: string): boolean => this.#queues.has(key);

  async #pause(request: Request, until: Promise<void>): Promise<void> {
    this.#paused.add(request);
    await until;
    this.#paused.delete(request);
    this.#advance();
  }

  #isReady(request: Request, batch: Batch): boolean {
    const { expensive } = request;
    if (this.#leader.isBacklogged) return false;
    const awaitsCommit = this.#standstill.isOn || this.#parts.sweep.isFlushUncommitted;
    if (awaitsCommit && !this.#leader.showsUnstored) return false;
    if (this.#paused.size > 0 && this.#paused.has(request)) return false;
    // Ask the interpreter for time before checking the keys. For a request with very many keys,
    // that check alone would use up every time slice.
    if (expensive && this.#parts.interpreter.admits?.(expensive, this.#advance) === false) {
      return false;
    }
    if (!request.readsOnly(batch) || this.#serving.holdsKeyOf(request)) return false;
    return !expensive || !this.#parts.cleanup.holdsBack(expensive) || this.#leader.showsUnstored;
  }

  /** Whether a request may wait no longer: it has timed out, or its client has probably left. */
  #isLate({ request: { expensive, timing }, deadlineMs, queuedAtMs }: Ticket): boolean {
    if (this.#leader.isSingle) return timing?.isUnwanted(this.#leader.monotonicMs()) === true;
    if (deadlineMs <= this.#expiredMs) return true;
    if (expensive === undefined) return false;
    if (timing?.isUnwanted(this.#leader.monotonicMs())) return true;
    return this.#parts.interpreter.isFlooded?.(expensive, queuedAtMs) === true;
  }

  /** Queues a request that can't run yet. If no other is ahead of it, `#advance` retries it. */
  #enqueue(request: Request, deadlineMs: number): void {
    const ticket = this.#queues.add(request, deadlineMs, this.#leader.monotonicMs());
    request.timing?.start("queue", ticket.queuedAtMs);
    if (ticket.behind === 0) this.#blocked.push(ticket);
  }

  readonly #advance = (): void => {
    this.#serving.resume();
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const ticket of blocked) this.#run(ticket);
    this.#standstill.begin(this.#blocked);
  };

  /** Runs a queued request if it is ready, and then the requests that were waiting behind it. */
  #run(head: Ticket): void {
    let batch = new Batch(this.#parts);
    const mayList = this.#standstill.hasServed(head);
    // The list grows during the loop.
    const first = [head];
    for (const ticket of first) {
      const { request, deadlineMs } = ticket;
      if (!batch.accepts(request)) {
        batch.propose();
        batch = new Batch(this.#parts);
      }
      const isLate = this.#isLate(ticket);
      // Do not run an expensive request that is late. A queue of such requests would keep the node
      // busy long after their clients have left.
      const isReady =
        !(isLate && request.expensive) &&
        this.#isReady(request, batch) &&
        (mayList || !this.#standstill.isNeededBy(ticket));
      if (!isReady && !isLate) {
        this.#blocked.push(ticket);
        continue;
      }
      request.timing?.stop(this.#leader.monotonicMs());
      const isDone = isReady && addOrReject(batch, request);
      this.#queues.remove(ticket, first);
      this.#standstill.end(ticket);
      this.#serving.serve(batch);
      if (isDone) continue;
      if (isLate) request.reject(this.#whyLate(request, batch));
      // Requeue the request at the end of all its queues, so two requests can't deadlock.
      else this.#enqueue(request, deadlineMs);
    }
    batch.propose();
  }

  #whyLate(request: Request, batch: Batch): KvError {
    const { isSingle, refusal: refused } = this.#leader;
    if (refused?.code === "storage_failed" && this.#leader.writeQuorum === 0) return refused;
    return isSingle || (request.expensive && request.readsOnly(batch)) ? leaderBusy() : undecided();
  }
}

function leaderBusy(): KvError {
  return refusal(
    "overloaded",
    "The leader is busy with slow requests, so this one did not run; try again, and see SLOWLOG.",
  );
}

function undecided(): KvError {
  return refusal(
    "quorum_timeout",
    "Too few followers confirmed the current values of these keys in time, so the " +
      "conditions could not be checked. Nothing was changed; try again.",
  );
}
