/** The IDs of the collections that one batch creates. */
import { expect, test } from "bun:test";
import { prefixOf, slotOf } from "#core/entries/collections/member-entry.ts";
import {
  collectionId,
  formatMetadata,
  ID_LENGTH,
  parseMetadata,
} from "#core/entries/collections/metadata.ts";

test("the first 262,144 IDs of a batch are those that release 0.3 has stored", () => {
  expect(collectionId("list", 65, 0)).toBe("L00000011000");
  expect(collectionId("list", 65, 2 ** 18 - 1)).toBe("L00000011ooo");
});

test("later IDs differ from all others, and are valid in keys and metadata", () => {
  const indexes = Array.from({ length: 2 ** 11 }, (_, at) => at * 2 ** 18 + 60);
  const ids = [16, 17].flatMap((batch) => indexes.map((at) => collectionId("list", batch, at)));
  expect(new Set(ids).size).toBe(ids.length);
  expect(new Set(ids.map((id) => Buffer.byteLength(id)))).toEqual(new Set([ID_LENGTH]));
  const all = ids.map((id) => ({ id, size: 1, bytes: 2, extra: "" }));
  expect(all.map(formatMetadata).map(parseMetadata)).toMatchObject(all);
});

test("from feature level 8 on, a member has the same slot in every collection", () => {
  const slotsAt = (level: number) =>
    [1, 2 ** 40].flatMap((batch) =>
      [0, 2 ** 29 - 1].map((at) => slotOf(prefixOf(collectionId("set", batch, at, level)), "a")),
    );
  expect(new Set(slotsAt(7)).size).toBe(4);
  expect(new Set(slotsAt(8)).size).toBe(1);
});
