/** Divides a collection into records. */
import { type CollectionType, hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { inParts, memberBytes, PART_MAX, valueBytesOf } from "../parts.ts";
import { describeKey, type MembersRecord, RedisFileError } from "../records.ts";
import type { RdbInput } from "./input.ts";
import type { Encoding } from "./read-collections.ts";

type Place = Pick<MembersRecord, "db" | "key" | "expiresAtMs">;

/** Yields a collection in parts, or no record if it is refused or empty (as old Redis allowed). */
export function* readParts(input: RdbInput, encoding: Encoding, place: Place) {
  try {
    yield* partsIn(input, encoding, place);
  } catch (error) {
    if (!(error instanceof RedisFileError)) throw error;
    // Redis loads and saves a pack without looking into it, so saving again would not help.
    throw new RedisFileError(
      `${error.problem}, in ${describeKey(place.key, place.db)}`,
      "use an intact copy, or if Redis loads this one, delete that key there and save again",
    );
  }
}

function* partsIn(
  input: RdbInput,
  [type, read]: Encoding,
  { db, key, expiresAtMs }: Place,
): Generator<MembersRecord | undefined> {
  const start = input.offset;
  for (const { members, isFirst, isLast, end } of inParts(read(input), memberBytes)) {
    for (const member of members) checkSize(input, type, member);
    // A part that was yielded can't be taken back, so first check the whole key for oversized
    // members.
    if (isFirst && !isLast)
      input.refusal ??= yield* findRefusal(input.skimFrom(start), [type, read]);
    if (input.refusal !== undefined || (members.length === 0 && !hasIds(type))) {
      yield;
      continue;
    }
    if (!hasPositions(type) && new Set(members.map(({ name }) => name)).size < members.length) {
      throw input.damaged("a collection has the same member twice");
    }
    const history = end ?? undefined;
    yield { kind: "members", db, key, expiresAtMs, type, members, isFirst, isLast, history };
  }
}

function* findRefusal(input: RdbInput, [type, read]: Encoding) {
  let count = 0;
  for (const member of read(input)) {
    checkSize(input, type, member);
    if (++count % PART_MAX.members === 0) yield;
  }
  return input.refusal;
}

function checkSize(input: RdbInput, type: CollectionType, member: CollectionMember): void {
  const bytes = valueBytesOf(type, member);
  if (bytes > input.stringBytesMax) input.refuseValue(bytes);
}
