/**
 * One connection's view of the store. Reads reflect at least what the connection has written or
 * watched, and its writes are tracked for WAIT.
 */

import type { KeyService, ListPage, WriteAnswer } from "../api/service.ts";
import {
  type Condition,
  type Operation,
  type Result,
  TOUCHED_BYTES_MAX,
  type Transaction,
  type TransactionAnswer,
  touchesTooMuch,
} from "../api/transaction.ts";
import { minOf } from "../base/arrays.ts";
import { KvError, refusal, withOutcome } from "../base/errors.ts";
import { generationOf } from "../entries/epoch.ts";
import type { ValueBytes } from "../entries/packed-entry.ts";
import type { ListOptions } from "../entries/replica.ts";
import { formatVersion, type Version } from "../entries/version.ts";
import type { RedisParts } from "./parts.ts";

/** The result of an operation, from which a reply is built. */
export type Found = Partial<Result>;

const NOTHING: Found = {};

interface Written extends Version {
  readonly key: string;
}

/** Receives the outcome of a write. It is never called synchronously. */
export interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

type PlainWrite = Operation & { readonly do: "put" };

/** Returns the operation if it is a single put that needs no transaction. */
export function plainWriteOf(operations: readonly Operation[]): PlainWrite | undefined {
  const only = operations.length === 1 ? operations[0] : undefined;
  const isPlain = only?.do === "put" && !only.raw && !only.keepsTtl && only.ttlMs === undefined;
  return isPlain ? only : undefined;
}

export class Keyspace {
  /** Restricted to the prefix of the connection's token, if it has one. */
  service: KeyService;
  readonly #parts: RedisParts;
  readonly #readsLocally: boolean;
  /** The connection's last write to each partition, as a sparse array. */
  readonly #written: Written[] = [];
  #acks: number | undefined;
  /**
   * The version that the local replica needs before it may serve reads again. Until then, reads go
   * to the leader. `unknown` means that the leader did not report its position.
   */
  #awaited: Written | "unknown" | undefined;
  #awaiting = false;
  /** The waiter of the plain write in progress. */
  #waiter: Waiter | undefined;
  #beganAtMs = 0;

  constructor(parts: RedisParts) {
    const { service } = parts;
    this.#parts = parts;
    this.service = service;
    this.#readsLocally = service.partitioned === undefined && service.readLevel !== "linearizable";
  }

  /**
   * The lowest number of acknowledgements that any of its writes had. Undefined before the first.
   */
  get acks(): number | undefined {
    return this.#acks;
  }

  partitionOf(key: string): number {
    return this.#parts.service.partitioned?.partitionOf(key) ?? 0;
  }

  /** Like `readHere`, for one key. Undefined means that the caller must do a normal read. */
  peek(key: string): ValueBytes | undefined {
    const mayRead = this.#readsLocally && this.#awaited === undefined;
    return mayRead ? this.service.peekLocal?.(key) : undefined;
  }

  /** Reads from the local replica. Returns undefined if the read must go to the leader. */
  readHere(operations: readonly Operation[]): Found[] | undefined {
    if (!this.#readsLocally) return undefined;
    if (this.#awaited !== undefined) {
      void this.#catchUp();
      return undefined;
    }
    const results: Found[] = [];
    let units = 0;
    for (const { key } of operations) {
      // Only a worker's `readLocal` can be asynchronous.
      const found = (this.service.readLocal(key) as Found | undefined) ?? NOTHING;
      units += found.value?.length ?? 0;
      if (units > TOUCHED_BYTES_MAX) throw touchesTooMuch();
      results.push(found);
    }
    return results;
  }

  /** Runs the operations on the leader, under one version. */
  run(
    operations: readonly Operation[],
    conditions?: readonly Condition[],
  ): Promise<readonly Found[]> {
    const changes = operations.some(({ do: does }) => does !== "get" && does !== "test");
    if (changes) return this.#change(operations, conditions);
    return this.#readAtLeader({ operations, conditions: conditions ?? [] }).then(
      ({ results }) => results,
    );
  }

  /** Like `run`, but with a separate transaction for each partition. */
  async runPerPartition(operations: readonly Operation[]): Promise<readonly Found[]> {
    const results: Found[] = [];
    const shares = Map.groupBy(operations.entries(), ([, { key }]) => this.partitionOf(key));
    const ends = await Promise.allSettled(
      [...shares.values()].map(async (share) => {
        const found = await this.run(share.map(([, operation]) => operation));
        for (const [index, [place]] of share.entries()) results[place] = found[index] ?? NOTHING;
      }),
    );
    const errors = ends.flatMap((end) => (end.status === "rejected" ? [end.reason] : []));
    if (errors.length === 0) return results;
    const error = errors.find(({ outcome }) => outcome !== "refused") ?? errors[0];
    if (!(error instanceof KvError) || !results.some(({ existed }) => existed)) throw error;
    const message = `Only some of the keys were deleted: ${error.message}`;
    throw new KvError({ code: error.code, message, outcome: "indeterminate" });
  }

  /** Returns preconditions that hold as long as these keys are unchanged. */
  async watch(keys: readonly string[]): Promise<Condition[]> {
    if (keys.length === 0) return [];
    this.#awaited = "unknown";
    const shares = [...Map.groupBy(keys, (key) => this.partitionOf(key)).values()];
    return (await Promise.all(shares.map((share) => this.#watchTogether(share)))).flat();
  }

  async #watchTogether(keys: readonly string[]): Promise<Condition[]> {
    const operations = keys.map((key) => ({ do: "get", key }) as const);
    const { results, span, node } = await this.#readAtLeader({ conditions: [], operations });
    if (span && node !== undefined) this.#awaited = { key: keys[0] ?? "", ...span.to };
    const absent = { exists: false, ...(span && { unchangedSince: span.from }) };
    return results.map(({ key, version }) =>
      version ? { key, version: formatVersion(version) } : { key, ...absent },
    );
  }

  /** Resolves when the local replica has everything that the connection has written or watched. */
  async caughtUp(): Promise<void> {
    if (this.#parts.service.partitioned !== undefined) return;
    const last = typeof this.#awaited === "object" ? this.#awaited : this.#written[0];
    if (last) await this.#holds(last);
  }

  async list(options: ListOptions): Promise<ListPage> {
    await this.caughtUp();
    return this.service.list(options);
  }

  /** Counts the followers that now have all of the connection's writes. */
  async countHolders(): Promise<number> {
    const written = this.#written.length > 0 ? Object.values(this.#written) : [ANYWHERE];
    const counts = written.map(async ({ key, sequence: holdersOf }) => {
      const operations = [{ do: "test", key, is: "present", guards: 0 } as const];
      // Bypass the token's scope: the token may have changed, and the count reveals no data.
      return (
        await this.#readAtLeader({ conditions: [], operations, holdersOf }, this.#parts.service)
      ).acks;
    });
    return minOf(await Promise.all(counts));
  }

  /** Starts a plain write without allocating another promise. Only one may be in progress. */
  put({ key, value }: PlainWrite, waiter: Waiter): void {
    this.#waiter = waiter;
    this.#beganAtMs = performance.now();
    try {
      this.service.write(key, value).then(this.#acknowledged, this.#rejected);
    } catch (error) {
      Promise.reject(error).catch(this.#rejected);
    }
  }

  readonly #acknowledged = ({ entry, acks, node }: WriteAnswer): void => {
    this.#parts.meter.writeAcknowledged(performance.now() - this.#beganAtMs, acks);
    this.#wrote({ key: entry.key, epoch: entry.epoch, sequence: entry.sequence }, acks, node);
    this.#waiter?.resolve();
  };

  readonly #rejected = (error: unknown): void => {
    this.#waiter?.reject(this.#failed(error, this.#beganAtMs));
  };

  async #change(operations: readonly Operation[], conditions: readonly Condition[] = []) {
    const beganAtMs = performance.now();
    try {
      const answer = await this.service.transact({ conditions, operations, lenient: true });
      const { version, acks, node, results, span } = answer;
      const key = results[0]?.key ?? "";
      this.#parts.meter.writeAcknowledged(performance.now() - beganAtMs, acks);
      if (version !== null) this.#wrote({ key, ...version }, acks, node);
      else if (node === undefined) this.#awaited = undefined;
      else this.#awaited = span ? { key, ...span.to } : "unknown";
      return results;
    } catch (error) {
      throw this.#failed(error, beganAtMs);
    }
  }

  async #readAtLeader(
    transaction: Transaction,
    service = this.service,
  ): Promise<TransactionAnswer> {
    try {
      const answer = await service.transact({ ...transaction, lenient: true });
      if (answer.node === undefined) this.#awaited = undefined;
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
  #wrote(written: Written, acks: number, node: string | undefined): void {
    this.#written[this.partitionOf(written.key)] = written;
    this.#acks = Math.min(acks, this.#acks ?? acks);
    this.#awaited = node === undefined ? undefined : written;
  }

  #failed(thrown: unknown, beganAtMs: number): unknown {
    const error = thrown instanceof KvError ? withOutcome(thrown) : thrown;
    this.#parts.meter.writeFailed(performance.now() - beganAtMs, error);
    return error;
  }

  async #catchUp(): Promise<void> {
    const awaited = this.#awaited;
    if (this.#awaiting || typeof awaited !== "object") return;
    this.#awaiting = true;
    const isHeld = await this.#holds(awaited).then(
      () => true,
      () => false,
    );
    this.#awaiting = false;
    if (isHeld && this.#awaited === awaited) this.#awaited = undefined;
  }

  #holds({ key, epoch, sequence }: Written): Promise<void> {
    return this.#parts.service.holds(key, { epoch: generationOf(epoch), sequence });
  }
}

/** Before the connection's first write, every synced follower counts. */
const ANYWHERE = { key: "wait", sequence: 0 };
