/**
 * Stores the entries of a load in a snapshot file, which takes a fraction of the time of their
 * rows. The node writes those later, as after a bulk transfer (core/replication/follower/BULK.md).
 */
import type { GroupChange, Storage } from "#core/contracts/interfaces/storage.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import type { Replica } from "#core/entries/replica.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";

const GROUP = 0;
/** The file is synced after this much. */
const APPEND_BYTES = 4 * 1024 * 1024;

export class StagingStorage {
  target: Storage = createMemoryStorage();
  /** What the file still lacks. Undefined except during a load. */
  #blocks: Uint8Array[] | undefined;

  /** The file replaces all rows, so it starts with the few entries that the group already has. */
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
