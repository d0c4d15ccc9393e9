/** The tests that every store of a controller's records must pass. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import type { RecordChange, StoredRecord } from "#core/contracts/interfaces/controller-store.ts";

export interface TestedStore {
  commit(changes: readonly RecordChange[]): void | Promise<void>;
  /** Closes the store, and loads it as the next process would. */
  reload(): Iterable<StoredRecord> | Promise<Iterable<StoredRecord>>;
}

/** The records by kind and ID. */
export function byName(records: Iterable<StoredRecord>): Record<string, unknown> {
  return Object.fromEntries([...records].map(({ kind, id, value }) => [`${kind} ${id}`, value]));
}

const arbitraryChange: fc.Arbitrary<RecordChange> = fc.record({
  kind: fc.constantFrom("cluster", "worker", "partition", "event"),
  id: fc.constantFrom("1", "2", "3", "ü x"),
  // JSON has no -0: it comes back as 0.
  value: fc.option(
    fc.jsonValue().map((value) => JSON.parse(JSON.stringify(value))),
    { nil: undefined, freq: 3 },
  ),
});

/** `create` returns a new, empty store. */
export function testControllerStore(create: () => TestedStore | Promise<TestedStore>): void {
  test("starts empty", async () => {
    expect(byName(await (await create()).reload())).toEqual({});
  });

  test("keeps the newest record of each kind and ID, also after a restart", async () => {
    const commits = fc.array(fc.array(arbitraryChange, { maxLength: 5 }), { maxLength: 8 });
    const property = fc.property(commits, async (all) => {
      const store = await create();
      for (const changes of all) await store.commit(changes);
      const kept = Object.entries(byName(all.flat())).filter(([, value]) => value !== undefined);
      expect(byName(await store.reload())).toStrictEqual(Object.fromEntries(kept));
    });
    await fc.assert(property, { numRuns: 25 });
  });

  test("is not affected by later changes to the objects passed to it", async () => {
    const store = await create();
    const value = { members: [1] };
    await store.commit([{ kind: "partition", id: "0", value }]);
    value.members.push(2);
    expect(byName(await store.reload())).toEqual({ "partition 0": { members: [1] } });
  });
}
