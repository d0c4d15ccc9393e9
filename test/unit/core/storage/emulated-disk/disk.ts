/**
 * Emulates a disk with a page cache for the files of one directory. The directory shows what was
 * written, and `cutPower` shows what has reached the disk.
 *
 * A failed sync either marks pages as clean without writing them (ext4, XFS), or reverts them to
 * their old contents (btrfs, and any system that evicts them later). The same can happen during
 * background writeback. Then only the next sync of that file fails.
 */
import {
  closeSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { type Random, randomBelow } from "#base/random.ts";
import type { SystemCalls } from "./system-calls.ts";

const PAGE_BYTES = 4_096;
/** The lock file has no contents that must be durable. */
const LOCK_FILE = "kvnode.lock";

class DiskFile {
  /** The contents that have reached the disk. */
  bytes = Buffer.alloc(0);
  /** Pages that are still to be written. */
  readonly dirty = new Set<number>();
  /** A page was lost, and no sync has reported it yet. */
  failed = false;

  /** Writes the cached page to the disk. */
  take(page: number, shown: Buffer): void {
    const start = page * PAGE_BYTES;
    const end = Math.min(start + PAGE_BYTES, shown.length);
    if (end > this.bytes.length) this.bytes = Buffer.concat([this.bytes], end);
    if (end > start) shown.copy(this.bytes, start, start, end);
  }

  copy(): DiskFile {
    const copy = new DiskFile();
    copy.bytes = Buffer.from(this.bytes);
    for (const page of this.dirty) copy.dirty.add(page);
    copy.failed = this.failed;
    return copy;
  }
}

type Names = ReadonlyMap<string, DiskFile>;

export class EmulatedDisk implements SystemCalls {
  readonly directory: string;
  readonly #random: Random;
  /** By inode. */
  readonly #files = new Map<number, DiskFile>();
  #names: Names = new Map();
  /** The possible on-disk states of the directory. The first one is known to be durable. */
  #diskNames: Names[] = [new Map()];
  /** The fraction of a file's syncs that fail, and of its pages that are lost in writeback. */
  failing: (name: string) => number = () => 0;
  /** Called when a sync fails. */
  onFailure: () => void = () => {};
  /** Called whenever the disk may have changed. */
  onMoment: () => void = () => {};

  /** The directory must be empty. */
  constructor(directory: string, random: Random) {
    this.directory = directory;
    this.#random = random;
  }

  wrote(handle: number, position: number, length: number): void {
    const name = this.#nameOf(handle);
    if (name === undefined) return;
    const file = this.#file(fstatSync(handle).ino);
    for (let at = position - (position % PAGE_BYTES); at < position + length; at += PAGE_BYTES) {
      file.dirty.add(at / PAGE_BYTES);
    }
    this.#look();
    if (this.#chance(0.1)) this.#writeSome(file, handle, name);
    this.onMoment();
  }

  sync(handle: number): boolean {
    const name = this.#nameOf(handle);
    if (name === undefined) return true;
    this.#look();
    this.onMoment();
    const succeeds = name === "" ? this.#syncNames() : this.#syncFile(handle, name);
    if (!succeeds) this.onFailure();
    this.onMoment();
    return succeeds;
  }

  /** Fills an empty directory with what the disk would hold if the power failed now. */
  cutPower(into: string): void {
    this.#look();
    const names = this.#diskNames[randomBelow(this.#random, this.#diskNames.length)] as Names;
    const share = randomBelow(this.#random, 3) / 2;
    const shownNames = new Map([...this.#names].map(([name, file]) => [file, name]));
    for (const [name, file] of names) {
      const left = file.copy();
      const shownName = shownNames.get(file);
      if (shownName !== undefined) {
        const shown = readFileSync(join(this.directory, shownName));
        for (const page of file.dirty) if (this.#chance(share)) left.take(page, shown);
        if (this.#chance(share)) left.bytes = left.bytes.subarray(0, shown.length);
      }
      writeFileSync(join(into, name), left.bytes);
    }
  }

  /** Simulates a process exit without a reboot, and continues in another, empty directory. */
  moveTo(directory: string): EmulatedDisk {
    this.#look();
    const moved = new EmulatedDisk(directory, this.#random);
    const copies = new Map<DiskFile, DiskFile>();
    const copyOf = (file: DiskFile) => {
      const copy = copies.get(file) ?? file.copy();
      copies.set(file, copy);
      return copy;
    };
    for (const [name, file] of this.#names) {
      const path = join(directory, name);
      writeFileSync(path, readFileSync(join(this.directory, name)));
      moved.#files.set(statSync(path).ino, copyOf(file));
    }
    const copyNames = (names: Names) =>
      new Map([...names].map(([name, file]) => [name, copyOf(file)]));
    moved.#names = copyNames(this.#names);
    moved.#diskNames = this.#diskNames.map(copyNames);
    moved.failing = this.failing;
    return moved;
  }

  /** Returns undefined if the file is not on this disk. */
  #nameOf(handle: number): string | undefined {
    const path = readlinkSync(pathOf(handle));
    if (path === this.directory) return "";
    const name = path.slice(this.directory.length + 1).replace(" (deleted)", "");
    return path.startsWith(`${this.directory}/`) && !name.startsWith(LOCK_FILE) ? name : undefined;
  }

  #file(inode: number): DiskFile {
    const file = this.#files.get(inode) ?? new DiskFile();
    this.#files.set(inode, file);
    return file;
  }

  /** Detects files that were created, renamed or removed. */
  #look(): void {
    const names = readdirSync(this.directory).filter((name) => !name.startsWith(LOCK_FILE));
    const shown = new Map(
      names.map((name) => [name, this.#file(statSync(join(this.directory, name)).ino)]),
    );
    const isKnown = ([name, file]: [string, DiskFile]) => this.#names.get(name) === file;
    if (shown.size === this.#names.size && [...shown].every(isKnown)) return;
    this.#names = shown;
    this.#diskNames.push(shown);
  }

  /**
   * The file system journal keeps these changes in order, so the next sync writes what a failed one
   * did not.
   */
  #syncNames(): boolean {
    const succeeds = !this.#chance(this.failing(""));
    if (succeeds) this.#diskNames = [this.#names];
    return succeeds;
  }

  #syncFile(handle: number, name: string): boolean {
    const file = this.#file(fstatSync(handle).ino);
    const succeeds = !file.failed && !this.#chance(this.failing(name));
    file.failed = false;
    const shown = readFileSync(pathOf(handle));
    if (succeeds) {
      for (const page of file.dirty) file.take(page, shown);
      if (file.bytes.length !== shown.length)
        file.bytes = Buffer.concat([file.bytes], shown.length);
    } else {
      this.#lose(
        file,
        [...file.dirty].filter(() => this.#chance(0.7)),
        pathOf(handle),
      );
      for (const page of file.dirty) file.take(page, shown);
    }
    file.dirty.clear();
    return succeeds;
  }

  /** Simulates background writeback. The next sync reports any failure. */
  #writeSome(file: DiskFile, handle: number, name: string): void {
    const path = pathOf(handle);
    const some = [...file.dirty].filter(() => this.#chance(0.3));
    if (this.#chance(this.failing(name))) {
      this.#lose(file, some, path);
      file.failed ||= some.length > 0;
      return;
    }
    const shown = readFileSync(path);
    for (const page of some) {
      file.take(page, shown);
      file.dirty.delete(page);
    }
  }

  #lose(file: DiskFile, pages: readonly number[], path: string): void {
    for (const page of pages) file.dirty.delete(page);
    if (this.#chance(0.5)) return;
    const handle = openSync(path, "r+");
    const { size } = fstatSync(handle);
    for (const page of pages) {
      const start = page * PAGE_BYTES;
      const length = Math.min(PAGE_BYTES, size - start);
      const before = Buffer.alloc(PAGE_BYTES);
      before.set(file.bytes.subarray(start, start + PAGE_BYTES));
      if (length > 0) writeSync(handle, before, 0, length, start);
    }
    closeSync(handle);
  }

  #chance(share: number): boolean {
    return this.#random.next() < share;
  }
}

const pathOf = (handle: number) => `/proc/self/fd/${handle}`;
