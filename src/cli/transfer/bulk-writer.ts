/**
 * Writes many entries in batches. After a transient failure a batch is retried with the same
 * idempotency key, so it is applied only once.
 */

import { randomUUID } from "node:crypto";
import { partitionIn } from "../../api/placement.ts";
import type { WorkerStatus } from "../../api/status.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { NodeOrder } from "../../client/node-order.ts";
import { errorOfReply, requestAtLeader } from "../at-leader.ts";
import { ForbiddenError, isAccessError } from "../call-errors.ts";
import { selectedDatabase } from "../database.ts";
import { retry } from "../failover.ts";
import type { NodeClient, NodeRequest } from "../node-client.ts";

/** One operation of a batch, as JSON text. */
export interface BulkOperation {
  /** By default, the database of --db. */
  readonly db?: number | undefined;
  readonly key: string;
  readonly text: string;
}

/** A node accepts up to 1,000 operations and 4 MiB per batch. */
const BATCH_MAX = { operations: 1_000, bytes: 1024 * 1024 };
/** The most batches in flight per lane, if all keys are distinct. */
const LANE_IN_FLIGHT_MAX = 4;
/** The most batches in flight overall. With more, workers get so busy that their links time out. */
export const IN_FLIGHT_MAX = 8;
const RETRY = { everyMs: 200, forMs: 30_000 };

/** The buffered operations of one database, for one partition or for the whole group. */
interface Lane {
  readonly db: number;
  texts: string[];
  bytes: number;
  /** Batches that have not been confirmed. */
  readonly inFlight: Set<Promise<void>>;
}

class ManyPartitionsError extends CommandError {}

/** The node rejected a batch because a value exceeds MAX_VALUE_BYTES. */
export class TooLargeError extends CommandError {
  /** The limit, if the node reported it. */
  readonly maxValueBytes: number | undefined;

  constructor({ message, exitCode }: CommandError, maxValueBytes: unknown) {
    super(message, exitCode);
    this.maxValueBytes = typeof maxValueBytes === "number" ? maxValueBytes : undefined;
  }
}

export interface BulkOptions {
  /** All keys are distinct, so batches may be applied in any order. */
  readonly distinct: boolean;
}

export class BulkWriter {
  readonly #client: NodeClient;
  readonly #laneOf: (key: string) => number;
  readonly #lanes = new Map<string, Lane>();
  readonly #inFlight = new Set<Promise<void>>();
  readonly #laneLimit: number;
  #failure: unknown;
  /** The number of confirmed operations. */
  written = 0;

  private constructor(
    client: NodeClient,
    laneOf: (key: string) => number,
    { distinct }: BulkOptions,
  ) {
    this.#client = client;
    this.#laneOf = laneOf;
    this.#laneLimit = distinct ? LANE_IN_FLIGHT_MAX : 1;
  }

  /** Fetches the node's partitioning, because a batch must stay within one partition. */
  static async at(client: NodeClient, options: BulkOptions): Promise<BulkWriter> {
    const { cluster } = (await client.get("/status?data=false").catch((error: unknown) => {
      if (error instanceof ForbiddenError) return {};
      throw error;
    })) as Partial<WorkerStatus>;
    return new BulkWriter(client, (key) => (cluster ? partitionIn(cluster, key) : 0), options);
  }

  /** Resolves when there is room for the next operation. */
  async add({ db = selectedDatabase(), key, text }: BulkOperation): Promise<void> {
    const at = `${db} ${this.#laneOf(key)}`;
    const lane = this.#lanes.get(at) ?? { db, texts: [], bytes: 0, inFlight: new Set() };
    this.#lanes.set(at, lane);
    const bytes = Buffer.byteLength(text);
    if (lane.texts.length > 0 && lane.bytes + bytes > BATCH_MAX.bytes) await this.#flush(lane);
    lane.texts.push(text);
    lane.bytes += bytes;
    if (lane.texts.length === BATCH_MAX.operations) await this.#flush(lane);
  }

  /** Writes one operation now, in a batch of its own. Its failure does not stop the writer. */
  async writeAlone({ db = selectedDatabase(), text }: BulkOperation): Promise<void> {
    this.#check();
    await this.#send(db, [text]);
  }

  /** Waits for the batches in flight, whether they succeed or not, and sends no more. */
  async drain(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** Sends what is buffered, and resolves when everything added so far has been confirmed. */
  async end(): Promise<void> {
    await Promise.all(
      [...this.#lanes.values()].map(async (lane) => {
        if (lane.texts.length > 0) await this.#flush(lane);
        await Promise.all(lane.inFlight);
      }),
    );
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
    const { texts } = lane;
    lane.texts = [];
    lane.bytes = 0;
    const sent = this.#send(lane.db, texts)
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

  async #send(db: number, texts: readonly string[]): Promise<void> {
    const headers = { "idempotency-key": randomUUID() };
    const body = `{"do":[${texts.join(",")}]}`;
    const request = { method: "POST", path: "/batch", db, body, headers } as const;
    try {
      await retry(new NodeOrder([this.#client.url]), () => this.#attempt(request), {
        pauseMs: RETRY.everyMs,
        endMs: performance.now() + RETRY.forMs,
        isTransient,
      });
    } catch (error) {
      if (error instanceof ManyPartitionsError) return this.#sendSingly(db, texts);
      throw error;
    }
    this.written += texts.length;
  }

  /** The fallback for a token with a prefix, which may not read how keys are partitioned. */
  async #sendSingly(db: number, texts: readonly string[]): Promise<void> {
    for (let at = 0; at < texts.length; at += this.#laneLimit) {
      this.#check();
      await Promise.all(
        texts.slice(at, at + this.#laneLimit).map((text) => this.#send(db, [text])),
      );
    }
  }

  /** Sends a batch once. A transient refusal is thrown with the exit code `unreachable`. */
  async #attempt(request: NodeRequest): Promise<void> {
    const reply = await requestAtLeader(this.#client, request);
    if (reply.ok) return;
    const refusal = errorOfReply(reply);
    if (reply.body.error === "many_partitions") {
      throw new ManyPartitionsError(refusal.message, refusal.exitCode);
    }
    if (reply.status === 413) throw new TooLargeError(refusal, reply.body.maxValueBytes);
    const mayRetry = reply.status === 503 || (reply.status === 504 && refusal.exitCode === EXIT.no);
    throw mayRetry ? new CommandError(refusal.message, EXIT.unreachable) : refusal;
  }
}

function isTransient(error: CommandError): boolean {
  const { exitCode } = error;
  return (
    (exitCode === EXIT.indeterminate || exitCode === EXIT.unreachable) && !isAccessError(error)
  );
}
