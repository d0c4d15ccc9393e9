/**
 * Storage that outlives its nodes, for a group in one process. It uses real files, on tmpfs if
 * available, and can fail on demand.
 */
import { afterEach } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { type RowStorage, type Storage, StorageError } from "#core/contracts/interfaces/storage.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { StorageWithFiles } from "#core/storage/block-files/storage-with-files.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { FAST_ROOT, temporaryDirectories } from "../runner/temporary-directory.ts";

export class KeptStorages {
  readonly root: string;
  /** By node, the spare space that its disk reports in place of the real one. */
  readonly spareBytes = new Map<string, number>();
  readonly #open = new Map<string, Storage>();
  readonly #failing = new Set<string>();

  constructor(root: string) {
    this.root = root;
  }

  /** Opens what the node's previous run stored. That run must have stopped. */
  readonly create = (nodeId: string): RowStorage => {
    this.#open.get(nodeId)?.close();
    const storage = openSqliteStorage({ directory: join(this.root, nodeId), nodeId });
    this.#open.set(nodeId, storage);
    return {
      durable: storage.durable,
      load: () => storage.load(),
      commit: (changes) => {
        if (this.#failing.has(nodeId)) {
          throw new StorageError("the disk is full; make room on it.");
        }
        storage.commit(changes);
      },
      staged: (group) => storage.staged(group),
      writeRows: (group, entries) => storage.writeRows(group, entries),
      close: () => storage.close(),
    };
  };

  /** Like `create`, with block files. */
  readonly createWithFiles = (nodeId: string): Storage => {
    const directory = blockDirectory(join(this.root, nodeId));
    const spareBytes = () => this.spareBytes.get(nodeId) ?? directory.spareBytes();
    return new StorageWithFiles(this.create(nodeId), { ...directory, spareBytes });
  };

  /** Makes this node's disk reject writes until `mend`. */
  fail(nodeId: string): void {
    this.#failing.add(nodeId);
  }

  mend(nodeId: string): void {
    this.#failing.delete(nodeId);
  }

  /** Deletes the node's directory. The node must have stopped. */
  lose(nodeId: string): void {
    this.#open.get(nodeId)?.close();
    this.#open.delete(nodeId);
    rmSync(join(this.root, nodeId), { recursive: true });
  }

  closeAll(): void {
    for (const storage of this.#open.values()) {
      storage.close();
    }
    this.#open.clear();
  }
}

/** Returns a function that makes storages, which are closed after each test. Call it once. */
export function keptStorages(): () => KeptStorages {
  const opened: KeptStorages[] = [];
  afterEach(() => {
    for (const storages of opened.splice(0)) storages.closeAll();
  });
  const newDirectory = temporaryDirectories(FAST_ROOT);
  return () => {
    const storages = new KeptStorages(newDirectory());
    opened.push(storages);
    return storages;
  };
}
