/**
 * A tree of directories that loses what was not synced. It sits on the system calls of the
 * storage's emulated disk, which has failing syncs too, but only one directory.
 *
 * Each directory keeps its own changes in order, but not in order with those of other directories.
 * An unsynced file has any size between its two sizes, and each sector is old or new.
 */
import { fstatSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Random, randomBelow } from "#base/random.ts";
import type { SystemCalls } from "../../unit/core/storage/emulated-disk/system-calls.ts";

const SECTOR_BYTES = 512;
const EMPTY = Buffer.alloc(0);

/** The inode of each name. The volume must be a tmpfs, which does not reuse inodes. */
type Listing = Readonly<Record<string, number>>;

export class EmulatedVolume implements SystemCalls {
  /** Called before each sync, when the most is at stake. */
  beforeSync: () => void = () => {};
  readonly #root: string;
  readonly #random: Random;
  /** By inode: what each file had at its last sync, and each directory from its last sync on. */
  readonly #synced = new Map<number, Buffer>();
  readonly #listings = new Map<number, Listing[]>();
  readonly #paths = new Map<number, string>();

  /** The root must be empty. */
  constructor(root: string, random: Random) {
    this.#root = root;
    this.#random = random;
  }

  wrote(): void {}

  sync(handle: number): boolean {
    this.look();
    this.beforeSync();
    const { ino } = fstatSync(handle);
    const listings = this.#listings.get(ino);
    if (listings !== undefined) this.#listings.set(ino, listings.slice(-1));
    else if (this.#paths.has(ino)) this.#synced.set(ino, readFileSync(`/proc/self/fd/${handle}`));
    return true;
  }

  /** Notes the files that were created, renamed or removed. */
  look(directory = this.#root): void {
    if (directory === this.#root) this.#paths.clear();
    const listing: Record<string, number> = {};
    // Closing a lock file would release its lock.
    for (const name of readdirSync(directory).filter((it) => !it.startsWith("kvnode.lock"))) {
      const path = join(directory, name);
      const found = statSync(path);
      listing[name] = found.ino;
      if (found.isDirectory()) this.look(path);
      else this.#paths.set(found.ino, path);
    }
    const listings = this.#listings.getOrInsert(statSync(directory).ino, [{}]);
    if (!Bun.deepEquals(listings.at(-1), listing)) listings.push(listing);
  }

  /** Fills a directory with what the volume could hold if the power failed at the last look. */
  cutPower(into: string, inode = statSync(this.#root).ino): void {
    const listings = this.#listings.get(inode);
    if (listings === undefined) writeFileSync(into, this.#remainsOf(inode));
    else {
      mkdirSync(into, { recursive: true });
      const listing = listings[this.#below(2) * this.#below(listings.length)] as Listing;
      for (const [name, child] of Object.entries(listing)) this.cutPower(join(into, name), child);
    }
  }

  #remainsOf(inode: number): Buffer {
    const [synced = EMPTY, path] = [this.#synced.get(inode), this.#paths.get(inode)];
    const shown = path === undefined ? synced : readFileSync(path);
    if (shown.equals(synced)) return synced;
    const share = this.#below(3) / 2;
    const left = Buffer.alloc(synced.length + Math.round(share * (shown.length - synced.length)));
    synced.copy(left);
    for (let at = 0; at < Math.min(left.length, shown.length); at += SECTOR_BYTES) {
      if (this.#below(2) === 0) shown.copy(left, at, at, at + SECTOR_BYTES);
    }
    return left;
  }

  #below(limit: number): number {
    return randomBelow(this.#random, limit);
  }
}
