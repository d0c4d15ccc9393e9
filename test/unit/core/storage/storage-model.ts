/**
 * A simple reference model of a storage, and random changes to run against it and the real ones.
 */
import * as fc from "fast-check";
import {
  type GroupChange,
  levelChange,
  type StoredGroup,
} from "#core/contracts/interfaces/storage.ts";
import { emptyRecord, type GroupRecord } from "#core/contracts/protocol/group-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { DiskModel } from "../replication/disk-model.ts";

/** A storage's contents in comparable form: entries sorted by key, and groups by number. */
export type Kept = readonly {
  readonly group: number;
  readonly record: GroupRecord;
  readonly entries: readonly Entry[];
}[];

export function keptBy(groups: Iterable<StoredGroup>): Kept {
  return [...groups]
    .map(({ group, record, entries }) => ({ group, record, entries: [...entries].sort(byKey) }))
    .sort((a, b) => a.group - b.group);
}

function byKey(a: Entry, b: Entry): number {
  return a.key < b.key ? -1 : 1;
}

export class StorageModel {
  readonly #groups = new Map<number, DiskModel>();

  commit(changes: readonly GroupChange[]): void {
    for (const change of changes) {
      this.#groups.getOrInsert(change.group, new DiskModel()).commit([change]);
    }
  }

  /** Simulates closing and opening the storage. */
  reopen(): void {
    for (const group of this.#groups.values()) group.reopen();
  }

  kept(): Kept {
    const groups: StoredGroup[] = [];
    for (const [group, { record, current }] of this.#groups) {
      if (record !== undefined) groups.push({ group, record, entries: current.values() });
    }
    return keptBy(groups);
  }
}

const SEQUENCE_MAX = 2 ** 53 - 1;

/** There are few keys, so that they repeat. "" is the key of the quorum entry. */
const arbitraryKey = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.constantFrom("", "a", "b", "A", "\u0000", "a\u0000", "ä", "€", "𝄞", "ﬀ"),
  },
  { weight: 1, arbitrary: fc.string({ unit: "binary", maxLength: 20 }) },
);

const arbitraryEpoch = fc.oneof(
  fc.nat(5),
  fc.integer({ min: 1, max: SEQUENCE_MAX }).map((steps) => steps / 2 ** 24),
);

const arbitrarySequence = fc.oneof(fc.integer({ min: 1, max: 9 }), fc.nat(SEQUENCE_MAX));

const arbitraryPlainEntry: fc.Arbitrary<Entry> = fc.record({
  key: arbitraryKey,
  value: fc.oneof(
    { weight: 1, arbitrary: fc.constant(undefined) },
    { weight: 4, arbitrary: fc.json({ maxDepth: 2 }) },
    { weight: 1, arbitrary: fc.nat(9_000).map((length) => JSON.stringify("é".repeat(length))) },
  ),
  epoch: arbitraryEpoch,
  sequence: arbitrarySequence,
});

const arbitraryTypedEntry: fc.Arbitrary<Entry> = fc.record({
  key: arbitraryKey,
  value: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString("latin1")),
  type: fc.constant("bytes"),
  expiresAtMs: fc.option(fc.nat(), { nil: undefined }),
  clientVersion: fc.option(fc.record({ epoch: arbitraryEpoch, sequence: arbitrarySequence }), {
    nil: undefined,
  }),
  epoch: arbitraryEpoch,
  sequence: arbitrarySequence,
});

const arbitraryEntry = fc.oneof(
  { weight: 4, arbitrary: arbitraryPlainEntry },
  { weight: 1, arbitrary: arbitraryTypedEntry },
);

const arbitraryEntries = fc.array(arbitraryEntry, { maxLength: 12 });

export const arbitraryRecord: fc.Arbitrary<GroupRecord> = fc.record({
  identity: fc.option(
    fc.record({
      groupId: fc.string(),
      members: fc.array(fc.webUrl(), { maxLength: 3 }),
      firstQuorum: fc.nat(5),
    }),
    { nil: undefined },
  ),
  slot: fc.integer({ min: -1, max: 6 }),
  incarnation: fc.string(),
  copy: fc.nat(),
  promised: arbitraryEpoch,
  before: arbitraryEpoch,
  forcedEpoch: arbitraryEpoch,
  led: arbitraryEpoch,
  syncedEpoch: arbitraryEpoch,
  watermark: arbitrarySequence,
  commitWatermark: arbitrarySequence,
  incarnationRecords: fc.array(
    fc.record({
      slot: fc.nat(6),
      incarnation: fc.string(),
      epoch: arbitraryEpoch,
      sequence: arbitrarySequence,
    }),
    { maxLength: 3 },
  ),
});

const arbitraryChange: fc.Arbitrary<GroupChange> = fc
  .record(
    {
      group: fc.nat(2),
      clearIncoming: fc.boolean(),
      incoming: arbitraryEntries,
      adopt: fc.boolean(),
      forgotten: fc.array(arbitraryKey, { maxLength: 3 }),
      entries: arbitraryEntries,
      record: arbitraryRecord,
    },
    { requiredKeys: ["group"] },
  )
  .map((change) => change as GroupChange);

/** The changes of one turn. Some raise the feature level, so a run covers both file formats. */
export const arbitraryChanges = fc.array(
  fc.oneof(
    { weight: 9, arbitrary: arbitraryChange },
    { weight: 1, arbitrary: fc.constant<GroupChange>(levelChange(4)) },
  ),
  { minLength: 1, maxLength: 3 },
);

/** A change that stores a group's record and these entries. */
export function changeOf(entries: readonly Entry[], watermark = 0): GroupChange {
  return { group: 0, entries, record: { ...emptyRecord("memory"), watermark } };
}

/** `count` entries with keys `prefix0`, `prefix1` … in one epoch. */
export function entriesOf(prefix: string, count: number, epoch = 1): Entry[] {
  return Array.from({ length: count }, (_, index) => ({
    key: `${prefix}${index}`,
    value: JSON.stringify(`value ${index} `.repeat(8)),
    epoch,
    sequence: index + 1,
  }));
}
