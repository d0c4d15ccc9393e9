/** Makes a stream's history and its group records agree with its entries and with each other. */
import {
  formatPosition,
  GROUP_MARK,
  parentOf,
  parsePosition,
  parseRecord,
  RECORDS,
} from "../collections/group-records.ts";
import type { CollectionMember } from "../collections/member-entry.ts";
import { MEMBER_BYTES, type Metadata } from "../collections/metadata.ts";
import {
  compareIds,
  formatHistory,
  formatId,
  idOfName,
  nameOfId,
  parseHistory,
  type StreamHistory,
  splitId,
} from "../collections/stream-entry.ts";
import type { Entry } from "../entry.ts";
import { compareVersions } from "../version.ts";
import { type Draft, membersFrom, put } from "./draft.ts";
import { repairOrder } from "./overlaps.ts";

export function repairStream(draft: Draft, metadata: Metadata): Metadata {
  const known = parseHistory(metadata.extra, metadata.size);
  const knownName = nameOfId(known.lastId);
  let [lastName, { entriesAdded }] = [knownName, known];
  function visit({ name }: CollectionMember): void {
    if (name > knownName) entriesAdded += 1;
    if (name > lastName) lastName = name;
  }
  const counted = repairOrder(draft, metadata, { end: GROUP_MARK, visit });
  entriesAdded = Math.max(entriesAdded, counted.size);
  const history = { ...known, lastId: idOfName(lastName), entriesAdded };
  const records = soundRecords(draft, history);
  let { bytes } = counted;
  for (const { name, value } of membersFrom(draft, GROUP_MARK)) {
    if (!records.has(name)) put(draft, draft.prefix + name, undefined);
    else if (records.get(name) === value) {
      records.delete(name);
      bytes += MEMBER_BYTES + name.length + value.length;
    }
  }
  for (const [name, value] of records) {
    put(draft, draft.prefix + name, value);
    bytes += MEMBER_BYTES + name.length + value.length;
  }
  // A stream of release 0.3 keeps its form.
  const extra = metadata.extra.includes(",") ? formatHistory(history) : formatId(history.lastId);
  return { ...counted, bytes, extra };
}

/**
 * Returns all records that the stream should have, by name. It raises the history's last ID to
 * every ID that a consumer has received since, so that no new entry gets one of them.
 */
function soundRecords(draft: Draft, history: Mutable<StreamHistory>): Map<string, string> {
  const isNewer = (name: string) =>
    compareVersions(draft.replica.get(draft.prefix + name) as Entry, draft.owner) > 0;
  const groups = [...membersFrom(draft, RECORDS.groups)];
  const records = new Map(groups.map(({ name, value }) => [name, value]));
  for (const stored of membersFrom(draft, GROUP_MARK)) {
    const record = stored.name.startsWith(RECORDS.derived) ? undefined : parseRecord(stored);
    if (record === undefined || !records.has(RECORDS.groups + record.group)) continue;
    records.set(stored.name, stored.value);
    if (!("id" in record)) continue;
    const id = splitId(record.id);
    records.getOrInsert(parentOf(stored) as string, String(record.deliveredAtMs));
    records.set(RECORDS.owned(record.group, record.consumer) + nameOfId(id), "");
    if (compareIds(id, history.lastId) > 0 && isNewer(stored.name)) history.lastId = id;
  }
  // A group that has read lost entries would skip new ones. An older position was set on purpose.
  for (const { name, value } of groups.filter((group) => isNewer(group.name))) {
    const { lastId, entriesRead = 0 } = parsePosition(value);
    const isAhead = compareIds(lastId, history.lastId) > 0;
    if (!isAhead && entriesRead <= history.entriesAdded) continue;
    const position = { lastId: isAhead ? history.lastId : lastId, entriesRead: undefined };
    records.set(name, formatPosition(position));
  }
  return records;
}

type Mutable<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] };
