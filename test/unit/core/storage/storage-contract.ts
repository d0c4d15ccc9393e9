/**
 * The contract in src/core/contracts/interfaces/storage.ts, as a test suite that runs against every
 * implementation. A non-durable storage follows the same contract, but is empty when reopened.
 */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { GroupChange, Storage } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import { byTier } from "../../../support/runner/tier.ts";
import {
  arbitraryChanges,
  changeOf,
  entriesOf,
  type Kept,
  keptBy,
  StorageModel,
} from "./storage-model.ts";

/** A location where a storage can be reopened with the data that the previous one left. */
export interface StoragePlace {
  open(): Storage;
}

export interface ContractOptions {
  readonly durable: boolean;
  newPlace(): StoragePlace;
}

/** Each case has a sequence of commits and the expected state afterwards. */
const CASES: readonly (readonly [string, readonly (readonly GroupChange[])[]])[] = [
  ["nothing if nothing was committed", []],
  [
    "the record of a group without entries",
    [[{ group: 4, record: { ...emptyRecord("memory"), promised: 3.25 } }]],
  ],
  ["entries and the record", [[changeOf(entriesOf("key", 3), 3)]]],
  ["the entry with the empty key", [[changeOf(entriesOf("", 1)), changeOf([quorumEntry()])]]],
  ["a tombstone as a tombstone", [[changeOf([{ ...quorumEntry(), key: "k", value: undefined }])]]],
  [
    "the later of two entries with the same key",
    [[changeOf(entriesOf("k", 1, 2))], [changeOf(entriesOf("k", 1, 1))]],
  ],
  ["a manually inserted entry with epoch 0", [[changeOf(entriesOf("hand", 2, 0))]]],
  ["an epoch with a fraction", [[changeOf(entriesOf("k", 2, 7 + 1 / 2 ** 24))]]],
  [
    "the largest sequence number",
    [[changeOf([{ ...quorumEntry(), sequence: 2 ** 53 - 1 }], 2 ** 53 - 1)]],
  ],
  ["no purged key", [[changeOf(entriesOf("k", 3))], [{ group: 0, forgotten: ["k1"] }]]],
  [
    "an entry written in the same change that purges its key",
    [
      [changeOf(entriesOf("k", 3))],
      [{ group: 0, forgotten: ["k1"], entries: entriesOf("k", 2, 5) }],
    ],
  ],
  [
    "no staging snapshot",
    [[changeOf(entriesOf("k", 3))], [{ group: 0, incoming: entriesOf("i", 3) }]],
  ],
  [
    "only the adopted snapshot",
    [
      [changeOf(entriesOf("old", 3))],
      [{ group: 0, incoming: entriesOf("new", 2) }],
      [{ group: 0, incoming: entriesOf("more", 2), adopt: true }],
    ],
  ],
  [
    "the newer entry in a staging snapshot, not the later one",
    [
      [
        {
          ...changeOf([]),
          incoming: [...entriesOf("k", 3, 4), ...entriesOf("k", 2, 3)],
          adopt: true,
        },
      ],
    ],
  ],
  ["an adopted empty snapshot", [[changeOf(entriesOf("old", 3))], [{ group: 0, adopt: true }]]],
  [
    "what was staged after the staging snapshot was cleared",
    [
      [{ ...changeOf([]), incoming: entriesOf("wrong", 3) }],
      [{ group: 0, clearIncoming: true, incoming: entriesOf("right", 2), adopt: true }],
    ],
  ],
  [
    "groups separate",
    [
      [changeOf(entriesOf("k", 2)), { ...changeOf(entriesOf("k", 3)), group: 7 }],
      [
        { group: 7, forgotten: ["k0"] },
        { group: 0, adopt: true },
      ],
    ],
  ],
  [
    "all of a large transaction",
    [
      [changeOf(entriesOf("k", 5_000))],
      [{ group: 0, forgotten: entriesOf("k", 4_000).map((e) => e.key) }],
    ],
  ],
];

function quorumEntry() {
  return { key: "", value: '{"writes":1}', epoch: 1, sequence: 1 };
}

export function describeStorage(name: string, { durable, newPlace }: ContractOptions): void {
  const afterwards = (kept: Kept): Kept => (durable ? kept : []);

  describe(name, () => {
    test("reports whether it is durable", () => {
      const storage = newPlace().open();
      expect(storage.durable).toBe(durable);
      storage.close();
    });

    for (const [what, commits] of CASES) {
      test(durable ? `keeps ${what}` : `is empty again after the case: ${what}`, () => {
        const place = newPlace();
        const model = new StorageModel();
        const storage = place.open();
        expect(keptBy(storage.load())).toEqual([]);
        for (const changes of commits) {
          storage.commit(changes);
          model.commit(changes);
        }
        storage.close();
        const again = place.open();
        expect(keptBy(again.load())).toEqual(afterwards(model.kept()));
        again.close();
      });
    }

    test("can be closed twice", () => {
      const storage = newPlace().open();
      storage.close();
      expect(() => storage.close()).not.toThrow();
    });

    test("matches a reference model when reopened at any moment", async () => {
      const step = fc.oneof(
        { weight: 4, arbitrary: arbitraryChanges },
        { weight: 1, arbitrary: fc.constant("reopen" as const) },
      );
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
          const place = newPlace();
          const model = new StorageModel();
          let storage = place.open();
          for (const changes of [...steps, "reopen" as const]) {
            if (changes === "reopen") {
              storage.close();
              storage = place.open();
              model.reopen();
              expect(keptBy(storage.load())).toEqual(afterwards(model.kept()));
            } else {
              storage.commit(changes);
              model.commit(changes);
            }
          }
          storage.close();
        }),
        { numRuns: durable ? byTier({ quick: 20, all: 100 }) : 20 },
      );
    });
  });
}
