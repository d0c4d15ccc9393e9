/**
 * HyperLogLogs in Redis's format, which the opening comment of its hyperloglog.c specifies.
 * A header has "HYLL", the encoding, three unused bytes and a cached count. The registers follow:
 *
 * | encoding | registers |
 * |---|---|
 * | 0, dense | six bits each, lowest bit first |
 * | 1, sparse | runs of n + 1: `00nnnnnn` or `01nnnnnn nnnnnnnn` of zeros, `1vvvvvnn` of v + 1 |
 */

import { HASH_SEED as PROCESS_SEED } from "#base/encoding/hash.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { estimateOf, INDEX_BITS, RANK_BITS, REGISTERS } from "#base/numbers/cardinality.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { Work } from "#core/engine/work.ts";
import type { Bytes } from "#core/entries/formats/value.ts";
import { ReplyError } from "../resp/reply.ts";
import { byteAt } from "./bitmap.ts";

const HEADER = { encodingAt: 4, staleAt: 15, bytes: 16 };
/** The highest bit of the cached count, which marks that count as outdated. */
const STALE = 0x80;
const DENSE_BYTES = HEADER.bytes + (6 * REGISTERS) / 8;
/** The limits of the sparse encoding. `bytes` is Redis's default for `hll-sparse-max-bytes`. */
const SPARSE_MAX = { bytes: 3_000, rank: 32 };
const HASH_SEED = 0xadc83b19n;
const CORRUPTED = "INVALIDOBJ Corrupted HLL object detected";

/** An element's register, and the position of the lowest 1 in the rest of its MurmurHash64A. */
export function placeOf(element: string): [index: number, rank: number] {
  madeProgress();
  const hash = Bun.hash.murmur64v2(Buffer.from(element, "latin1"), HASH_SEED);
  let rank = 1;
  let rest = Number(hash >> BigInt(INDEX_BITS));
  for (; rest % 2 === 0 && rank <= RANK_BITS; rest /= 2) rank++;
  return [Number(BigInt.asUintN(INDEX_BITS, hash)), rank];
}

/** Whether the value has the dense encoding. Throws unless it has a HyperLogLog's header. */
export function isDense(bytes: Bytes): boolean {
  const start = bytes.slice(0, HEADER.encodingAt + 1).toString();
  if (start === "HYLL\0" && bytes.length === DENSE_BYTES) return true;
  if (start === "HYLL\x01" && bytes.length >= HEADER.bytes) return false;
  throw new ReplyError("WRONGTYPE Key is not a valid HyperLogLog string value.");
}

export function denseRank(bytes: Bytes, index: number): number {
  const at = HEADER.bytes + ((6 * index) >> 3);
  return ((byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8)) >> ((6 * index) & 7)) & 63;
}

export function setDenseRank(bytes: TextBytes, index: number, rank: number): void {
  const at = HEADER.bytes + ((6 * index) >> 3);
  const flipped = (denseRank(bytes, index) ^ rank) << ((6 * index) & 7);
  bytes[at] = byteAt(bytes, at) ^ flipped;
  if (flipped > 0xff) bytes[at + 1] = byteAt(bytes, at + 1) ^ (flipped >> 8);
  bytes[HEADER.staleAt] = STALE;
}

/**
 * Buffers that all commands share. Commands run one at a time, and allocating the buffers would
 * take longer than most commands.
 */
const RANKS = new Uint8Array(REGISTERS);
const COUNTS = new Int32Array(64);
const ENCODED = Buffer.alloc(DENSE_BYTES) as TextBytes;

/** Decoded registers. All instances share their buffers, so only the latest one may be used. */
export class Registers {
  isChanged = false;
  #isDense = false;
  readonly #ranks = RANKS.fill(0);
  /** How many registers have each rank. */
  readonly #counts = COUNTS.fill(0).fill(REGISTERS, 0, 1);

  raise(index: number, rank: number): void {
    const old = this.#ranks[index] as number;
    if (rank <= old) return;
    (this.#counts[old] as number)--;
    (this.#counts[rank] as number)++;
    this.#ranks[index] = rank;
    this.#isDense ||= rank > SPARSE_MAX.rank;
    this.isChanged = true;
  }

  merge(bytes: Bytes | undefined, work?: Work): void {
    work?.scanned(DENSE_BYTES);
    if (bytes === undefined) return;
    let index = 0;
    if (isDense(bytes)) {
      this.#isDense = true;
      this.#mergeDense(asBuffer(bytes));
      return;
    }
    let at = HEADER.bytes;
    while (at < bytes.length && index < REGISTERS) {
      const code = byteAt(bytes, at++);
      if (code < 0x40) index += code + 1;
      else if (code < 0x80) index += ((code & 63) << 8) + byteAt(bytes, at++) + 1;
      else for (let left = code & 3; left >= 0; left--) this.raise(index++, ((code >> 2) & 31) + 1);
    }
    if (at !== bytes.length || index !== REGISTERS) throw new ReplyError(CORRUPTED);
  }

  /** Three bytes hold four registers. */
  #mergeDense(bytes: Buffer): void {
    for (let at = HEADER.bytes, index = 0; index < REGISTERS; at += 3) {
      let bits = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
      bits |= (bytes[at + 2] as number) << 16;
      for (let left = 4; left > 0; left--, bits >>= 6) this.raise(index++, bits & 63);
    }
  }

  /** Returns a byte string without a cached count. */
  encode(): string {
    const ranks = this.#ranks;
    ENCODED.write("HYLL\x01");
    ENCODED[HEADER.staleAt] = STALE;
    let at = HEADER.bytes;
    for (let index = 0; index < REGISTERS && !this.#isDense;) {
      const start = index++;
      const rank = ranks[start] as number;
      const end = rank === 0 ? REGISTERS : Math.min(REGISTERS, start + 4);
      while (index < end && ranks[index] === rank) index++;
      const repeats = index - start - 1;
      if (repeats >= 64) ENCODED[at++] = 0x40 | (repeats >> 8);
      ENCODED[at++] = rank === 0 ? repeats : 0x80 | ((rank - 1) << 2) | repeats;
      this.#isDense = at > SPARSE_MAX.bytes;
    }
    if (!this.#isDense) return ENCODED.toString("latin1", 0, at);
    ENCODED[HEADER.encodingAt] = 0;
    for (let index = 0; index < REGISTERS; index++)
      setDenseRank(ENCODED, index, ranks[index] as number);
    return ENCODED.toString("latin1");
  }

  estimate(): bigint {
    const count = estimateOf(this.#counts);
    if (count >= 2 ** 63) throw new ReplyError(CORRUPTED);
    return BigInt(Math.round(count));
  }
}

/** A cache of recent estimates, indexed by the low bits of the hash of the HyperLogLogs. */
const ESTIMATES: { readonly hash: bigint; readonly count: bigint }[] = [];
const CELL_BITS = 12;

/**
 * Estimates the cardinality of the union of the values. Results are cached by a hash of the values,
 * because hashing is much faster than decoding.
 */
export function countOf(values: Iterable<Bytes | undefined>, work: Work): bigint {
  const present: Bytes[] = [];
  let hash = BigInt(PROCESS_SEED >>> 0);
  for (const bytes of values) {
    work.scanned(DENSE_BYTES);
    if (bytes === undefined) continue;
    isDense(bytes);
    hash = Bun.hash.wyhash(asBuffer(bytes), hash);
    present.push(bytes);
  }
  const cell = Number(BigInt.asUintN(CELL_BITS, hash));
  const known = ESTIMATES[cell];
  if (known?.hash === hash) return known.count;
  const registers = new Registers();
  for (const bytes of present) registers.merge(bytes);
  ESTIMATES[cell] = { hash, count: registers.estimate() };
  return ESTIMATES[cell].count;
}

function asBuffer(bytes: Bytes): Buffer {
  return bytes instanceof Uint8Array ? bytes : Buffer.from(bytes.slice(0, bytes.length), "latin1");
}
