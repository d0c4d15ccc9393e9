/**
 * Writes many entries by batches. A batch that fails for a moment is sent again under the same
 * idempotency key, so that it is done once.
 */
import { randomUUID } from "node:crypto";
import { partitionIn } from "../../api/placement.ts";
import type { WorkerStatus } from "../../api/status.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { NodeOrder } from "../../client/node-order.ts";
import { refusalOfWrite, requestAtLeader } from "../at-leader.ts";
import { ForbiddenError, isShutOut } from "../call-errors.ts";
import { retry } from "../failover.ts";
import type { NodeClient, NodeRequest } from "../node-client.ts";

/** One operation of a batch, as JSON text. */
export interface BulkOperation {
  readonly key: string;
  readonly text: string;
}

/** As nodes take them: up to 1,000 operations, and well below 4 MiB. */
const BATCH_MAX = { operations: 1_000, bytes: 1024 * 1024 };
/** Batches of one lane that are under way at once, where no key comes twice. */
const AT_ONCE = 4;
/** Of all lanes together: with more, workers are so busy that their links fall silent. */
export const UNDER_WAY_MAX = 8;
const RETRY = { everyMs: 200, forMs: 30_000 };

/** What waits for one partition, or for the one group that there is. */
interface Lane {
  texts: string[];
  bytes: number;
  /** Batches that have not been confirmed. */
  readonly underWay: Set<Promise<void>>;
}

class ManyPartitionsError extends CommandError {}

/** The node rejected a batch because a value exceeds MAX_VALUE_BYTES. */
export class TooLargeError extends CommandError {
  /** The limit, if the node named it. */
  readonly maxValueBytes: number | undefined;

  constructor({ message, exitCode }: CommandError, maxValueBytes: unknown) {
    super(message, exitCode);
    this.maxValueBytes = typeof maxValueBytes === "number" ? maxValueBytes : undefined;
  }
}

export interface BulkOptions {
  /** No key comes twice, so that batches need no order among each other. */
  readonly distinct: boolean;
}

export class BulkWriter {
  readonly #client: NodeClient;
  readonly #laneOf: (key: string) => number;
  readonly #lanes = new Map<number, Lane>();
  readonly #underWay = new Set<Promise<void>>();
  readonly #atOnce: number;
  #failure: unknown;
  /** Operations that have been confirmed. */
  written = 0;

  private constructor(
    client: NodeClient,
    laneOf: (key: string) => number,
    { distinct }: BulkOptions,
  ) {
    this.#client = client;
    this.#laneOf = laneOf;
    this.#atOnce = distinct ? AT_ONCE : 1;
  }

  /** Asks the node whether its keys are partitioned: a batch has those of one partition. */
  static async at(client: NodeClient, options: BulkOptions): Promise<BulkWriter> {
    const { cluster } = (await client.get("/status?data=false").catch((error: unknown) => {
      if (error instanceof ForbiddenError) return {};
      throw error;
    })) as Partial<WorkerStatus>;
    return new BulkWriter(client, (key) => (cluster ? partitionIn(cluster, key) : 0), options);
  }

  /** Resolves when there is room for the next one. */
  async add({ key, text }: BulkOperation): Promise<void> {
    const at = this.#laneOf(key);
    const lane = this.#lanes.get(at) ?? { texts: [], bytes: 0, underWay: new Set() };
    this.#lanes.set(at, lane);
    const bytes = Buffer.byteLength(text);
    if (lane.texts.length > 0 && lane.bytes + bytes > BATCH_MAX.bytes) await this.#flush(lane);
    lane.texts.push(text);
    lane.bytes += bytes;
    if (lane.texts.length === BATCH_MAX.operations) await this.#flush(lane);
  }

  /** Writes one operation now, in a batch of its own. Its failure does not stop the writer. */
  async writeAlone({ text }: BulkOperation): Promise<void> {
    this.#check();
    await this.#send([text]);
  }

  /** Waits for the batches in flight, whether they succeed or not, and sends no more. */
  async settle(): Promise<void> {
    await Promise.all(this.#underWay);
  }

  /** Sends what is buffered, and resolves when everything added so far has been confirmed. */
  async end(): Promise<void> {
    await Promise.all(
      [...this.#lanes.values()].map(async (lane) => {
        if (lane.texts.length > 0) await this.#flush(lane);
        await Promise.all(lane.underWay);
      }),
    );
    this.#check();
  }

  /** Sends what waits as soon as there is room for it; throws what has failed so far. */
  async #flush(lane: Lane): Promise<void> {
    // What no node takes, such as a value too large, is refused before much is written.
    const most = () => (this.written === 0 ? 1 : this.#atOnce);
    while (lane.underWay.size >= most() || this.#underWay.size >= UNDER_WAY_MAX) {
      await Promise.race(this.#underWay);
    }
    this.#check();
    const { texts } = lane;
    lane.texts = [];
    lane.bytes = 0;
    const sent = this.#send(texts)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => {
        lane.underWay.delete(sent);
        this.#underWay.delete(sent);
      });
    this.#underWay.add(sent);
    lane.underWay.add(sent);
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #send(texts: readonly string[]): Promise<void> {
    const headers = { "idempotency-key": randomUUID() };
    const body = `{"do":[${texts.join(",")}]}`;
    const request = { method: "POST", path: "/batch", body, headers } as const;
    try {
      await retry(new NodeOrder([this.#client.url]), () => this.#attempt(request), {
        pauseMs: RETRY.everyMs,
        endMs: performance.now() + RETRY.forMs,
        isTransient,
      });
    } catch (error) {
      if (error instanceof ManyPartitionsError) return this.#sendSingly(texts);
      throw error;
    }
    this.written += texts.length;
  }

  /** For a token with a prefix, which is not told how keys are partitioned. */
  async #sendSingly(texts: readonly string[]): Promise<void> {
    for (let at = 0; at < texts.length; at += this.#atOnce) {
      this.#check();
      await Promise.all(texts.slice(at, at + this.#atOnce).map((text) => this.#send([text])));
    }
  }

  /** Sends a batch once. A transient refusal is thrown with the exit code `unreachable`. */
  async #attempt(request: NodeRequest): Promise<void> {
    const reply = await requestAtLeader(this.#client, request);
    if (reply.ok) return;
    const refusal = refusalOfWrite(reply);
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
  return (exitCode === EXIT.indeterminate || exitCode === EXIT.unreachable) && !isShutOut(error);
}
