/**
 * Repairs a stream: makes its history (last ID and counters) and its consumer groups' records agree
 * with its entries and with each other.
 */
import { countWhile } from "#base/structures/arrays.ts";
import {
  formatPosition,
  GROUP_TAG,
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
import type { Entry } from "../formats/entry.ts";
import { compareVersions } from "../formats/version.ts";
import { membersFrom, put, type RepairDraft } from "./draft.ts";
import { repairOrder } from "./overlaps.ts";

export function repairStream(draft: RepairDraft, metadata: Metadata): Metadata {
  const known = parseHistory(metadata.extra, metadata.size);
  const knownName = nameOfId(known.lastId);
  let lastName = knownName;
  let { entriesAdded } = known;
  const unread = new UnreadEntries(draft);
  function visit({ name }: CollectionMember): void {
    unread.add(name);
    if (name > knownName) entriesAdded += 1;
    if (name > lastName) lastName = name;
  }
  const counted = repairOrder(draft, metadata, { end: GROUP_TAG, visit });
  entriesAdded = Math.max(entriesAdded, counted.size);
  const history = { ...known, lastId: idOfName(lastName), entriesAdded };
  const records = soundRecords(draft, history);
  // A consumer group's lag is the entries added minus the entries read. A lost entry would stay in
  // that lag forever, so recompute `entriesRead` from the entries that are really unread.
  if (counted.size !== metadata.size || entriesAdded !== known.entriesAdded) {
    for (const [name, count] of unread.byGroup()) {
      const { lastId } = parsePosition(records.get(name) as string);
      records.set(name, formatPosition({ lastId, entriesRead: entriesAdded - count }));
    }
  }
  let { bytes } = counted;
  for (const [name, value] of records) bytes += MEMBER_BYTES + name.length + value.length;
  for (const { name, value } of membersFrom(draft, GROUP_TAG)) {
    if (!records.has(name)) put(draft, draft.prefix + name, undefined);
    else if (records.get(name) === value) records.delete(name);
  }
  for (const [name, value] of records) put(draft, draft.prefix + name, value);
  // A stream of release 0.3 stores only its last ID, and keeps that form.
  const extra = metadata.extra.includes(",") ? formatHistory(history) : formatId(history.lastId);
  return { ...counted, bytes, extra };
}

/**
 * Counts the stream entries that each consumer group has not read, without a pass over all groups
 * for each entry.
 */
class UnreadEntries {
  /**
   * Each consumer group's record name and last delivered ID (`last`), sorted by that ID. `next`
   * counts the entries between this group's position and the next group's.
   */
  readonly #groups: { readonly name: string; readonly last: string; next: number }[];

  constructor(draft: RepairDraft) {
    this.#groups = Array.from(membersFrom(draft, RECORDS.groups), ({ name, value }) => {
      return { name, last: nameOfId(parsePosition(value).lastId), next: 0 };
    }).sort((one, other) => Number(one.last > other.last) - Number(one.last < other.last));
  }

  /**
   * Counts a stream entry as unread for the last group whose position is before it. `byGroup` adds
   * that count to all earlier groups.
   */
  add(entry: string): void {
    const groups = this.#groups;
    const before = groups[countWhile(groups.length, (at) => entry > (groups[at]?.last ?? "")) - 1];
    if (before !== undefined) before.next += 1;
  }

  *byGroup(): Generator<[name: string, count: number]> {
    let count = 0;
    for (const { name, next } of this.#groups.toReversed()) {
      count += next;
      yield [name, count];
    }
  }
}

/**
 * Returns all consumer group records that the stream should have, by name. It also raises
 * `history.lastId` to any ID that was delivered to a consumer after the metadata was written, so
 * that no new entry reuses such an ID.
 */
function soundRecords(draft: RepairDraft, history: Mutable<StreamHistory>): Map<string, string> {
  const isNewer = (name: string) =>
    compareVersions(draft.replica.get(draft.prefix + name) as Entry, draft.owner) > 0;
  const groups = [...membersFrom(draft, RECORDS.groups)];
  const records = new Map(groups.map(({ name, value }) => [name, value]));
  for (const stored of membersFrom(draft, GROUP_TAG)) {
    const record = stored.name.startsWith(RECORDS.derived) ? undefined : parseRecord(stored);
    if (record === undefined || !records.has(RECORDS.groups + record.group)) continue;
    records.set(stored.name, stored.value);
    if (!("id" in record)) continue;
    const id = splitId(record.id);
    records.getOrInsert(parentOf(stored) as string, String(record.deliveredAtMs));
    records.set(RECORDS.owned(record.group, record.consumer) + nameOfId(id), "");
    if (compareIds(id, history.lastId) > 0 && isNewer(stored.name)) history.lastId = id;
  }
  // Move a consumer group back if its position is beyond the stream's last ID. It has read entries
  // that were lost, and would skip new ones. Leave a position that was written before the metadata,
  // because a client set it beyond the end on purpose.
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
