/**
 * One connection's view of the store. It reports what the connection has written or watched to
 * FreshReads, and tracks its writes for WAIT.
 */

import { KvError, refusal, withOutcome } from "#base/errors.ts";
import type { Account } from "#base/scheduling/scheduler.ts";
import { INJECTED_BUG } from "#core/contracts/injected-bug.ts";
import type { ReadSource } from "#core/contracts/interfaces/proposer.ts";
import type { KeyService, ListPage } from "#core/contracts/interfaces/service.ts";
import type { Operation, OperationResult } from "#core/contracts/requests/operations.ts";
import type { Origin } from "#core/contracts/requests/origin.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import {
  type Condition,
  isTouchesTooMuch,
  mayPassAlone,
  runsScript,
  TOUCHED_BYTES_MAX,
  type Transaction,
  type TransactionAnswer,
  touchesTooMuch,
} from "#core/contracts/requests/transaction.ts";
import { narrowed } from "#core/engine/operations/inspect.ts";
import { mayWrite, runRequest } from "#core/engine/operations/table.ts";
import { View } from "#core/engine/view.ts";
import type { BodyBytes } from "#core/entries/formats/body.ts";
import { formatVersion, type Version } from "#core/entries/formats/version.ts";
import type { ListOptions } from "#core/entries/replica.ts";
import { databaseService } from "../../contracts/database-service.ts";
import { isUnavailable } from "../resp/errors.ts";
import { ARG_OVERHEAD_BYTES } from "../resp/parser.ts";
import { amended } from "../scripts/amended.ts";
import { judgeTimesHere } from "./bug-effects.ts";
import type { FreshReads } from "./fresh-reads.ts";
import { OwnWrites } from "./own-writes.ts";
import type { RedisParts } from "./parts.ts";
import type { ReplyRoom } from "./reply-memory.ts";
import { ALLOWS, type Modes } from "./shortcuts.ts";

/** The result of an operation, from which a reply is built. */
export type Found = Partial<OperationResult>;

/**
 * A script that must be sent again keeps its original deadline only if its arguments are at most
 * this large. On a slow link, larger arguments could use up the deadline in the first attempt.
 */
const SMALL_SCRIPT_BYTES = 16 * 1024;

const NOTHING: Found = {};

/** A command, or the commands of a pipeline, as one transaction. */
export interface Started {
  readonly operations: readonly Operation[];
  /**
   * For a merged pipeline, the number of writes to report in the metrics: as many as if its
   * commands had run separately.
   */
  readonly mergedWrites?: number;
}

/** Receives the outcome of `start`. */
export interface ResultWaiter {
  readonly resolve: (results: readonly Found[]) => void;
  readonly reject: (error: unknown) => void;
}

interface Owner extends Modes {
  readonly id: number;
  readonly room: ReplyRoom;
  readonly account: Account;
  readonly controls: { readonly origin: Origin };
  writeRefused(): void;
}

interface Attempt {
  readonly transaction: Transaction;
  readonly timing: Timing | undefined;
  readonly service: KeyService;
  /** Whether the connection could have reserved more memory when the attempt began. */
  readonly mayGrow: boolean;
}

const NO_CONDITIONS: readonly Condition[] = [];

export class Keyspace {
  /** The store, restricted to the prefix of the connection's token, if the token has one. */
  service: KeyService;
  /** What the command in progress has waited for, and for how long. */
  readonly timing: Timing;
  readonly writes: OwnWrites;
  readonly #parts: RedisParts;
  readonly #reads: FreshReads;
  readonly #room: ReplyRoom;
  readonly #owner: Owner;

  constructor(parts: RedisParts, owner: Owner) {
    this.timing = new Timing(owner.controls.origin);
    this.writes = new OwnWrites(parts.clock);
    this.#owner = owner;
    this.#room = owner.room;
    this.#parts = parts;
    this.#reads = owner.reads;
    this.service = parts.service;
  }

  partitionOf(key: string): number {
    return this.#parts.service.partitioned?.partitionOf(key) ?? 0;
  }

  /** Like `readHere`, for one key. Undefined means that the caller must do a normal read. */
  peek(key: string): BodyBytes | undefined {
    const body = ALLOWS.localRead(this.#owner) ? this.service.peekLocal?.(key) : undefined;
    return body && body.bodyEnd - body.bodyStart <= this.#room.bytesMax ? body : undefined;
  }

  /** Reads from the local replica. Returns undefined if the read must go to the leader. */
  readHere(operations: readonly Operation[]): Found[] | undefined {
    if (!ALLOWS.localRead(this.#owner)) return undefined;
    const inspects = operations[0]?.do === "inspect";
    const view = inspects ? this.viewHere(operations.map(({ key }) => key)) : undefined;
    if (view !== undefined) return runRequest(operations, view);
    const results: Found[] = [];
    const { bytesMax } = this.#room;
    let units = 0;
    for (const operation of operations) {
      const whole = this.service.readLocal(operation.key);
      if (whole instanceof Promise) {
        // This follower may lack an update to a large string that is stored in chunks. Give up, so
        // that the whole read goes to the leader.
        whole.catch(() => {});
        return undefined;
      }
      const found = narrowed<Found>(operation, whole ?? NOTHING);
      units += found.value?.length ?? 0;
      if (units > bytesMax) throw touchesTooMuch(bytesMax, units);
      results.push(found);
    }
    return results;
  }

  /** Returns the local replica, or undefined if a read of these keys must go to the leader. */
  sourceHere(keys: readonly string[]): ReadSource | undefined {
    return ALLOWS.localRead(this.#owner) ? this.service.readSource?.(keys) : undefined;
  }

  /** Like `readHere`, for a command that evaluates a view. */
  viewHere(keys: readonly string[]): View | undefined {
    const source = this.sourceHere(keys);
    if (source === undefined) return undefined;
    const view = new View(source);
    view.checked.reset(keys);
    view.work.limitTouched(this.#room.bytesMax);
    return view;
  }

  /** Runs the operations on the leader, under one version. */
  run(
    operations: readonly Operation[],
    conditions?: readonly Condition[],
    timing = this.timing,
  ): Promise<readonly Found[]> {
    const transaction = transactionOf(operations, conditions);
    if (!operations.some(mayWrite)) {
      return this.#readAtLeader(transaction, timing).then(({ results }) => results);
    }
    const beganAtMs = performance.now();
    return this.#execute(transaction, timing).then(
      (answer) => this.#changed(answer, beganAtMs).results,
      (error) => Promise.reject(this.#failed(error, beganAtMs)),
    );
  }

  /** Like `run`, but saves promises by using callbacks, which are never called synchronously. */
  start({ operations, mergedWrites }: Started, waiter: ResultWaiter, beganAtMs: number): void {
    if (!operations.some(mayWrite)) {
      this.run(operations).then(waiter.resolve, waiter.reject);
      return;
    }
    const { timing, service } = this;
    const { mayGrow } = this.#room;
    const transaction = transactionOf(operations);
    const resolve = (answer: TransactionAnswer) =>
      waiter.resolve(this.#changed(answer, beganAtMs, mergedWrites).results);
    this.#send(transaction, timing, service).then(resolve, (first) =>
      this.#retry(first, { transaction, timing, service, mayGrow }).then(resolve, (error) => {
        // If the pipeline's commands will be retried separately, count no writes now. They are
        // counted when they run again.
        const writes = mergedWrites !== undefined && mayPassAlone(error) ? 0 : mergedWrites;
        waiter.reject(this.#failed(error, beganAtMs, writes));
      }),
    );
  }

  /** Like `run`, but with a separate transaction for each partition. */
  async runPerPartition(operations: readonly Operation[]): Promise<readonly Found[]> {
    const results: Found[] = [];
    const shares = Map.groupBy(operations.entries(), ([, { key }]) => this.partitionOf(key));
    const ends = await Promise.allSettled(
      [...shares.values()].map(async (share) => {
        const own = share.map(([, operation]) => operation);
        const found = await this.#inParallel((timing) => this.run(own, undefined, timing));
        for (const [index, [place]] of share.entries()) results[place] = found[index] ?? NOTHING;
      }),
    );
    const errors = ends.flatMap((end) => (end.status === "rejected" ? [end.reason] : []));
    if (errors.length === 0) return results;
    const error = errors.find(({ outcome }) => outcome !== "refused") ?? errors[0];
    if (!(error instanceof KvError) || !results.some(({ existed }) => existed)) throw error;
    const message = `Only some of the keys were deleted: ${error.message}`;
    throw this.writes.failed(new KvError({ code: error.code, message, outcome: "indeterminate" }));
  }

  /** Runs operations without keys at a partition's leader. Several may run in parallel. */
  runIn(partition: number, operations: readonly Operation[]): Promise<TransactionAnswer> {
    const transaction = { ...transactionOf(operations), partition };
    return this.#inParallel(async (timing) => {
      if (!operations.some(mayWrite)) return this.#readAtLeader(transaction, timing);
      const answer = await this.#execute(transaction, timing);
      if (answer.version !== null) this.#wrote(partition, answer.version, 0, answer.node);
      return answer;
    });
  }

  /** Returns preconditions that hold as long as these keys are unchanged. */
  async watch(keys: readonly string[]): Promise<Condition[]> {
    if (keys.length === 0) return [];
    this.#reads.expect("unknown");
    const shares = [...Map.groupBy(keys, (key) => this.partitionOf(key)).values()];
    return (await Promise.all(shares.map((share) => this.#watchTogether(share)))).flat();
  }

  async #watchTogether(keys: readonly string[]): Promise<Condition[]> {
    const operations = keys.map((key) => ({ do: "watch", key }) as const);
    const watching = { ...transactionOf(operations), unversioned: false };
    const { results, span, node } = await this.#inParallel((timing) =>
      this.#readAtLeader(watching, timing),
    );
    if (span && node !== undefined) this.#reads.expect(span.to);
    const absent = { exists: false, ...(span && { unchangedSince: span.from }) };
    // Check the sequence number too, because changing a key's TTL does not change its version.
    return results.map(({ key, version, written }) =>
      version
        ? { key, version: formatVersion(version), unchangedSince: written?.sequence }
        : { key, ...absent },
    );
  }

  /** Lists a database's keys. The options and the result use key names as clients see them. */
  async list(database: number, options: ListOptions): Promise<ListPage> {
    const service = databaseService(this.service, database);
    const reads = this.#reads;
    await this.passBarrier();
    if (reads.isBehind) return service.list(options, true);
    await reads.caughtUp();
    return service.list(options);
  }

  /**
   * Resolves when the local replica is fresh enough for its key count to match a key listing. A
   * lagging follower waits instead of forwarding, because the leader would have to send it all
   * keys.
   */
  async untilCountable(): Promise<void> {
    const reads = this.#reads;
    await this.passBarrier();
    if (reads.isBehind) {
      const { span } = await this.#askLeader();
      if (span) reads.expect(span.to);
    }
    await reads.caughtUp();
    // This fails if the node has no data yet.
    this.service.readSource?.([]);
  }

  /** Makes later reads see the deletes of a flush's sweep, which report no version. */
  async deletedAll(): Promise<void> {
    // A worker of a partitioned cluster always reads at the primaries, which have the deletes.
    if (this.#parts.service.partitioned !== undefined) return;
    this.#reads.expect("unknown");
    const { span, node } = await this.#askLeader();
    if (span) this.#wrote(0, span.to, 0, node);
  }

  /** Waits for a read barrier. Returns undefined if there is nothing to wait for. */
  passBarrier(): Promise<void> | undefined {
    const { promise, resolve } = Promise.withResolvers<void>();
    if (!this.#reads.waits(resolve)) return undefined;
    this.timing.start("leader", performance.now());
    return promise.then(() => this.timing.stop(performance.now()));
  }

  /** Runs an empty transaction. It reveals no data, so the token's scope does not apply. */
  #askLeader() {
    const empty = { ...transactionOf([]), partition: 0 };
    return this.#readAtLeader(empty, this.timing, this.#parts.service);
  }

  /**
   * Times one of a command's parallel requests. The command's timing ends up as that of the request
   * that finishes last.
   */
  async #inParallel<T>(request: (timing: Timing) => Promise<T>): Promise<T> {
    const timing = new Timing(this.timing.origin);
    try {
      return await request(timing);
    } finally {
      this.timing.copy(timing);
    }
  }

  #execute(
    transaction: Transaction,
    timing: Timing | undefined,
    service = this.service,
  ): Promise<TransactionAnswer> {
    const { mayGrow } = this.#room;
    return this.#send(transaction, timing, service).catch((error) =>
      this.#retry(error, { transaction, timing, service, mayGrow }),
    );
  }

  /** Runs a transaction once, limited to the connection's memory for replies (`bytesMax`). */
  #send(
    transaction: Transaction & { bytesMax?: number | undefined; client?: number | undefined },
    timing: Timing | undefined,
    service: KeyService,
  ): Promise<TransactionAnswer> {
    const { operations } = transaction;
    // Raise the limit by the bytes to be written. They are already in memory, and are not part of
    // the reply.
    const bytesMax = this.#room.bytesMax + writtenBytesOf(operations);
    transaction.bytesMax = Math.min(TOUCHED_BYTES_MAX, bytesMax);
    // Set the client's ID, so that this write shares no transaction with other clients' writes.
    if (!ALLOWS.sharedWrite(this.#owner)) transaction.client = this.#owner.id;
    if (INJECTED_BUG === "own-wall-clock") judgeTimesHere(operations, this.#parts.clock);
    try {
      return service.execute(transaction, timing);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Repeats a failed transaction if it needs more memory, or if the leader lacks something for its
   * script. Otherwise rejects with its error.
   */
  async #retry(error: unknown, { transaction, timing, service, mayGrow }: Attempt) {
    const { operations } = transaction;
    if (mayGrow && isTouchesTooMuch(error)) {
      await this.#room.grow();
      return this.#execute(transaction, timing, service);
    }
    if (!runsScript(operations)) throw error;
    // Charge the client for a script that exceeded its budget. The script may have run in a later
    // turn or at another node, where its time was charged to no connection.
    if (error instanceof KvError && error.code === "too_large") {
      this.#owner.account.add(this.#parts.scripts.parts.scriptTimeoutMs, performance.now());
    }
    const send = () => this.#execute(amended(transaction, error), timing, service);
    const isSmall = writtenBytesOf(operations) <= SMALL_SCRIPT_BYTES;
    return timing !== undefined && isSmall ? timing.withSameDeadline(send) : send();
  }

  #changed(answer: TransactionAnswer, beganAtMs: number, writes = 1): TransactionAnswer {
    const ms = performance.now() - beganAtMs;
    const { acks, followsGap, replayed } = answer;
    this.#parts.meter.writeAcknowledged(ms, acks, writes);
    return this.served(answer, followsGap || replayed ? 0 : acks);
  }

  /**
   * Makes later reads, and WAIT, cover the writes of an answered request. Blocking commands call
   * this directly, so that their wait does not count as write latency.
   */
  served(answer: TransactionAnswer, holders = 0): TransactionAnswer {
    const { version, node, results, span } = answer;
    const key = results[0]?.key || (results.find((result) => result.key !== "")?.key ?? "");
    if (version !== null) this.#wrote(this.partitionOf(key), version, holders, node);
    else if (node === undefined) this.#reads.expect(undefined);
    else this.#reads.expect(span?.to ?? "unknown");
    return answer;
  }

  async #readAtLeader(
    transaction: Transaction,
    timing: Timing | undefined,
    service = this.service,
  ): Promise<TransactionAnswer> {
    try {
      const answer = await this.#execute(transaction, timing, service);
      if (answer.node === undefined) this.#reads.expect(undefined);
      else this.#reads.forwarded();
      return answer;
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      const isLost = error.outcome === "indeterminate";
      throw refusal(
        error.code,
        isLost ? "The leader did not respond; retry the read." : error.message,
      );
    }
  }

  /** `node` is the leader's name if the write was forwarded. */
  #wrote(partition: number, written: Version, holders: number, node: string | undefined): void {
    this.writes.add(partition, written, holders);
    this.#owner.tracker?.wrote();
    this.#reads.expect(node === undefined ? undefined : written);
  }

  #failed(thrown: unknown, beganAtMs: number, writes = 1): unknown {
    const error = thrown instanceof KvError ? withOutcome(thrown) : thrown;
    const ms = performance.now() - beganAtMs;
    for (let left = writes; left > 0; left--) this.#parts.meter.writeFailed(ms, error);
    if (isUnavailable(error)) this.#owner.writeRefused();
    return this.writes.failed(error);
  }
}

function transactionOf(operations: readonly Operation[], conditions = NO_CONDITIONS): Transaction {
  return { conditions, operations, unversioned: true, bytesMax: TOUCHED_BYTES_MAX };
}

/**
 * Estimates the bytes that the operations write. Each argument of a call gets an overhead, because
 * a collection's members are stored under longer keys.
 */
function writtenBytesOf(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const operation of operations) {
    if (operation.do === "put" || operation.do === "append") bytes += operation.value.length;
    else if (operation.do === "call" && operation.writes) {
      for (const arg of operation.args) bytes += arg.length + ARG_OVERHEAD_BYTES;
    }
  }
  return bytes;
}
