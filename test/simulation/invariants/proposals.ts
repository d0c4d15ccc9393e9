/**
 * Checks every batch that an engine proposes. Breaking one of these rules does harm only if an
 * election loses one particular write, which random faults rarely achieve.
 */

import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { isRecordKey } from "#core/engine/once/request-record.ts";
import { recordedMs } from "#core/engine/once/retention.ts";
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import type { Entry, Write } from "#core/entries/formats/entry.ts";
import { formatVersion, type Version } from "#core/entries/formats/version.ts";
import { METADATA_KEY, metadataOf } from "#core/entries/group/group-metadata.ts";
import { databaseOf } from "#core/entries/keys/databases.ts";
import { isInternal } from "#core/entries/keys/internal-keys.ts";
import type { MemorySettings } from "#core/replication/resources/memory.ts";
import type { Rule } from "./violation.ts";

/** The maximum age of the clock that a TTL rests on: a second, and rounding. */
const CLOCK_AGE_MS_MAX = 1_001;

interface StoredTime {
  readonly sequence: number;
  readonly clockMs: number;
}

export class Proposals {
  readonly #memory: Partial<MemorySettings>;
  readonly #broken: (rule: Rule, message: string, key?: string) => void;
  /** By key and version, what was written. */
  readonly #writes = new Map<string, Write[]>();
  readonly #epochs = new Set<number>();

  /** All nodes have the policy and the EVICTION_DATABASES of `memory`. */
  constructor(
    memory: Partial<MemorySettings>,
    broken: (rule: Rule, message: string, key?: string) => void,
  ) {
    this.#memory = memory;
    this.#broken = broken;
  }

  /** Intercepts the proposals of a new leader. */
  observe(leader: Proposer): void {
    // Only a founder's epoch is whole, and it may recur if the founder loses its data.
    if (this.#epochs.has(leader.epoch) && !Number.isInteger(leader.epoch)) {
      this.#broken("leaders", `two leaders were elected in epoch ${leader.epoch}`);
    }
    this.#epochs.add(leader.epoch);
    // The election may have given entries new versions.
    for (const entry of leader.replica.above(0, leader.sequence, Number.POSITIVE_INFINITY)) {
      if (entry.epoch === leader.epoch) this.#record(entry, entry);
    }
    const propose = leader.propose.bind(leader);
    const times: StoredTime[] = [];
    leader.propose = (writes, waiter) => {
      const stored = writes.find(({ key }) => key === METADATA_KEY);
      const { clockMs, forgottenMs } = metadataOf(stored as Entry | undefined);
      this.#checkCutoff(leader, writes, forgottenMs);
      if (waiter === undefined) this.#checkRemovals(leader, writes);
      const sequence = propose(writes, waiter);
      if (stored === undefined) this.#checkClock(leader, writes, times);
      else times.push({ sequence, clockMs });
      for (const write of writes) this.#record(write, { epoch: leader.epoch, sequence });
      return sequence;
    };
    // A single node's evictions may bypass `propose`.
    const proposeEviction = leader.proposeEviction.bind(leader);
    leader.proposeEviction = (victims) => {
      if (leader.isSingle) this.#checkRemovals(leader, victims.tombstones);
      proposeEviction(victims);
    };
  }

  /**
   * What was written to the key under this version. Rival leaders may use the same one, because
   * clients see only the integer part of an epoch.
   */
  writesOf(key: string, version: string): readonly Write[] {
    return this.#writes.get(`${key} ${version}`) ?? [];
  }

  #record(write: Write, version: Version): void {
    const [{ key }, text] = [write, formatVersion(version)];
    this.#writes.set(`${key} ${text}`, [...this.writesOf(key, text), write]);
  }

  /** For a batch that does not carry the clock. */
  #checkClock(leader: Proposer, writes: readonly Write[], times: readonly StoredTime[]): void {
    const key = writes.find(({ expiresAtMs }) => expiresAtMs !== undefined)?.key;
    if (key === undefined) return;
    const committed = times.findLast(({ sequence }) => leader.isCommitted(sequence));
    const ageMs = leader.clockMs() - (committed?.clockMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs > CLOCK_AGE_MS_MAX) {
      const what = committed === undefined ? "none" : `one that is ${Math.round(ageMs)} ms old`;
      const message = `${key} got a TTL without the clock, and its leader has committed ${what}`;
      this.#broken("clock", message, key);
    }
  }

  /** For a batch that no client has requested. */
  #checkRemovals(leader: Proposer, writes: readonly Write[]): void {
    for (const { key } of writes.filter(({ key }) => !isInternal(key))) {
      const why = this.#whyKept(leader, leader.replica.getStored(key));
      if (why !== undefined) this.#broken("evicted", `${key} is removed although ${why}`, key);
    }
  }

  /** Why a leader may not remove this entry by itself, if it may not. */
  #whyKept(leader: Proposer, entry: Entry | undefined): string | undefined {
    const { replica } = leader;
    const isFlushed = replica.flushes?.hides(entry);
    if (isFlushed && leader.isCommitted(replica.sequenceOf(FLUSH_KEY))) return undefined;
    if (entry === undefined || !leader.isCommitted(entry.sequence)) return "it is not committed";
    const { key, expiresAtMs } = entry;
    if (expiresAtMs !== undefined && expiresAtMs <= leader.clockMs()) return undefined;
    const { eviction = "none", evictionDatabases } = this.#memory;
    if (eviction === "none") return "it has not expired, and EVICTION is none";
    if (evictionDatabases?.includes(databaseOf(key)) === false) {
      return "it has not expired, and is outside EVICTION_DATABASES";
    }
    const needsTtl = eviction !== "lru" && expiresAtMs === undefined;
    return needsTtl ? `it has no TTL, and EVICTION is ${eviction}` : undefined;
  }

  #checkCutoff({ replica }: Proposer, writes: readonly Write[], forgottenMs: number): void {
    for (const { key, value } of writes) {
      const record = value === undefined && isRecordKey(key) ? replica.get(key) : undefined;
      if (record !== undefined && recordedMs(record) > forgottenMs) {
        this.#broken("once", `${JSON.stringify(key)} is deleted in a batch without its cutoff`);
      }
    }
  }
}
