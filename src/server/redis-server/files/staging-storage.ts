/**
 * Stores the entries of a load in a block file, which is much faster than writing database rows.
 * The node writes the rows later, as after a bulk transfer (core/replication/follower/BULK.md).
 */
import type { GroupChange, Storage } from "#core/contracts/interfaces/storage.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import type { Replica } from "#core/entries/replica.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";

const GROUP = 0;
/** Blocks are appended to the file and synced once this many bytes have accumulated. */
const APPEND_BYTES = 4 * 1024 * 1024;

export class StagingStorage {
  target: Storage = createMemoryStorage();
  /** The encoded entries that are not in the block file yet. Undefined except during a load. */
  #blocks: Uint8Array[] | undefined;

  /**
   * Starts a load. The block file will replace all rows, so it begins with the few entries that
   * the group already has.
   */
  begin(replica: Replica): void {
    if (this.target.durable) this.#blocks = [toBlock([...replica.all()])];
  }

  commit(changes: readonly GroupChange[]): void {
    if (this.#blocks === undefined) this.target.commit(changes);
    else this.#stage(changes, this.#blocks);
  }

  #stage(changes: readonly GroupChange[], blocks: Uint8Array[]): void {
    for (const { entries } of changes) if (entries?.length) blocks.push(toBlock(entries));
    const records = changes.flatMap(({ group, record }) => (record ? { group, record } : []));
    if (records.length > 0) this.target.commit(records);
    if (blocks.reduce((sum, { length }) => sum + length, 0) < APPEND_BYTES) return;
    this.target.commit([{ group: GROUP, blocks }]);
    this.#blocks = [];
  }

  /** Makes all entries since `begin` durable. Throws StorageError. */
  adopt(): void {
    if (this.#blocks === undefined) return;
    const blocks = this.#blocks.filter(({ length }) => length > 0);
    this.target.commit([{ group: GROUP, blocks, adopt: true }]);
    this.#blocks = undefined;
  }
}
