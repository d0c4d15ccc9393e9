/** The real engine and leader, with a follower whose acknowledgements the test sends. */

import { KvError, refusal } from "#base/errors.ts";
import type { MemoryPressure } from "#core/contracts/api/memory.ts";
import type { Engine } from "#core/contracts/interfaces/engine.ts";
import type { Proposer, Waiter } from "#core/contracts/interfaces/proposer.ts";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import type { Entry, Write } from "#core/entries/formats/entry.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { isInternal } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import type { Victims } from "#core/entries/victims.ts";
import { Leader } from "#core/replication/leader/leader.ts";

export const DEADLINE_MS = 5_000;

export class ManualLeader implements Proposer {
  isSingle = false;
  showsUnstored = false;
  readonly featureLevel = FEATURE_LEVEL_MAX;
  readonly isBacklogged = false;
  readonly replica: Replica;
  readonly epoch = 2;
  readonly writeQuorum = 1;
  readonly partition = undefined;
  readonly downtime = { totalMs: 0, checkExpiry() {}, fix: () => ({}) };
  readonly engine: Engine;
  /** The entries of each proposal, in order. */
  readonly batches: (readonly Entry[])[] = [];
  refusal: KvError | undefined;
  /** Tests set these fields to make the group full. */
  readonly memory: { -readonly [Name in keyof MemoryPressure]: MemoryPressure[Name] } = {
    tight: false,
    full: false,
    overfull: false,
    eviction: "none",
    scope: { databases: ALL_DATABASES, needsTtl: true },
    roomBytes: Number.POSITIVE_INFINITY,
    excessBytes: Number.POSITIVE_INFINITY,
    reclaimableBytes: 0,
    reclaimableBytesMax: 0,
    fits: () => false,
    releaseTombstones: () => {},
    refuse: () => refusal("out_of_memory", "The group is full."),
    valueBytesMax: Number.POSITIVE_INFINITY,
    evicted: () => {},
    expired: () => {},
    otherEvictors: () => [],
    largerEvictor: () => undefined,
  };
  nowMs = 1;
  /** Whether each step of background work is over at once. Otherwise it never is. */
  hasShortSteps = false;
  readonly #woken = new Set<() => void>();
  readonly #leader: Leader<Waiter>;

  /** Everything in the replica counts as committed by an earlier leader. */
  constructor(replica = new Replica(), interpreter?: Interpreter) {
    this.replica = replica;
    const start = { epoch: this.epoch, replica, sequence: replica.newest, inherited: 0 };
    const quorum = stableQuorum(1);
    this.#leader = new Leader({ ...start, quorum, followerCount: 1, pageBudget: 1_000 });
    this.#leader.joined(0, { usable: true, synced: true, watermark: replica.newest, pagedTo: 0 });
    this.engine = createEngine(this, interpreter);
  }

  get sequence(): number {
    return this.#leader.sequence;
  }

  get commitWatermark(): number {
    return this.#leader.commitWatermark;
  }

  /** Sends operations as the Redis port does. */
  redis(...operations: Operation[]): Promise<TransactionAnswer> {
    return this.engine.execute({ conditions: [], operations, unversioned: true });
  }

  /** Sends operations as the HTTP API does. */
  http(operation: Operation, more?: Partial<Transaction>): Promise<TransactionAnswer> {
    return this.engine.execute({ conditions: [], operations: [operation], ...more });
  }

  /** Commits the proposals with these sequence numbers, by default all so far. */
  commit(...only: number[]): void {
    const leader = this.#leader;
    leader.persisted(leader.sequence);
    const watermark = only.length === 0 ? leader.sequence : 0;
    const ack = { synced: true, watermark, pagedTo: 0, above: only, round: 0 };
    for (const { waiter, acks, required } of leader.acknowledged(0, ack)) {
      waiter?.committed(acks, required);
    }
    this.engine.committed();
  }

  /** Commits until no request is waiting, and resolves to the given outcome. */
  finish<T>(outcome: Promise<T>): Promise<T> {
    while (this.#leader.pendingCount > 0) this.commit();
    return outcome;
  }

  /** Lets all proposals and waiting requests time out. */
  timeOut(): void {
    for (const { waiter } of this.#leader.expired(this.nowMs)) {
      const message = "No follower confirmed.";
      waiter.indeterminate(
        new KvError({ code: "quorum_timeout", message, outcome: "indeterminate" }),
      );
    }
    this.engine.expire(this.nowMs + DEADLINE_MS);
  }

  propose(writes: readonly Write[], waiter: Waiter | undefined): number {
    this.batches.push(this.#leader.accept(writes, this.nowMs, waiter));
    return this.sequence;
  }

  deferEviction(): boolean {
    return false;
  }

  proposeEviction({ tombstones }: Victims): void {
    this.propose(tombstones, undefined);
  }

  isCommitted(sequence: number): boolean {
    return this.#leader.isCommitted(sequence);
  }

  async confirmLeadership(): Promise<void> {}

  async readCommitted(key: string): Promise<Entry | undefined> {
    return this.replica.get(key);
  }

  holdersOf(sequence: number): number {
    return this.#leader.holdersOf(sequence);
  }

  isHeldByAll(sequence: number): boolean {
    return this.holdersOf(sequence) === 1;
  }

  dropFlushed(): boolean {
    return false;
  }

  readonly nextCommit = { startedMs: Number.NaN, endedMs: Number.NaN };

  monotonicMs(): number {
    return this.nowMs;
  }

  clockMs(): number {
    return this.nowMs;
  }

  timeOfDayMs(): number {
    return this.nowMs;
  }

  deadlineMs(): number {
    return this.nowMs + DEADLINE_MS;
  }

  readonly pacer: Proposer["pacer"] = {
    charge() {},
    skipPauses() {},
    shortenPauses() {},
    task: (owner, _kind, work) => {
      const run = () => {
        if (!owner.hasEnded && work({ over: this.hasShortSteps })) this.#woken.add(run);
      };
      return { wake: () => void this.#woken.add(run) };
    },
  };

  /** The engine's periodic call, followed by one step of each task that has work. */
  tick(): void {
    this.engine.tick();
    this.runTasks();
  }

  runTasks(): void {
    const woken = [...this.#woken];
    this.#woken.clear();
    for (const run of woken) run();
  }

  after(): () => void {
    return () => {};
  }
}

/** The client keys of each batch, as `key=value`. */
export function written({ batches }: ManualLeader): string[] {
  return batches.map((batch) =>
    batch.flatMap(({ key, value }) => (isInternal(key) ? [] : `${key}=${value}`)).join(" "),
  );
}
