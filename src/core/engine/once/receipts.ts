/**
 * Drops (*releases*) the reply from a retry record once the forwarding node has confirmed
 * that it received the reply. The record keeps its serial number, so that a delayed attempt has no
 * effect.
 *
 * A busy node overwrites a retry record within moments, so a release waits, and is usually
 * never written. The remaining releases share one batch, for which no client waits.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { RetryIdUse } from "../../contracts/requests/retry-id.ts";
import type { Write } from "../../entries/formats/entry.ts";
import type { StoredClock } from "../stored-clock.ts";
import { encodeRetryRecord, retryKeyOf, storedSerial } from "./retry-record.ts";

/**
 * How long to wait before dropping a confirmed reply, unless memory is tight. If the retry ID is
 * reused in that time, its new record replaces the reply anyway.
 */
const DELAY_MS = 1_000;
/**
 * While memory is tight, replies are dropped as soon as they add up to this size. Until then, they
 * count as free memory.
 */
const TIGHT_BYTES_MAX = 256 * 1024;

export class Receipts {
  readonly #leader: Proposer;
  readonly #clock: StoredClock;
  /** The pending writes that drop a reply, by the record's key, oldest first. */
  readonly #due = new Map<string, { write: Write; bytes: number; atMs: number }>();
  #bytes = 0;

  constructor(leader: Proposer, clock: StoredClock) {
    this.#leader = leader;
    this.#clock = clock;
  }

  /** The memory of the replies that are about to be dropped. Writes may treat it as free. */
  get creditBytes(): number {
    return Math.min(this.#bytes, TIGHT_BYTES_MAX);
  }

  /** Schedules dropping the confirmed reply. Must not be called while a batch is open. */
  add(receipt: RetryIdUse): void {
    const { replica, memory } = this.#leader;
    const key = retryKeyOf(receipt);
    const serial = storedSerial(replica, key);
    if (serial === undefined) return;
    if (serial !== receipt.serial && INJECTED_BUG !== "receipt-outdated") return;
    const { expiresAtMs, valueBytes = 0 } = replica.header(key) ?? {};
    const value = encodeRetryRecord({ serial, reply: "" });
    const bytes = valueBytes - value.length;
    if (bytes === 0 || this.#due.has(key)) return;
    const kept = INJECTED_BUG === "release-deletes" ? undefined : value;
    const write = { key, value: kept, type: "bytes", expiresAtMs } as const;
    this.#due.set(key, { write, bytes, atMs: this.#leader.monotonicMs() });
    this.#bytes += bytes;
    if (memory.tight && this.#bytes > TIGHT_BYTES_MAX) this.tick();
  }

  /**
   * Cancels the scheduled dropping of a reply if one of these writes replaces its record. Must be
   * called with every write that may replace a record.
   */
  written(writes: readonly Write[]): void {
    if (this.#due.size === 0 || INJECTED_BUG === "release-overwrites") return;
    for (const { key } of writes) {
      this.#bytes -= this.#due.get(key)?.bytes ?? 0;
      this.#due.delete(key);
    }
  }

  /** Drops the confirmed replies, if the oldest has waited long enough. */
  tick(): void {
    const leader = this.#leader;
    const [oldest] = this.#due.values();
    if (oldest === undefined || leader.refusal !== undefined) return;
    if (!leader.memory.tight && leader.monotonicMs() - oldest.atMs < DELAY_MS) return;
    const writes = Array.from(this.#due.values(), ({ write }) => write);
    this.#due.clear();
    this.#bytes = 0;
    // The records keep their TTLs, and any write with a TTL needs a recently stored group clock.
    if (!this.#clock.isCommitted(leader.clockMs())) writes.push(this.#clock.store());
    leader.propose(writes, undefined);
  }
}
