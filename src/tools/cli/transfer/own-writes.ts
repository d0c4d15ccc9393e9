/**
 * Remembers the version that a command's last write gave each key, so that the command can tell its
 * own writes from those of other clients. The versions of a key only increase, and each write is
 * conditional on the previous one. So a version is another client's if it is above the remembered.
 *
 * The keys are kept as 64-bit hashes in a temporary database.
 */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { readMs } from "#base/text/duration.ts";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { explainTemporary, reserveRoom, temporaryDatabase } from "../io/temporary-files.ts";

/** The clock of a leader may be this far ahead of that of the node that the command has asked. */
export const DRIFT_MS = 5_000;

const SCHEMA =
  "CREATE TEMP TABLE keys (id INTEGER PRIMARY KEY, version, isPresent, expiresAtMs, fieldExpiryMs)";
/** The most room that a key takes in that table. */
const KEY_BYTES_MAX = 64;

/** What an operation does to its key. */
export interface KeyChange {
  readonly key: string;
  /** Unset if the operation replaces the key. */
  readonly effect?: "deletes" | "extends" | undefined;
  /** The Unix times at which the key, and the first of the written fields, expire. */
  readonly expiresAtMs?: number | undefined;
  readonly fieldExpiryMs?: number | undefined;
}

/** A key as the target has shown it, at some time between `fromMs` and `toMs` on its clock. */
export interface Sighting {
  readonly version: string;
  readonly ttl?: string | undefined;
  readonly fromMs: number;
  readonly toMs: number;
}

/** A key as the command has left it. */
interface Written {
  readonly version: string;
  readonly isPresent: 0 | 1;
  /** The Unix times at which the key and the first of its fields expire. A delete keeps them. */
  readonly expiresAtMs: number | null;
  readonly fieldExpiryMs: number | null;
}

export class OwnWrites implements Disposable {
  readonly #db = temporaryDatabase(SCHEMA, { cacheMiB: 32 });
  readonly #select;
  readonly #replace;
  /** The last lookup, because callers ask several questions about each key. */
  #last: { db: number; key: string; written: Written | undefined } | undefined;
  /** The Unix time by the target's clock. */
  readonly nowMs: () => number;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
    const columns = "version, isPresent, expiresAtMs, fieldExpiryMs";
    this.#select = this.#db.query<Written, [bigint]>(`SELECT ${columns} FROM keys WHERE id = ?`);
    this.#replace = this.#db.query("REPLACE INTO keys VALUES (?, ?, ?, ?, ?)");
  }

  /** Fails now, and not after some writes, if there is no room to remember this many keys. */
  reserve(keys: number): void {
    reserveRoom(this.#db, keys * KEY_BYTES_MAX);
  }

  get(db: number, key: string): Written | undefined {
    if (this.#last?.key !== key || this.#last.db !== db) {
      this.#last = { db, key, written: this.#select.get(idOf(db, key)) ?? undefined };
    }
    return this.#last.written;
  }

  /**
   * The version that the key should have now, or null if it should be absent. Undefined for a hash
   * that may have lost a field to expiry, which changes its version.
   */
  expected(db: number, key: string): string | null | undefined {
    const written = this.get(db, key);
    if (!written?.isPresent) return null;
    if (this.#isDue(written.fieldExpiryMs)) return undefined;
    return (written.expiresAtMs ?? Infinity) > this.nowMs() ? written.version : null;
  }

  /** Whether only another client can have given the key this version. */
  isForeign(db: number, key: string, version: string): boolean {
    const written = this.get(db, key);
    if (written === undefined) return true;
    if (sequenceOf(version) <= sequenceOf(written.version)) return false;
    return !(written.isPresent && this.#isDue(written.fieldExpiryMs));
  }

  /** Whether another client has set or removed the key's TTL, which keeps its version. */
  hasOtherTtl(db: number, key: string, { version, ttl, fromMs, toMs }: Sighting): boolean {
    const written = this.get(db, key);
    if (!written?.isPresent || version !== written.version) return false;
    const { expiresAtMs } = written;
    const ttlMs = readMs(ttl);
    if (ttlMs === undefined || expiresAtMs === null) {
      return (ttlMs === undefined) !== (expiresAtMs === null);
    }
    // A node has shortened such a TTL to its limit.
    if (Math.min(ttlMs, expiresAtMs - toMs) > TTL_MS_MAX / 2) return false;
    return expiresAtMs < fromMs + ttlMs - DRIFT_MS || expiresAtMs > toMs + ttlMs + DRIFT_MS;
  }

  /** Whether the key's absence can be due to its expiry, or to that of its fields. */
  mayHaveExpired(db: number, key: string): boolean {
    const written = this.get(db, key);
    if (written === undefined) return false;
    return this.#isDue(written.expiresAtMs) || this.#isDue(written.fieldExpiryMs);
  }

  /** Whether the command has written the key, and only another client can have removed it since. */
  isLasting(db: number, key: string): boolean {
    return this.get(db, key)?.isPresent === 1 && !this.mayHaveExpired(db, key);
  }

  /** How many keys `isLasting` holds for. */
  countLasting(): number {
    const sql = `
      SELECT count(*) FROM keys WHERE isPresent
      AND coalesce(expiresAtMs > ?1, true) AND coalesce(fieldExpiryMs > ?1, true)`;
    return Number(this.#db.query(sql).values(this.nowMs() + DRIFT_MS)[0]?.[0]);
  }

  /** Records a confirmed operation. `version` is that of its batch, or null if it wrote nothing. */
  record(db: number, operation: KeyChange, version: string | null): void {
    const { key, effect, expiresAtMs = null, fieldExpiryMs = null } = operation;
    const before = effect === undefined && version !== null ? undefined : this.get(db, key);
    if (effect === "deletes") {
      if (before === undefined) return;
      this.#store(db, key, { ...before, version: version ?? before.version, isPresent: 0 });
    } else if (version !== null) {
      const earliestMs = Math.min(fieldExpiryMs ?? Infinity, before?.fieldExpiryMs ?? Infinity);
      const fields = { fieldExpiryMs: earliestMs === Infinity ? null : earliestMs };
      this.#store(db, key, { version, isPresent: 1, expiresAtMs, ...fields });
    }
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  #isDue(unixMs: number | null): boolean {
    return unixMs !== null && unixMs <= this.nowMs() + DRIFT_MS;
  }

  #store(db: number, key: string, { version, isPresent, expiresAtMs, fieldExpiryMs }: Written) {
    this.#last = undefined;
    try {
      this.#replace.run(idOf(db, key), version, isPresent, expiresAtMs, fieldExpiryMs);
    } catch (error) {
      throw explainTemporary(error);
    }
  }
}

function idOf(db: number, key: string): bigint {
  return BigInt.asIntN(64, Bun.hash.wyhash(bytesOfKey(key), BigInt(db)));
}

/** Sequence numbers continue across epochs. */
export function sequenceOf(version: string): number {
  return Number(version.slice(version.indexOf(".") + 1));
}
