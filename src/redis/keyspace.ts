/**
 * The store as one connection sees it: it reads at least what it has written or watched, and WAIT
 * knows what it has written.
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

/** What replies are made of. */
export type Found = Partial<Result>;

const NOTHING: Found = {};

interface Written extends Version {
  readonly key: string;
}

/** Told how a write has ended, never from within the call that began it. */
export interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

type PlainWrite = Operation & { readonly do: "put" };

/** The only operation, where that needs no transaction. */
export function plainWriteOf(operations: readonly Operation[]): PlainWrite | undefined {
  const only = operations.length === 1 ? operations[0] : undefined;
  const isPlain = only?.do === "put" && !only.raw && !only.keepsTtl && only.ttlMs === undefined;
  return isPlain ? only : undefined;
}

export class Keyspace {
  /** Limited to the keys of the connection's token, where it has one. */
  service: KeyService;
  readonly #parts: RedisParts;
  readonly #readsLocally: boolean;
  /** By partition, its last write there; with holes. */
  readonly #written: Written[] = [];
  #acks: number | undefined;
  /**
   * What this node has to hold before it is read again; until then the leader is asked. `unknown`:
   * the leader has not said how far it was.
   */
  #awaited: Written | "unknown" | undefined;
  #awaiting = false;
  /** Of the plain write that is under way. */
  #waiter: Waiter | undefined;
  #beganAtMs = 0;

  constructor(parts: RedisParts) {
    const { service } = parts;
    this.#parts = parts;
    this.service = service;
    this.#readsLocally = service.partitioned === undefined && service.readLevel !== "linearizable";
  }

  /** How many followers had confirmed each of its writes at least; undefined before the first. */
  get acks(): number | undefined {
    return this.#acks;
  }

  partitionOf(key: string): number {
    return this.#parts.service.partitioned?.partitionOf(key) ?? 0;
  }

  /** As `readHere`, for one key; undefined where that has to be asked. */
  peek(key: string): ValueBytes | undefined {
    const mayRead = this.#readsLocally && this.#awaited === undefined;
    return mayRead ? this.service.peekLocal?.(key) : undefined;
  }

  /** From this node's own replica; undefined where the leader has to be asked. */
  readHere(operations: readonly Operation[]): Found[] | undefined {
    if (!this.#readsLocally) return undefined;
    if (this.#awaited !== undefined) {
      void this.#catchUp();
      return undefined;
    }
    const results: Found[] = [];
    let units = 0;
    for (const { key } of operations) {
      // Only a worker may answer later.
      const found = (this.service.readLocal(key) as Found | undefined) ?? NOTHING;
      units += found.value?.length ?? 0;
      if (units > TOUCHED_BYTES_MAX) throw touchesTooMuch();
      results.push(found);
    }
    return results;
  }

  /** At the leader, under one version. */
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

  /** As `run`, in each partition by itself. */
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
    const message = `Only some of the keys were removed: ${error.message}`;
    throw new KvError({ code: error.code, message, outcome: "indeterminate" });
  }

  /** The conditions that hold for as long as these keys stay as they are. */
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

  /** Resolves when this node's own replica has what the connection has written or watched. */
  async caughtUp(): Promise<void> {
    if (this.#parts.service.partitioned !== undefined) return;
    const last = typeof this.#awaited === "object" ? this.#awaited : this.#written[0];
    if (last) await this.#holds(last);
  }

  async list(options: ListOptions): Promise<ListPage> {
    await this.caughtUp();
    return this.service.list(options);
  }

  /** How many followers hold all its writes now. */
  async countHolders(): Promise<number> {
    const written = this.#written.length > 0 ? Object.values(this.#written) : [ANYWHERE];
    const counts = written.map(async ({ key, sequence: holdersOf }) => {
      const operations = [{ do: "test", key, is: "present", guards: 0 } as const];
      // Not as the token: it may have another one by now, and nothing of the key is told.
      return (
        await this.#readAtLeader({ conditions: [], operations, holdersOf }, this.#parts.service)
      ).acks;
    });
    return minOf(await Promise.all(counts));
  }

  /** A write that needs no transaction, and no promise of its own; one at a time. */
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
      throw refusal(error.code, isLost ? "The leader did not answer; read again." : error.message);
    }
  }

  /** `node` names the leader where that is another one. */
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

/** Before its first write any follower that is up to date counts. */
const ANYWHERE = { key: "wait", sequence: 0 };
