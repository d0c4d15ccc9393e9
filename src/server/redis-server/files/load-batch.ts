/**
 * One batch of keys that a load writes. Strings and small collections bypass the engine, which
 * would double their load time. That is safe, because no client can send requests during a load.
 */
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { packedMetadataOf } from "#core/engine/operations/load.ts";
import { View } from "#core/engine/view.ts";
import { collectionId, formatMetadata, type Metadata } from "#core/entries/collections/metadata.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { memberBytes } from "../../redis-files/parts.ts";
import { operationsOf } from "../../redis-files/record-operations.ts";
import type { MembersRecord, StringRecord } from "../../redis-files/records.ts";

/** What a key or member counts toward `bytes` besides its own size. */
const ITEM_BYTES = { key: 128, member: 256 };

interface Packed extends Pick<Write, "key" | "expiresAtMs"> {
  readonly type: CollectionType;
  readonly metadata: Omit<Metadata, "id">;
}

export class LoadBatch {
  bytes = 0;
  readonly #leader: Proposer;
  readonly #clock: View;
  readonly #writes: Write[] = [];
  readonly #packed: Packed[] = [];
  readonly #operations: Operation[] = [];

  constructor(leader: Proposer) {
    this.#leader = leader;
    this.#clock = new View(leader);
  }

  add(record: StringRecord | MembersRecord): void {
    this.bytes += ITEM_BYTES.key + record.key.length;
    if (record.kind === "string") this.bytes += record.value.length;
    else for (const it of record.members) this.bytes += ITEM_BYTES.member + memberBytes(it);
    const isWhole = record.kind === "string" || (record.isFirst && record.isLast);
    for (const operation of operationsOf(record)) this.#addOperation(operation, isWhole);
  }

  #addOperation(operation: Operation, isWhole: boolean): void {
    const { key } = operation;
    if (operation.do === "put") {
      const { value, type, ttlMs } = operation;
      this.#writes.push({ key, value, type, expiresAtMs: this.#clock.expiryOf(ttlMs) });
      return;
    }
    const metadata = operation.do === "load" && isWhole ? packedMetadataOf(operation) : undefined;
    if (operation.do !== "load" || metadata === undefined) this.#operations.push(operation);
    else {
      const { type, ttlMs } = operation;
      this.#packed.push({ key, type, metadata, expiresAtMs: this.#clock.expiryOf(ttlMs) });
    }
  }

  /** Writes the batch, and resolves when it is committed. Throws KvError. */
  async write(service: KvService): Promise<void> {
    const leader = this.#leader;
    const writes = this.#writes;
    const operations = this.#operations;
    if (operations.length > 0) {
      await service.execute({ conditions: [], operations, unversioned: true, silent: true });
    }
    if (leader.refusal !== undefined) throw leader.refusal;
    for (const [at, { key, type, metadata, expiresAtMs }] of this.#packed.entries()) {
      const id = collectionId(type, leader.sequence + 1, at);
      const value = formatMetadata({ ...metadata, id });
      writes.push({ key, value, type, expiresAtMs });
    }
    if (writes.length === 0) return;
    await new Promise((committed, indeterminate) => {
      leader.propose(writes, { committed, indeterminate });
    });
  }
}
