/**
 * Deletes keys and fields that have expired by the group clock, and replicates that clock while any
 * has a TTL. Only the leader does this, using ordinary writes. A key whose newest value is
 * uncommitted is skipped, because its deletion must not depend on a write that may be lost.
 */

import type { Cancel } from "#base/clock.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import { idOfMember, isMemberKey } from "../entries/collections/member-entry.ts";
import type { Write } from "../entries/formats/entry.ts";
import { Quota, STEP_ENTRIES } from "../entries/quota.ts";
import type { BatchParts } from "./batch.ts";
import { RecordExpiry } from "./once/record-expiry.ts";
import type { Request } from "./request.ts";
import { Hash } from "./types/hashes.ts";

/** How many keys one sweep deletes unless clients write more, which takes about 20 ms. */
const REMOVED_AT_ONCE = 2_000;
/** A hash takes longer, so to gain on the clients, such sweeps get more frequent and not larger. */
const HASHES_AT_ONCE = 660;
/** Delay before the next sweep if more keys have expired. */
const NEXT_AFTER_MS = 20;

export class Expiry {
  readonly #parts: BatchParts;
  readonly #records: RecordExpiry;
  readonly #submit: (request: Request) => void;
  /** The hashes whose removal of fields has not run yet. */
  readonly #waiting = new Set<string>();
  readonly #quota = new Quota();
  #cancelNext: Cancel | undefined;

  constructor(parts: BatchParts, submit: (request: Request) => void) {
    this.#parts = parts;
    this.#records = new RecordExpiry(parts);
    this.#submit = submit;
  }

  /** Called periodically. */
  sweep(): void {
    const { leader, clock } = this.#parts;
    const { replica } = leader;
    if (!replica.hasExpiringKeys || leader.refusal !== undefined) {
      return;
    }
    const clockMs = leader.clockMs();
    const limit = Math.max(REMOVED_AT_ONCE, this.#quota.take(replica));
    // Records share a batch. Each takes a request, and far fewer than this run between two sweeps.
    const records = this.#tombstonesFor(this.#records.due(Math.min(limit, STEP_ENTRIES)));
    const keys = this.#tombstonesFor(replica.expiredKeys(clockMs, limit));
    // An old clock only makes records live longer, so they let an idle group stay idle.
    const hasTtls = replica.expiringKeys > 0 || replica.hasExpiringFields;
    if (records.length > 0) this.#records.delete(records);
    else if (hasTtls && clock.isDue(clockMs)) leader.propose([clock.store()], undefined);
    for (const tombstone of keys) {
      leader.propose([tombstone], undefined);
    }
    leader.memory.expired(keys.length);
    this.#parts.events.removed("x expired", keys);
    this.#parts.waiters.written(keys);
    const fields = replica.expiredFields(clockMs, limit);
    // The fields of a deleted hash have no owner, and are left to the cleanup.
    const hashOf = (key: string) =>
      isMemberKey(key) ? replica.collections.ownerOf(idOfMember(key)) : key;
    const hashes = [...Map.groupBy(fields, hashOf)];
    for (const [key, entries] of hashes.slice(0, HASHES_AT_ONCE)) {
      if (key !== undefined && !this.#waiting.has(key)) this.#removeFields(key, entries);
    }
    const isCut = hashes.length > HASHES_AT_ONCE;
    if (isCut || records.length + keys.length + fields.length >= REMOVED_AT_ONCE) {
      this.#quota.carryOver();
      const mustHurry = isCut && limit > REMOVED_AT_ONCE;
      this.#cancelNext ??= leader.after(mustHurry ? 1 : NEXT_AFTER_MS, () => {
        this.#cancelNext = undefined;
        this.sweep();
      });
    }
  }

  stop(): void {
    this.#cancelNext?.();
  }

  /** It waits for the key. If it skipped a busy hash, that could grow without end. */
  #removeFields(key: string, entries: readonly string[]): void {
    this.#waiting.add(key);
    this.#submit({
      timing: undefined,
      mayJoin: true,
      versioned: false,
      keys: () => [key],
      readsOnly: (test) => INJECTED_BUG === "fields-removed-early" || test.passes(key),
      isPlain: () => false,
      evaluate: (view) => {
        this.#waiting.delete(key);
        view.checked.reset(key);
        if (view.live(view.outline(key))?.type !== "hash") return;
        view.work.unheld(() => new Hash(view, key).deleteExpired(entries), Infinity);
        if (!view.has(key)) view.events?.add("g del", key);
      },
      resolve() {},
      // The next sweep finds the fields again.
      reject: () => void this.#waiting.delete(key),
    });
  }

  #tombstonesFor(keys: readonly string[]): Write[] {
    const { leader, queues } = this.#parts;
    return keys
      .filter((key) => leader.isCommitted(leader.replica.sequenceOf(key)) && !queues.has(key))
      .map((key) => ({ key, value: undefined }));
  }
}
