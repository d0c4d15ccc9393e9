/**
 * The leading controller's access to etcd. The records are stored as a log of changes, because an
 * etcd transaction is limited to 128 operations and 1.5 MiB, while one decision may change every
 * partition. The log is cut into chunks, which count only once the head names them.
 *
 * Every write is conditional on the leader key and on the head. The first condition fences a former
 * leader. The second catches an etcd that was restored from a snapshot that still has this leader's
 * key.
 */
import { crc32 } from "node:zlib";
import type { RecordChange, StoredRecord } from "../../contracts/interfaces/controller-store.ts";
import type { ControllerLeadership } from "../../contracts/interfaces/shared-store.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import type { ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import type { EtcdClient } from "./client.ts";
import { formatAt, type Head, type Layout } from "./layout.ts";
import {
  bytesOf,
  deleteRange,
  encode,
  hasValue,
  type LeaseResponse,
  put,
  type RangeResponse,
  type TxnResponse,
} from "./requests.ts";

const CHUNK_BYTES = 256 * 1024;
/** How many chunks one request reads. gRPC limits a response to 4 MiB by default. */
const PAGE_CHUNKS = 12;
/**
 * The log is rewritten once its chunks exceed twice the number that the records need, plus this.
 */
const SPARE_CHUNKS = 64;

export interface LeadershipParts {
  readonly client: EtcdClient;
  readonly layout: Layout;
  readonly lease: LeaseResponse;
  /**
   * The values of the leader key and the head key, and etcd's revision, when the leadership was
   * acquired.
   */
  readonly leaderText: string;
  readonly headText: string | undefined;
  readonly revision: string;
}

export class EtcdLeadership implements ControllerLeadership {
  readonly leaseMs: number;
  readonly #parts: LeadershipParts;
  /** The latest line of each record, for rewriting the log. */
  readonly #lines = new Map<string, string>();
  #head: Head;
  #headText: string | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.leaseMs = Number(parts.lease.TTL) * 1_000;
    this.#headText = parts.headText;
    this.#head = parts.layout.parseHead(parts.headText);
  }

  get version(): number {
    return this.#head.last;
  }

  async load(): Promise<StoredRecord[]> {
    const { client, layout, revision } = this.#parts;
    const { first, last, checksum } = this.#head;
    const chunks: Buffer[] = [];
    for (let from = first; from <= last; from += PAGE_CHUNKS) {
      const { kvs = [] } = await client.call<RangeResponse>("/v3/kv/range", {
        key: encode(layout.chunk(from)),
        range_end: encode(layout.chunk(Math.min(from + PAGE_CHUNKS, last + 1))),
        revision,
      });
      for (const found of kvs) chunks.push(bytesOf(found));
    }
    const log = Buffer.concat(chunks);
    if (crc32(log) !== checksum) throw layout.damaged();
    const records = new Map<string, StoredRecord>();
    for (const line of log.toString().split("\n").slice(0, -1)) {
      const record = JSON.parse(line) as StoredRecord;
      records.set(this.#remember(record, `${line}\n`), record);
    }
    return [...records.values()].filter(({ value }) => value !== undefined);
  }

  async commit(changes: readonly RecordChange[]): Promise<void> {
    const { layout } = this.#parts;
    const before = this.#head;
    const added = changes.map(({ kind, id, value }) => {
      const line = `${JSON.stringify({ kind, id, value })}\n`;
      this.#remember({ kind, id, value }, line);
      return line;
    });
    if (added.length === 0) return this.#transact([]);
    const rewrites = this.#isLogLong();
    const bytes = Buffer.from((rewrites ? [...this.#lines.values()] : added).join(""));
    const puts: object[] = [];
    for (let start = 0; start < bytes.length; start += CHUNK_BYTES) {
      const key = layout.chunk(before.last + 1 + puts.length);
      puts.push(put(key, bytes.subarray(start, start + CHUNK_BYTES)));
    }
    const identity = changes.findLast(({ kind }) => kind === "cluster");
    const level = changes.findLast(({ kind }) => kind === "upgrade");
    const head: Head = {
      format: level === undefined ? before.format : formatAt(Number(level.value)),
      cluster: identity === undefined ? before.cluster : (identity.value as ClusterIdentity),
      first: rewrites ? before.last + 1 : before.first,
      last: before.last + puts.length,
      checksum: crc32(bytes, rewrites ? 0 : before.checksum),
    };
    const headText = JSON.stringify(head);
    for (const staged of puts.slice(0, -1)) await this.#transact([staged]);
    await this.#transact([
      ...puts.slice(-1),
      put(layout.head, headText),
      ...(rewrites ? [deleteRange(layout.chunk(0), layout.chunk(head.first))] : []),
    ]);
    this.#head = head;
    this.#headText = headText;
  }

  async renew(): Promise<boolean> {
    const { client, lease } = this.#parts;
    const { TTL } = await client.call<LeaseResponse>("/v3/lease/keepalive", { ID: lease.ID });
    return Number(TTL) > 0;
  }

  async release(): Promise<void> {
    const { client, lease } = this.#parts;
    await client.callOnce("/v3/lease/revoke", { ID: lease.ID });
  }

  /** Keeps the record's latest line for rewrites of the log, and returns the record's name. */
  #remember({ kind, id, value }: StoredRecord, line: string): string {
    const name = `${kind} ${id}`;
    if (value === undefined) this.#lines.delete(name);
    else this.#lines.set(name, line);
    return name;
  }

  #isLogLong(): boolean {
    const surplus = this.#head.last - this.#head.first - SPARE_CHUNKS;
    if (surplus <= 0) return false;
    const needed = this.#lines.values().reduce((sum, line) => sum + line.length, 0);
    return surplus > (2 * needed) / CHUNK_BYTES;
  }

  async #transact(success: readonly object[]): Promise<void> {
    const { client, layout, leaderText } = this.#parts;
    const compare = [hasValue(layout.leader, leaderText), hasValue(layout.head, this.#headText)];
    const { succeeded } = await client.callOnce<TxnResponse>("/v3/kv/txn", { compare, success });
    if (!succeeded) throw new StorageError("This controller no longer holds the lead in etcd.");
  }
}
