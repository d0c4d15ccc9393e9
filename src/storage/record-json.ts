/** Converts a group record to and from its stored JSON, in which some fields have other names. */
import type { GroupIdentity, GroupRecord, IncarnationRecord } from "../api/group-record.ts";

type StoredIdentity = Omit<GroupIdentity, "groupId"> & { readonly life: string };
type StoredIncarnation = Omit<IncarnationRecord, "incarnation"> & { readonly memory: string };

/** These names are part of the file format. */
interface StoredRecord
  extends Omit<GroupRecord, "identity" | "incarnation" | "incarnationRecords" | "forcedEpoch"> {
  readonly identity: StoredIdentity | undefined;
  readonly memory: string;
  readonly notes: readonly StoredIncarnation[];
  readonly severed: number;
}

/** Encodes a record for the `groups` table and the commit log. */
export function recordToJson(record: GroupRecord): string {
  const { identity, incarnation, incarnationRecords, forcedEpoch, ...same } = record;
  const stored: StoredRecord = {
    identity: identity && toStoredIdentity(identity),
    ...same,
    memory: incarnation,
    notes: incarnationRecords.map(({ incarnation: memory, ...rest }) => ({ ...rest, memory })),
    severed: forcedEpoch,
  };
  return JSON.stringify(stored);
}

/** Decodes what `recordToJson` has written, in this release or an earlier one. */
export function recordFromJson(text: string): GroupRecord {
  const { identity, memory, notes, severed, ...same } = JSON.parse(text) as StoredRecord;
  return {
    identity: identity && fromStoredIdentity(identity),
    ...same,
    incarnation: memory,
    incarnationRecords: notes.map(({ memory: incarnation, ...rest }) => ({ ...rest, incarnation })),
    forcedEpoch: severed,
  };
}

function toStoredIdentity({ groupId, ...same }: GroupIdentity): StoredIdentity {
  return { life: groupId, ...same };
}

function fromStoredIdentity({ life, ...same }: StoredIdentity): GroupIdentity {
  return { groupId: life, ...same };
}
