import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { memberFromJson, memberToJson } from "#core/entries/collections/member-json.ts";
import {
  compareIds,
  idOfName,
  joinFields,
  MIN_ID,
  nameOfId,
  nextId,
  type StreamId,
  splitFields,
} from "#core/entries/collections/stream-entry.ts";

const RUNS = { seed: 1, numRuns: 500 };
const part = fc
  .oneof(fc.bigInt(0n, 120n), fc.bigInt(0n, 2n ** 64n - 1n), fc.constant(2n ** 64n - 1n))
  .map(String);
const id = fc.record({ ms: part, sequence: part }, { noNullPrototype: true });
const numberOf = ({ ms, sequence }: StreamId) => (BigInt(ms) << 64n) + BigInt(sequence);

test("IDs and their names sort and count like 128-bit numbers", async () => {
  const property = fc.property(id, id, (one, other) => {
    const isLess = numberOf(one) < numberOf(other);
    expect(compareIds(one, other) < 0).toBe(isLess);
    expect(nameOfId(one) < nameOfId(other)).toBe(isLess);
    const next = nextId(one);
    expect(next === undefined ? 2n ** 128n : numberOf(next)).toBe(numberOf(one) + 1n);
  });
  await fc.assert(property, RUNS);
});

test("an entry survives as a member and as JSON", async () => {
  const bytes = fc.string({ unit: fc.constantFrom("1", ":", "\x00", "\xff") });
  const fields = fc.array(fc.tuple(bytes, bytes), { minLength: 1 }).map((pairs) => pairs.flat());
  const property = fc.property(id, fields, (id, fields) => {
    const member = { name: nameOfId(id), value: joinFields(fields) };
    expect([idOfName(member.name), splitFields(member.value)]).toEqual([id, fields]);
    // No entry may have the ID 0-0.
    const expected = compareIds(id, MIN_ID) === 0 ? undefined : member;
    expect(memberFromJson("stream", memberToJson("stream", member))).toEqual(expected);
  });
  await fc.assert(property, RUNS);
});
