/**
 * Writes many entries in batches. After a transient failure a batch is retried with the same
 * idempotency key, so it is applied only once.
 *
 * Expiry times are Unix times, except for the TTLs in a file, which count from the first write.
 * A node counts such a TTL from the moment that it applies the batch, and a retry must be identical
 * to the first attempt. So a late batch is followed by one that corrects its TTLs.
 */

import { exactKey } from "#base/encoding/binary-keys.ts";
import { invariant } from "#base/invariant.ts";
import type { StatusAnswer, WorkerStatus } from "#core/contracts/api/status.ts";
import { partitionIn } from "#core/contracts/protocol/placement.ts";
import { BATCH_BYTES_MAX } from "#core/contracts/requests/transaction.ts";
import type { Reply } from "../../client/exchange.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { ignoreForbidden } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import type { KeyChange, OwnWrites } from "./own-writes.ts";
import { type Expected, postBatch } from "./post-batch.ts";

/** One operation of a batch, as JSON text. */
export interface BulkOperation extends KeyChange {
  /** By default, the database of --db. */
  readonly db?: number | undefined;
  /** The operation as a JSON object. Its first field must hold the key, as in `{"put":"k",…}`. */
  readonly text: string;
  /** How many members of a collection the operation writes. */
  readonly members?: number;
  /** Set if the operation must not count as a new key in `written`, like a later chunk. */
  readonly continues?: boolean;
  /** Set if the operation has TTLs. Both methods return JSON with the TTLs reduced by `ageMs`. */
  readonly expiring?: {
    text(ageMs: number): string;
    /** Sets the TTLs again after the operation was applied, and changes nothing else. */
    correction(ageMs: number): string;
  };
}

/** The limits of one batch. Every node accepts 1,000 operations and at least 4 MiB per batch. */
const BATCH_MAX = { operations: 1_000, bytes: 1024 * 1024, members: 2_000 };
/** The most batches in flight per lane, if all keys are distinct. */
const LANE_IN_FLIGHT_MAX = 4;
/** The most batches in flight overall. With more, workers get so busy that their links time out. */
export const IN_FLIGHT_MAX = 8;
/** If a batch takes this much longer than usual, its TTLs are corrected afterward. */
const LATE_MS = 500;

/** The buffered operations of one database, for one partition or for the whole group. */
interface Lane {
  readonly db: number;
  buffer: ReturnType<typeof emptyBuffer>;
  /** Batches that have not been confirmed. */
  readonly inFlight: Set<Promise<void>>;
}

const emptyBuffer = () => ({ operations: [] as BulkOperation[], bytes: 0, members: 0 });

type Status = Partial<Pick<StatusAnswer<WorkerStatus>, "cluster" | "time">>;

interface WriterOptions {
  /** No key repeats, so batches may be applied in any order. */
  readonly distinct: boolean;
  /** Each batch has preconditions that can't hold, so the node checks it but writes nothing. */
  readonly dryRun?: boolean | undefined;
}

/** Another client has written or removed a key that an operation was about to write. */
export interface Conflict extends Pick<BulkOperation, "key" | "effect"> {
  readonly db: number;
  readonly isRemoved: boolean;
}

/** Makes each write conditional on the key being absent, or as the writer has left it. */
export interface Guard {
  readonly own: OwnWrites;
  /** Throws to stop the writer. Otherwise the operation is applied regardless. */
  onConflict(conflict: Conflict): void;
}

export class BulkWriter {
  guard: Guard | undefined;
  readonly #client: NodeClient;
  readonly #cluster: Status["cluster"];
  /** How far the node's wall clock is ahead of this machine's. */
  readonly #aheadMs: number;
  readonly #lanes = new Map<string, Lane>();
  readonly #inFlight = new Set<Promise<void>>();
  readonly #laneLimit: number;
  readonly #dryRun: boolean;
  /**
   * A moving average of a batch's latency. TTLs are not corrected for this much delay, because the
   * correction would be delayed just as much.
   */
  #usualMs = 0;
  #firstWriteMs: number | undefined;
  #failure: unknown;
  /** The number of keys whose first operation is confirmed. */
  written = 0;

  private constructor(client: NodeClient, { cluster, time }: Status, options: WriterOptions) {
    this.#client = client;
    this.#cluster = cluster;
    this.#aheadMs = time === undefined ? 0 : Date.parse(time) - Date.now();
    this.#laneLimit = options.distinct ? LANE_IN_FLIGHT_MAX : 1;
    this.#dryRun = options.dryRun ?? false;
  }

  /** Fetches the node's partitioning, because a batch must stay within one partition. */
  static async at(client: NodeClient, options: WriterOptions): Promise<BulkWriter> {
    const status = await client.status<Status>().catch(ignoreForbidden);
    return new BulkWriter(client, status ?? {}, options);
  }

  /** The Unix time by the node's clock, which decides what has expired. */
  get nowMs(): number {
    return Date.now() + this.#aheadMs;
  }

  /** Resolves when there is room for the next operation. */
  async add(operation: BulkOperation): Promise<void> {
    const { db = selectedDatabase(), key, text, members = 0 } = operation;
    const at = `${db} ${this.#cluster ? partitionIn(this.#cluster, key) : 0}`;
    const lane = this.#lanes.get(at) ?? { db, buffer: emptyBuffer(), inFlight: new Set() };
    this.#lanes.set(at, lane);
    const bytes = Buffer.byteLength(text);
    if (bytes > BATCH_BYTES_MAX) {
      // Send a large operation alone. A node with little memory would refuse several at once.
      await this.end();
      return this.writeAlone(operation);
    }
    const isFull =
      lane.buffer.bytes + bytes > BATCH_MAX.bytes ||
      lane.buffer.members + members > BATCH_MAX.members;
    if (lane.buffer.operations.length > 0 && isFull) await this.#flush(lane);
    lane.buffer.operations.push(operation);
    lane.buffer.bytes += bytes;
    lane.buffer.members += members;
    if (lane.buffer.operations.length === BATCH_MAX.operations) await this.#flush(lane);
  }

  /** Writes one operation now, in a batch of its own. Its failure does not stop the writer. */
  async writeAlone(operation: BulkOperation): Promise<void> {
    this.#check();
    await this.#send(operation.db ?? selectedDatabase(), [operation]);
  }

  /** Waits for the batches in flight, whether they succeed or not, and sends no more. */
  async drain(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** Sends what is buffered, and resolves when everything added so far has been confirmed. */
  async end(): Promise<void> {
    const waiting = [...this.#lanes.values()].filter(({ buffer }) => buffer.operations.length > 0);
    await Promise.all(waiting.map((lane) => this.#flush(lane)));
    await this.drain();
    this.#check();
  }

  /** Sends the lane's buffer as soon as the limits allow. Throws if an earlier batch has failed. */
  async #flush(lane: Lane): Promise<void> {
    // Start with one batch at a time, so that an error such as an oversized value appears early.
    const most = () => (this.written === 0 ? 1 : this.#laneLimit);
    while (lane.inFlight.size >= most() || this.#inFlight.size >= IN_FLIGHT_MAX) {
      await Promise.race(this.#inFlight);
    }
    this.#check();
    const { operations } = lane.buffer;
    lane.buffer = emptyBuffer();
    const sent = this.#send(lane.db, operations)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => {
        lane.inFlight.delete(sent);
        this.#inFlight.delete(sent);
      });
    this.#inFlight.add(sent);
    lane.inFlight.add(sent);
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #send(db: number, operations: readonly BulkOperation[]): Promise<void> {
    const keys = operations.filter(({ continues }) => !continues).length;
    if (keys > 0) this.#firstWriteMs ??= performance.now();
    if (this.guard) await this.#sendGuarded(db, operations, this.guard);
    else if (!(await this.#sendTimed(db, operations))) return this.#sendSingly(db, operations);
    this.written += keys;
  }

  /** Returns false if the keys are in several partitions. */
  async #sendTimed(db: number, operations: readonly BulkOperation[]): Promise<boolean> {
    let batch = this.#aged(operations, "text");
    // Correct the TTLs until a batch is confirmed in time. The limit doubles, so that the loop ends
    // even if the store has become slow.
    for (let limitMs = this.#usualMs + LATE_MS; batch.length > 0; limitMs *= 2) {
      const startMs = performance.now();
      const reply = await this.#post(db, batch);
      if (reply.body.error === "many_partitions") return false;
      const tookMs = performance.now() - startMs;
      this.#usualMs += Math.min(tookMs - this.#usualMs, LATE_MS) / 10;
      batch =
        tookMs > limitMs && !this.#dryRun ? this.#aged(toCorrect(operations), "correction") : [];
    }
    return true;
  }

  /**
   * A refusal names only one key, although a flush or an expiry may have removed many. So a refused
   * batch is sent again in halves. `found` has the versions that refusals have shown.
   */
  async #sendGuarded(
    db: number,
    operations: readonly BulkOperation[],
    guard: Guard,
    found = new Map<string, string | null>(),
  ): Promise<void> {
    const { own } = guard;
    const expected = new Map<string, string | null>();
    for (const { key } of operations) {
      const version = found.has(key) ? found.get(key) : own.expected(db, key);
      if (version !== undefined) expected.set(key, version);
    }
    const { ok, body } = await this.#post(db, operations, expected);
    const version = typeof body.version === "string" ? body.version : null;
    if (ok) {
      for (const operation of operations) own.record(db, operation, version);
      for (const { key } of operations) found.delete(key);
      return;
    }
    if (body.error === "condition_failed") {
      const key = exactKey(String(body.key), body.keyBase64 as string | undefined);
      invariant(expected.has(key), "a failed condition names a key of its batch");
      const isRemoved = version === null;
      if (isRemoved ? own.isLasting(db, key) : own.isForeign(db, key, version)) {
        const effect = operations.find((it) => it.key === key)?.effect;
        guard.onConflict({ db, key, isRemoved, effect });
      }
      found.set(key, version);
    }
    const middle = Math.ceil(operations.length / 2);
    for (const half of [operations.slice(0, middle), operations.slice(middle)]) {
      if (half.length > 0) await this.#sendGuarded(db, half, guard, found);
    }
  }

  #aged(operations: readonly BulkOperation[], form: "text" | "correction"): BulkOperation[] {
    const nowMs = performance.now();
    return operations.map((operation) => {
      const { key, expiring } = operation;
      if (expiring === undefined) return operation;
      return { key, text: expiring[form](nowMs - (this.#firstWriteMs ?? nowMs)) };
    });
  }

  #post(db: number, operations: readonly BulkOperation[], expected?: Expected): Promise<Reply> {
    return postBatch(this.#client, { db, operations, expected, dryRun: this.#dryRun });
  }

  /**
   * Sends each operation as its own batch. This is the fallback for a token with a prefix, which
   * may not read how keys are partitioned.
   */
  async #sendSingly(db: number, operations: readonly BulkOperation[]): Promise<void> {
    for (let at = 0; at < operations.length; at += this.#laneLimit) {
      this.#check();
      await Promise.all(
        operations.slice(at, at + this.#laneLimit).map((one) => this.#send(db, [one])),
      );
    }
  }
}

/**
 * Returns the operations whose TTLs need correcting. Later writes of a corrected key are repeated
 * too, because the correction would undo them.
 */
function toCorrect(operations: readonly BulkOperation[]): BulkOperation[] {
  const corrected = new Set<string>();
  return operations.filter(({ key, expiring }) => {
    if (expiring) corrected.add(key);
    return corrected.has(key);
  });
}
