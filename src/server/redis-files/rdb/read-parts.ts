/** Divides a collection into records. */
import { type CollectionType, hasIds, hasPositions } from "#base/collection-types.ts";
import { GROUP_MARK } from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { MembersRecord } from "../records.ts";
import type { RdbInput } from "./input.ts";
import type { Encoding } from "./read-collections.ts";

const PART_MEMBERS_MAX = 2_000;
const PART_BYTES_MAX = 256 * 1024;

/** Yields nothing if the key is refused, or empty as old versions of Redis could leave one. */
export function* readParts(
  input: RdbInput,
  [type, read]: Encoding,
  { db, key, expiresAtMs }: Pick<MembersRecord, "db" | "key" | "expiresAtMs">,
): Generator<MembersRecord> {
  const start = input.offset;
  const source = read(input);
  let members: CollectionMember[] = [];
  let bytes = 0;
  let isFirst = true;
  const part = (isLast: boolean, history?: MembersRecord["history"]): MembersRecord => {
    if (!hasPositions(type) && new Set(members.map(({ name }) => name)).size < members.length) {
      throw input.damaged("a collection has the same member twice");
    }
    return { kind: "members", db, key, expiresAtMs, type, members, isFirst, isLast, history };
  };
  for (;;) {
    const { done, value } = source.next();
    if (done) {
      const exists = members.length > 0 || hasIds(type);
      if (exists && input.refusal === undefined) yield part(true, value ?? undefined);
      return;
    }
    checkSize(input, type, value);
    const size = value.name.length + value.value.length;
    const isFull = bytes + size > PART_BYTES_MAX;
    if (members.length === PART_MEMBERS_MAX || (members.length > 0 && isFull)) {
      // A part can't be taken back, so look ahead for a reason to refuse the key.
      if (isFirst) input.refusal ??= findRefusal(input.skimFrom(start), [type, read]);
      if (input.refusal === undefined) yield part(false);
      [members, bytes, isFirst] = [[], 0, false];
    }
    members.push(value);
    bytes += size;
  }
}

function findRefusal(input: RdbInput, [type, read]: Encoding): string | undefined {
  for (const member of read(input)) checkSize(input, type, member);
  return input.refusal;
}

function checkSize(input: RdbInput, type: CollectionType, { name, value }: CollectionMember): void {
  if (Math.max(name.length, value.length) <= input.stringBytesMax) return;
  if (!hasIds(type) || !name.startsWith(GROUP_MARK)) {
    input.refuseSize("a value", input.stringBytesMax);
  }
}
