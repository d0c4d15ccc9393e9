/** Reads the keys of a replica and of an archive into one form, so that they can be compared. */
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { formatRecord, parseRecord } from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import {
  HISTORY_FIELDS,
  type HistoryJson,
  historyToJson,
} from "#core/entries/collections/stream-history.ts";
import { withChunksJoined } from "#core/entries/formats/chunks.ts";
import { versionOf } from "#core/entries/formats/entry.ts";
import { bytesOf, fromJson, isCollection, type Value } from "#core/entries/formats/value.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import type { BackupEntry, Ending } from "#tools/cli/transfer/backup-format.ts";
import type { SortedBackup } from "#tools/cli/transfer/sorted-backup.ts";
import { primaryOf, readStored, type Stored } from "../collections/stored.ts";
import { DAY_MS } from "../world/wall-offsets.ts";

/** TTLs are compared in this unit, which is far above the errors of the clocks. */
export const TTL_UNIT_MS = 30 * DAY_MS;

/** What a key or a function library holds. */
export interface Held {
  /** Empty for a library. */
  readonly version: string;
  /** Equal only for equal values. It does not depend on the way in which they are stored. */
  readonly content: string;
  /** The TTL of the key, and then those of its fields. Empty if nothing expires. */
  readonly ttls: string;
}

/** By stored key. */
export type Contents = ReadonlyMap<string, Held>;

/** Returns the number of whole units that are left, or "any" if a clock may be wrong by more. */
export type TtlText = (leftMs: number) => string;

interface Member extends Pick<CollectionMember, "name" | "value"> {
  readonly leftMs: number | undefined;
}

/** A key that has expired is held until the leader deletes it. */
export function heldAt(leader: Proposer, key: string, ttlText: TtlText): Held | undefined {
  const { replica } = leader;
  const entry = replica.get(key);
  if (entry?.value === undefined) return undefined;
  const leftOf = (ms: number | undefined) => (ms === undefined ? ms : ms - leader.clockMs());
  const [version, leftMs] = [formatVersion(versionOf(entry)), leftOf(entry.expiresAtMs)];
  if (!isCollection(entry.type)) {
    const content = stringText(withChunksJoined(entry, replica));
    return { version, content, ttls: ttlsText(leftMs, [], ttlText) };
  }
  const { members, records } = readStored(replica, key) as Stored;
  // No backup has the mark of a consumer that was never active.
  const plain = primaryOf(records).map((it) => formatRecord({ ...parseRecord(it) }) ?? it);
  const all = [...members, ...(plain as CollectionMember[])].map(({ name, value, expiresAtMs }) => {
    return { name, value, leftMs: leftOf(expiresAtMs) };
  });
  const head = headOf(entry.type, historyToJson(entry.type, entry.value));
  return { version, ...collectionText(head, all, leftMs, ttlText) };
}

/** `nowMs` is the true Unix time. */
export function heldIn(
  state: SortedBackup,
  { value, raw, collection, unixMs }: BackupEntry,
  { nowMs, ttlText }: { readonly nowMs: number; readonly ttlText: TtlText },
): Omit<Held, "version"> | undefined {
  const leftOf = (ms: Ending["unixMs"]) => (typeof ms === "number" ? ms - nowMs : undefined);
  if (value !== undefined) {
    const content = stringText(fromJson({ value, ...(raw && { raw }) }));
    return { content, ttls: ttlsText(leftOf(unixMs), [], ttlText) };
  }
  if (collection === undefined) return undefined;
  const members = Array.from(state.members(collection.id), ({ name, value, unixMs }) => {
    return { name, value, leftMs: leftOf(unixMs) };
  });
  return collectionText(headOf(collection.type, collection), members, leftOf(unixMs), ttlText);
}

export function stringText(value: Value): string {
  const bytes = bytesOf(value);
  return bytes.length > 40 ? `${bytes.length} bytes, checksum ${Bun.hash.crc32(bytes)}` : bytes;
}

/** The type, and what a stream knows of its former entries. */
function headOf(type: string, history: HistoryJson): string {
  return [type, ...HISTORY_FIELDS.flatMap((field) => history[field] ?? [])].join(" ");
}

function collectionText(head: string, all: Member[], leftMs: number | undefined, ttl: TtlText) {
  const members = all.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  // The names of a list's elements are positions, which a copy need not keep.
  const items = members.map(({ name, value }) => (head === "list" ? value : [name, value]));
  return { content: `${head} ${JSON.stringify(items)}`, ttls: ttlsText(leftMs, members, ttl) };
}

function ttlsText(leftMs: number | undefined, members: readonly Member[], ttlText: TtlText) {
  return [{ name: "", leftMs }, ...members]
    .flatMap((it) => (it.leftMs === undefined ? [] : `${it.name}:${ttlText(it.leftMs)}`))
    .join(" ");
}

/** Whether the key, or a field of it, may expire within the run. */
export function mayExpire(held: Held | undefined): boolean {
  return /:(0|any)( |$)/.test(held?.ttls ?? "");
}

export function isSame(one: Held | undefined, other: Held | undefined): boolean {
  return one?.version === other?.version && hasSameValue(one, other);
}

export function hasSameValue(one: Held | undefined, other: Held | undefined): boolean {
  return one?.content === other?.content && one?.ttls === other?.ttls;
}

export function areSame(one: Contents, other: Contents): boolean {
  return one.size === other.size && one.keys().every((key) => isSame(one.get(key), other.get(key)));
}

export function differingKeys(one: Contents, other: Contents): string[] {
  const keys = new Set([...one.keys(), ...other.keys()]);
  return [...keys].filter((key) => !isSame(one.get(key), other.get(key)));
}

export function showKey(key: string): string {
  return `${JSON.stringify(clientKey(key))} of database ${databaseOf(key)}`;
}

export function showHeld(held: Held | undefined): string {
  if (held === undefined) return "nothing";
  const content = held.content.replace(/(.)\1{9,}/g, "$1…").slice(0, 400);
  return `${content} (version ${held.version}${held.ttls && `, TTLs ${held.ttls}`})`;
}
