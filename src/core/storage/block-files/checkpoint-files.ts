/** Writes the block files of one checkpoint from memory; see ../FILE-CHECKPOINTS.md. */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { FileCheckpoint, Naming } from "../../contracts/interfaces/file-checkpoint.ts";
import {
  type Directory,
  type GrowingFile,
  StorageError,
} from "../../contracts/interfaces/storage.ts";
import type { BlockFile } from "../../contracts/protocol/group-record.ts";
import { ascendingBlocks } from "../../entries/bug-effects.ts";
import type { Replica } from "../../entries/replica.ts";
import { isLost, withBlocks } from "./file-format.ts";

/** The free space is measured again after this many bytes. */
const MEASURED_EVERY_BYTES = 4 * 1024 * 1024;

export interface CheckpointParts {
  /** The files, which are still empty, each with the replica that it gets. */
  readonly sources: readonly { readonly file: BlockFile; readonly replica: Replica }[];
  readonly directory: Directory;
  readonly blockBytes: number | undefined;
  /** Returns the group's replica, unless it has anything that the log lacks. */
  replicaOf(group: number): Replica | undefined;
  /** Whether the disk has room for this many more bytes of the files, and for their rows. */
  hasRoom(bytes: number): boolean;
  onSynced(): void;
  naming(files: readonly BlockFile[]): Naming;
  adopted(files: readonly BlockFile[]): void;
}

export class CheckpointFiles implements FileCheckpoint {
  readonly groups: readonly number[];
  readonly bytes: number;
  readonly #parts: CheckpointParts;
  readonly #steps = this.#writing();
  readonly #complete: BlockFile[] = [];
  /** The files that are not durable yet. */
  readonly #open = new Set<GrowingFile>();
  #writtenBytes = 0;
  #measuredBytes = 0;
  /** The bytes that `write` was asked for, and has not written. It is negative if it is ahead. */
  #dueBytes = 0;
  #hasFailed = false;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
    this.groups = parts.sources.map(({ file }) => file.group);
    this.bytes = bytesOf(parts.sources);
  }

  get state(): FileCheckpoint["state"] {
    if (this.#hasFailed) return "failed";
    if (this.#complete.length < this.groups.length) return "writing";
    return this.#open.size > 0 ? "syncing" : "durable";
  }

  write(bytes: number): void {
    this.#dueBytes += bytes;
    this.#unlessDiskFails(() => {
      while (this.#dueBytes > 0 && this.state === "writing") {
        if (this.#mayContinue()) this.#steps.next();
        else this.#hasFailed = true;
      }
    });
  }

  isInPlace(): boolean {
    this.#unlessDiskFails(() => {
      this.#hasFailed ||= this.#complete.some((file) => isLost(file, this.#parts.directory));
    });
    return !this.#hasFailed;
  }

  naming(): Naming {
    return this.#parts.naming(this.#complete);
  }

  adopted(): void {
    this.#parts.adopted(this.#complete);
  }

  cancel(): void {
    this.#hasFailed = true;
    for (const file of this.#open) file.close();
    this.#open.clear();
    for (const { file } of this.#parts.sources) this.#parts.directory.remove(file.name);
  }

  #mayContinue(): boolean {
    const { sources, replicaOf, hasRoom } = this.#parts;
    const source = sources[this.#complete.length];
    if (source === undefined || replicaOf(source.file.group) !== source.replica) return false;
    if (this.#writtenBytes < this.#measuredBytes + MEASURED_EVERY_BYTES) return true;
    this.#measuredBytes = this.#writtenBytes;
    return hasRoom(Math.max(0, this.bytes - this.#writtenBytes));
  }

  *#writing(): Generator<undefined> {
    const { sources, directory, blockBytes, onSynced } = this.#parts;
    for (let { file, replica } of sources) {
      const growing = directory.create(file.name);
      this.#open.add(growing);
      let blocks = replica.blocks(blockBytes);
      if (INJECTED_BUG === "walk-ascends") blocks = ascendingBlocks(replica);
      for (const block of blocks) {
        const { parts, longer } = withBlocks(file, [block]);
        growing.append(parts);
        this.#writtenBytes += longer.bytes - file.bytes;
        this.#dueBytes -= longer.bytes - file.bytes;
        file = longer;
        // Nothing else refers to the block, and the next one can reuse its memory.
        (block.buffer as ArrayBuffer).transfer(0);
        yield;
      }
      this.#complete.push(file);
      growing.finish((isDurable) => {
        this.#open.delete(growing);
        this.#hasFailed ||= !isDurable;
        onSynced();
      });
      yield;
    }
  }

  /** The span is then written as rows, which reports a disk that keeps failing. */
  #unlessDiskFails(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#hasFailed = true;
    }
  }
}

export function bytesOf(sources: readonly { readonly replica: Replica }[]): number {
  return sources.reduce((sum, { replica }) => sum + replica.blockBytes, 0);
}
