/**
 * Counts what one request reads and writes, and refuses it at the limits. A request is atomic, so
 * its node does nothing else meanwhile, and holds all of its writes in memory and in one frame.
 */

import { utf8Length } from "#base/encoding/utf8.ts";
import { type KvError, refusal } from "#base/errors.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { moreProcessMemory } from "#base/text/terms.ts";
import { madeProgress, reportWorkMemory, STEP_BYTES } from "#base/work/progress.ts";
import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import { BATCH_TOUCHED_BYTES_MAX, touchesTooMuch } from "../contracts/requests/transaction.ts";
import { bodyLength } from "../entries/formats/body.ts";
import type { Write } from "../entries/formats/entry.ts";
import { SeenSet } from "./seen-set.ts";

export const MEMBERS_READ_MAX = 5_000_000;

const LIMITS = {
  reads: {
    max: MEMBERS_READ_MAX,
    does: "reads",
    of: "members",
    advice: "read ranges, or use HSCAN, SSCAN or ZSCAN",
  },
  decodes: {
    max: MEMBERS_READ_MAX,
    does: "decodes",
    of: "members",
    advice: "copy so large a key with kvnode import",
  },
  members: { max: 1_000_000, does: "writes", of: "members", advice: "split it" },
  keys: { max: 1_000_000, does: "writes", of: "keys", advice: "split it" },
  lists: {
    max: 1_000_000,
    does: "lists",
    of: "keys",
    advice: "start the pattern with a prefix, or send the command outside MULTI",
  },
  passes: { max: 200_000_000, does: "examines", of: "members", advice: "split it" },
  scans: { max: 2 ** 31, does: "examines", of: "bytes", advice: "split it" },
} as const;

/**
 * The most bytes that one request may write. It leaves room in a frame for the rest of the batch.
 */
const WRITTEN_BYTES_MAX = 88 * 1024 ** 2;
/** What an entry takes in a frame besides its key and body. */
const FRAMING_BYTES = 24;
/**
 * Estimates of memory use, in bytes. `perRead` applies to each member that a command has read. The
 * others apply to each written member, key and byte, until the write is sent and stored.
 */
const MEMORY = { perRead: 160, perMember: 1_024, perKey: 640, perWrittenByte: 3 };
/**
 * The extra memory for rewriting a stored value: it is decoded, and its old entry becomes garbage.
 */
const MEMORY_PER_COPIED_BYTE = 3;
/** How many examined members one index lookup counts as. A member within a chunk counts as 1. */
export const LOOKUP_COST = 4;
/** About the size of a member's key. */
const MEMBER_KEY_BYTES = 48;
/** `canDelete` only estimates the cost, so it allows just this fraction of each limit. */
const SPARING = 0.8;
/** The most bytes of values that a brief request may read and write. */
const BRIEF_BYTES_MAX = 1024 * 1024;
/** Memory is checked after this many steps. */
const STEPS = 256;
/**
 * The most digits that one request may do arithmetic on. `1e4000` is short, but has 4,001 digits.
 */
const DECIMAL_DIGITS_MAX = 1_000_000;

/**
 * The work that a request's scripts have done, for which they earn running time; see
 * redis/interpreter/allowance.ts.
 */
export class ScriptTally {
  /**
   * The distinct keys and members that were used. Counting starts only after the request's first
   * steps, and arguments count as members.
   */
  keys = 0;
  members = 0;
  /** How many distinct members were changed that are packed, and so have no entry of their own. */
  packedChanges = 0;
  /** The members examined by all distinct searches together, and by the longest one. */
  examined = 0;
  longestSearch = 0;
  /** How long the scripts have run, beyond the time that they were granted. */
  spentMs = 0;
  earnedMs = 0;
  grantedMs = 0;
}

export class Work {
  /** The size of the keys and values that were written, however often they were replaced. */
  writtenBytes = 0;
  /** The total number of members in the chunks that were written. Each chunk counts once. */
  membersInChunks = 0;
  membersRead = 0;
  /**
   * How many of the members counted in `membersRead` may still be in the current command's memory.
   */
  membersHeld = 0;
  /** The members that searches have only passed over. They take time, but no memory. */
  membersExamined = 0;
  readonly #source: ReadSource;
  #membersWritten = 0;
  #keysWritten = 0;
  #keysListed = 0;
  #membersChanged = 0;
  #scannedBytes = 0;
  #copiedBytes = 0;
  #hasCopied = false;
  #isBrief = false;
  #touchedBytes = 0;
  #touchedBytesMax = BATCH_TOUCHED_BYTES_MAX;
  #digits = 0;
  /** Set while a command or script runs that has started with a removal. */
  #isRemoving = false;
  #addsFirst = false;
  #hasRemovedPacked = false;
  #steps = 0;
  #scripts: ScriptTally | undefined;
  #seen: SeenSet | undefined;

  constructor(source: ReadSource) {
    this.#source = source;
  }

  /** Returns the tally of the request's scripts. The first call starts the counting. */
  scriptTally(): ScriptTally {
    this.#scripts ??= new ScriptTally();
    return this.#scripts;
  }

  /** The bytes of the values that were read or written, which bound the size of the reply. */
  get touchedBytes(): number {
    return this.#touchedBytes;
  }

  touched(bytes: number): void {
    this.#touchedBytes += bytes;
  }

  limitTouched(bytesMax: number): void {
    this.#touchedBytesMax = bytesMax;
  }

  /** Makes the request fail once it meets a large value. */
  keepBrief(): void {
    this.#isBrief = true;
    this.#touchedBytesMax = BRIEF_BYTES_MAX;
  }

  /** Throws `too_large` if the request has read and written too much. */
  checkTouched(): void {
    const bytesMax = this.#touchedBytesMax;
    if (this.#touchedBytes > bytesMax) throw touchesTooMuch(bytesMax, this.#touchedBytes);
  }

  /** Runs a read whose values are not part of the reply. They count toward a separate limit. */
  unheld<Result>(read: () => Result, bytesMax = this.#touchedBytesMax): Result {
    const touchedBytes = this.#touchedBytes;
    const outerMax = this.#touchedBytesMax;
    const { membersHeld } = this;
    this.#touchedBytes = 0;
    this.#touchedBytesMax = bytesMax;
    try {
      return read();
    } finally {
      this.#touchedBytes = touchedBytes;
      this.#touchedBytesMax = outerMax;
      this.membersHeld = membersHeld;
    }
  }

  /**
   * Notes that the current command or script starts with a removal. What it stores from now on may
   * exceed the memory limit, within the overdraft of MemoryGuard.
   */
  startRemoval(): void {
    this.#isRemoving = true;
  }

  endCommand(): void {
    this.#isRemoving = false;
    this.membersHeld = 0;
  }

  stored(): void {
    this.#addsFirst ||= !this.#isRemoving;
  }

  /** Counts a removal that leaves no tombstone among the writes. */
  removedPacked(): void {
    this.#hasRemovedPacked = true;
  }

  get removals() {
    return { addsFirst: this.#addsFirst, hasRemovedPacked: this.#hasRemovedPacked };
  }

  addedDigits(count: number): void {
    this.#digits += count;
    if (this.#digits <= DECIMAL_DIGITS_MAX) return;
    const size = `${this.#digits} digits, and the limit is ${DECIMAL_DIGITS_MAX}`;
    throw refusal("too_large", `These numbers have at least ${size}; add fewer at once.`);
  }

  /** Throws `too_large` unless this many further members may be read and held. */
  expectReads(count: number, as: "reads" | "decodes" = "reads"): void {
    this.#check(as, this.membersRead + count);
    if (count > STEPS) this.checkMemory(count);
  }

  /** Throws `too_large` unless this many further members may be written. */
  expectWrites(count: number): void {
    this.#check("members", this.#membersWritten + count);
    if (count > STEPS) this.checkMemory(0, count);
  }

  /** Counts the keys that a listing of MULTI is about to pass, whether they match or not. */
  willList(count: number): void {
    this.#keysListed += count;
    this.#check("lists", this.#keysListed);
  }

  /** Counts the lookup of a member. `name` is its name or rank, or undefined if it is absent. */
  readMember(id: string, name: string | number | undefined): void {
    this.#check("reads", ++this.membersRead);
    if (this.#step() && name !== undefined) this.#see("members", id, name);
  }

  /**
   * Counts the change of a packed member toward a script's time budget, as the write of a separate
   * member's entry would count.
   */
  changedPacked(id: string, name: string): void {
    if (this.#step()) this.#see("packedChanges", `+${id}`, name);
  }

  /** Counts members that a search has passed over. One that needs a lookup costs LOOKUP_COST. */
  examined(cost: number): void {
    this.membersExamined += cost;
    this.#check("passes", this.membersExamined);
    madeProgress(Math.ceil(cost / 64));
  }

  /**
   * Counts a finished search toward a script's time budget, unless the script has run the same
   * search before. `examinedBefore` is `membersExamined` at the start of the search.
   */
  searched(search: string, examinedBefore: number): void {
    const tally = this.#scripts;
    if (tally === undefined || this.membersExamined <= 8 * STEPS) return;
    this.#seen ??= SeenSet.take();
    if (!this.#seen.add("?", search)) return;
    const examined = this.membersExamined - examinedBefore;
    tally.examined += examined;
    tally.longestSearch = Math.max(tally.longestSearch, examined);
  }

  /**
   * Runs a search. Its lookups are counted as members examined, not as members read. Pass `bytesOf`
   * if the reply includes the results: they then count as read, with the sizes that it returns.
   */
  passing<Found>(args: readonly string[], find: () => Found[], bytesOf?: (one: Found) => number) {
    const { membersRead, membersExamined } = this;
    const found = this.unheld(find);
    const kept = bytesOf === undefined ? 0 : found.length;
    const passed = Math.max(0, this.membersRead - membersRead - kept);
    this.membersRead -= passed;
    this.membersHeld += kept;
    this.examined(LOOKUP_COST * passed);
    this.searched(args.join(" "), membersExamined);
    if (bytesOf !== undefined) for (const one of found) this.touched(bytesOf(one));
    this.checkTouched();
    return found;
  }

  /** Counts bytes of a string that take time to examine, but no memory. */
  scanned(bytes: number): void {
    this.#scannedBytes += bytes;
    this.#check("scans", this.#scannedBytes);
    madeProgress(Math.ceil(bytes / STEP_BYTES));
  }

  /**
   * Counts the memory of a stored value that the request copies, as opposed to a value that the
   * client sent. The first copy is not counted, so even the largest value can get a TTL on a full
   * node.
   */
  copied(bytes: number): void {
    if (this.#isBrief) throw touchesTooMuch(BRIEF_BYTES_MAX, bytes);
    if (this.#hasCopied) {
      this.#copiedBytes += bytes;
      this.checkMemory();
    }
    this.#hasCopied = true;
  }

  foundKey(key: string): void {
    if (this.#step()) this.#see("keys", "", key);
  }

  /** `isNew` is false if the request has written that entry before. */
  wrote(what: "members" | "keys", isNew: boolean, bytes: number): void {
    this.writtenBytes += bytes;
    if (isNew) this.#check(what, what === "keys" ? ++this.#keysWritten : ++this.#membersWritten);
    if (what === "members") this.#membersChanged += 1;
    this.#step();
  }

  /** How many more entries of members may be removed within this share of the limits. */
  removalsLeft(share = 1): number {
    const freeBytes = share * (this.#source.workBytesMax ?? Infinity) - this.#memoryBytes(0);
    const inMemory = freeBytes / (MEMORY.perMember + MEMORY.perWrittenByte * MEMBER_KEY_BYTES);
    return Math.floor(Math.min(share * LIMITS.members.max - this.#membersWritten, inMemory));
  }

  /** Whether this many members may be read and written again, with room to spare. */
  canCopy(count: number, bytes: number): boolean {
    const isReadable = 2 * (this.#touchedBytes + bytes) <= this.#touchedBytesMax;
    const writes = count + (MEMORY.perWrittenByte * bytes) / MEMORY.perMember;
    return isReadable && writes <= this.removalsLeft(1 / 2);
  }

  /** Whether `count` keys, whose names total `bytes`, can be deleted well within the limits. */
  canDelete(count: number, bytes: number): boolean {
    const memoryBytes = MEMORY.perKey * count + MEMORY.perWrittenByte * bytes;
    const freeBytes = (this.#source.workBytesMax ?? Infinity) - this.#memoryBytes(0);
    const frameBytes = this.writtenBytes + bytes + FRAMING_BYTES * count;
    return memoryBytes <= SPARING * freeBytes && frameBytes <= SPARING * WRITTEN_BYTES_MAX;
  }

  #memoryBytes(furtherReads: number): number {
    return (
      MEMORY.perRead * (this.membersHeld + furtherReads) +
      MEMORY.perMember * this.#membersChanged +
      MEMORY.perKey * this.#keysWritten +
      MEMORY.perWrittenByte * this.writtenBytes +
      MEMORY_PER_COPIED_BYTE * this.#copiedBytes
    );
  }

  checkMemory(furtherReads = 0, furtherWrites = 0): void {
    const bytes = this.#memoryBytes(furtherReads) + MEMORY.perMember * furtherWrites;
    const bytesMax = this.#source.workBytesMax ?? Number.POSITIVE_INFINITY;
    if (bytes > bytesMax) {
      throw refusal(
        "too_large",
        `The request needs at least ${bytes} bytes of memory, but only ${roundBytes(bytesMax)} ` +
          `is left for it, so nothing was changed; split it, or ${moreProcessMemory()}.`,
      );
    }
    reportWorkMemory(bytes);
  }

  /** Throws `too_large` unless the request's writes fit in a frame. */
  checkFrame(writes: readonly Write[]): void {
    // Skip the exact count if an upper bound fits: a UTF-16 unit takes at most three bytes, and an
    // entry's overhead is below 3 × FRAMING_BYTES.
    if (3 * (this.writtenBytes + FRAMING_BYTES * writes.length) <= WRITTEN_BYTES_MAX) return;
    let bytes = 0;
    for (const write of writes) {
      bytes += FRAMING_BYTES + utf8Length(write.key) + bodyLength(write);
      madeProgress();
    }
    if (bytes <= WRITTEN_BYTES_MAX) return;
    throw refusal(
      "too_large",
      `The request writes ${bytes} bytes, but the limit is ${roundBytes(WRITTEN_BYTES_MAX)}, so ` +
        "nothing was changed; split it.",
    );
  }

  #check(what: keyof typeof LIMITS, count: number): void {
    if (count > LIMITS[what].max) throw tooMany(what, count);
  }

  /**
   * Counts one step, and checks the memory periodically. Returns whether to count distinct keys and
   * members, which is done only for scripts that have run for long.
   */
  #step(): boolean {
    madeProgress();
    if (++this.#steps % STEPS === 0) this.checkMemory();
    return this.#steps > 8 * STEPS && this.#scripts !== undefined;
  }

  #see(what: "members" | "keys" | "packedChanges", id: string, name: string | number): void {
    this.#seen ??= SeenSet.take();
    if (this.#seen.add(id, name)) this.scriptTally()[what] += 1;
  }
}

export function tooMany(what: keyof typeof LIMITS, count: number): KvError {
  const { max, does, of, advice } = LIMITS[what];
  const [actual, limit] = [count, max].map((it) => it.toLocaleString("en-US"));
  return refusal(
    "too_large",
    `The request ${does} at least ${actual} ${of}, but the limit is ${limit}, so nothing ` +
      `was changed; ${advice}.`,
  );
}
