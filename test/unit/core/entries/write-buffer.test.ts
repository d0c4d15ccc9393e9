/** No reader of a replica can tell whether an entry is in its buffer or in its store. */
import { expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import { IndexedStore } from "#core/entries/indexed-store.ts";
import { Recent } from "#core/entries/indexes/recent.ts";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { forAll } from "../../../support/runner/for-all.ts";

/** Every reader gets the store from the buffer, so a few stand for all. */
const USES: Record<string, (it: Replica) => unknown> = {
  keys: (it) => [it.keys, it.bytes, it.newest],
  expiringKeys: (it) => it.expiringKeys,
  get: (it) => it.get("a"),
  apply: (it) => it.apply({ key: "a", value: "0", epoch: 1, sequence: 2 }),
  walk: (it) => [...it.walk({ prefix: "", after: null })],
  record(it) {
    const recent = new Recent(0);
    it.record(recent);
    it.apply({ key: "a", value: "0", epoch: 1, sequence: 99 });
    return [recent.write(99), [...recent.changedSince(0)]];
  },
};

const history = fc
  .array(
    fc.record({
      key: fc.constantFrom("a", "b", `${INTERNAL_PREFIX}c`),
      value: fc.constantFrom(undefined, "1", '"a longer one"'),
      expiresAtMs: fc.constantFrom(undefined, 5),
    }),
  )
  .map((all) => all.map((each, at): Entry => ({ ...each, epoch: 1, sequence: at + 1 })));

test.each(Object.entries(USES))("%s finds buffered entries", async (_, use) => {
  await forAll(100, [history], (entries) => {
    const [buffered, emptied] = [new Replica(), new Replica()];
    for (const entry of entries) {
      buffered.apply(entry);
      emptied.apply(entry);
      emptied.emptyBuffer();
    }
    expect(use(buffered)).toEqual(use(emptied));
    expect([...buffered.all()]).toEqual([...emptied.all()]);
  });
});

test("a higher sequence number from an older epoch still loses", () => {
  const replica = new Replica();
  replica.apply({ key: "a", value: "1", epoch: 2, sequence: 1 });
  replica.apply({ key: "b", value: "1", epoch: 1, sequence: 2 });
  expect(replica.apply({ key: "a", value: "2", epoch: 1, sequence: 3 })).toBe(false);
  expect(replica.get("a")?.value).toBe("1");
});

test("a buffer that is never emptied explicitly empties itself", () => {
  const replica = new Replica();
  using put = spyOn(IndexedStore.prototype, "put");
  const stored = Array.from({ length: 7 }, (_, at) => {
    replica.apply({ key: "a", value: "1".repeat(100_000), epoch: 1, sequence: at + 1 });
    return put.mock.calls.length;
  });
  // The first entry of an epoch is not buffered.
  expect(stored).toEqual([1, 1, 1, 4, 4, 4, 7]);
});

test("counting the keys with a TTL leaves the buffer alone if there are none", () => {
  const replica = new Replica();
  replica.apply({ key: "a", value: "1", epoch: 1, sequence: 1 });
  using put = spyOn(IndexedStore.prototype, "put");
  replica.apply({ key: "b", value: "1", epoch: 1, sequence: 2 });
  expect(replica.expiringKeys).toBe(0);
  expect(put).not.toHaveBeenCalled();
});
