/** The IDs of the collections that one batch creates. */
import { expect, test } from "bun:test";
import { nameHashOf, prefixOf } from "#core/entries/collections/member-entry.ts";
import {
  collectionId,
  formatMetadata,
  ID_LENGTH,
  parseMetadata,
} from "#core/entries/collections/metadata.ts";
import { toOldId } from "../../../support/data/old-collection-id.ts";

test("the first 262,144 IDs of a batch differ in one bit from those of release 0.3", () => {
  expect(toOldId(collectionId("list", 65, 0))).toBe("L00000011000");
  expect(toOldId(collectionId("list", 65, 2 ** 18 - 1))).toBe("L00000011ooo");
});

test("later IDs differ from all others, and are valid in keys and metadata", () => {
  const indexes = Array.from({ length: 2 ** 11 }, (_, at) => at * 2 ** 18 + 60);
  const ids = [16, 17].flatMap((batch) => indexes.map((at) => collectionId("list", batch, at)));
  expect(new Set(ids).size).toBe(ids.length);
  expect(new Set(ids.map((id) => Buffer.byteLength(id)))).toEqual(new Set([ID_LENGTH]));
  const all = ids.map((id) => ({ id, size: 1, bytes: 2, extra: "" }));
  expect(all.map(formatMetadata).map(parseMetadata)).toMatchObject(all);
});

test("a member has the same name hash in every collection, except in those with an old ID", () => {
  const ids = [1, 2 ** 40].flatMap((batch) =>
    [0, 2 ** 29 - 1].map((at) => collectionId("set", batch, at)),
  );
  const hashesIn = (some: string[]) => new Set(some.map((id) => nameHashOf(prefixOf(id), "a")));
  expect(hashesIn(ids.map(toOldId)).size).toBe(4);
  expect(hashesIn(ids).size).toBe(1);
});
