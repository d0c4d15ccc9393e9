/**
 * Restores the collections of a backup. A member's line does not show which key the member finally
 * belongs to, or whether a later line removes it. So a first pass over the backup records each
 * collection, and the members that have expired, or were removed while the backup was being made.
 */

import { isMemberLine } from "#core/contracts/api/backup.ts";
import { parentOf } from "#core/entries/collections/group-records.ts";
import { shortName } from "#core/entries/collections/member-entry.ts";
import { isRecord, memberFromJson } from "#core/entries/collections/member-json.ts";
import { PART_MAX } from "#server/redis-files/parts.ts";
import {
  type BackupCollection,
  type BackupEntry,
  type BackupMember,
  type Ending,
  hasLinesInOrder,
  readBackupEntry,
  readBackupMember,
} from "./backup-format.ts";
import type { BulkOperation } from "./bulk-writer.ts";
import { type Expiring, parseMember, withExpiry } from "./expiry.ts";
import { type CollectionKey, loadOperation } from "./operations.ts";

/** Hashes and sets with more members than this have no defined order, so they need no sorting. */
const ORDERED_MEMBERS_MAX = 128;

interface Planned extends CollectionKey, BackupCollection, Expiring {
  isStarted: boolean;
}

/** A line of a backup, and its number. */
export type Numbered = readonly [line: string, number: number];

export class BackupCollections {
  readonly #byKey = new Map<string, Planned>();
  readonly #byId = new Map<string, Planned>();
  /**
   * For each removed member or part of a collection, the number of the last line that removes it.
   * The outer key is the collection's ID. The inner key is the member's short name, or the part.
   */
  readonly #removedAt = new Map<string, Map<string, number>>();
  /**
   * The members that are waiting to be written, by collection. The lines of several collections may
   * be interleaved in a backup.
   */
  readonly #waiting = new Map<Planned, string[]>();
  #waitingSize = { members: 0, units: 0 };
  readonly #expiryOf: (ending: Ending) => Expiring | null;

  /** `expiryOf` returns null for what has expired. It must give the same result in both passes. */
  constructor(expiryOf: (ending: Ending) => Expiring | null) {
    this.#expiryOf = expiryOf;
  }

  /** The first pass: finds the collections that exist in the end, and their removed members. */
  async plan(lines: AsyncIterable<Numbered>): Promise<void> {
    for await (const [line, number] of lines) {
      if (!isMemberLine(line)) this.#planKey(readBackupEntry(line));
      else if (!line.endsWith("}}")) this.#planRemoval(readBackupMember(line), number);
    }
    for (const planned of this.#byKey.values()) this.#byId.set(planned.id, planned);
  }

  /** Whether the key holds a collection in the end. */
  has(entry: BackupEntry): boolean {
    return this.#byKey.size > 0 && this.#byKey.has(placeOf(entry));
  }

  /**
   * The second pass: buffers one member's line, and yields the buffered chunks when the buffer is
   * full.
   */
  *add([line, number]: Numbered): Generator<BulkOperation> {
    const { id, member, part, ...ending } = readBackupMember(line);
    const planned = this.#byId.get(id);
    const expiry = this.#expiryOf(ending);
    if (planned === undefined || member === undefined || expiry === null) return;
    const isRemoved = part
      ? (this.#removedAt.get(id)?.get(part) ?? 0) > number
      : this.#isRemovedAfter(number, planned, member);
    if (isRemoved) return;
    const { members, units } = this.#waitingSize;
    if (members === PART_MAX.members || units + member.length > PART_MAX.bytes) {
      yield* this.#flush();
    }
    const waiting = this.#waiting.getOrInsert(planned, []);
    waiting.push(withExpiry(member, expiry.expiresAtMs));
    this.#waitingSize.members += 1;
    this.#waitingSize.units += member.length;
  }

  /**
   * Yields the remaining chunks. TTLs are set last, so that no collection expires and is then
   * created again in part.
   */
  *end(): Generator<BulkOperation> {
    yield* this.#flush();
    for (const planned of this.#byKey.values()) {
      const { expiresAtMs, lastId, isStarted } = planned;
      // A hash that has not been started has only expired fields.
      if (isStarted ? (expiresAtMs ?? lastId) === undefined : planned.type === "hash") continue;
      yield loadOperation(planned, { ...planned, members: [], isFirst: !isStarted });
    }
  }

  #isRemovedAfter(number: number, { id, type }: Planned, text: string): boolean {
    const lines = this.#removedAt.get(id);
    const member = lines && memberFromJson(type, JSON.parse(text));
    if (lines === undefined || member === undefined) return false;
    // Also drop a pending entry whose consumer was deleted. Restoring it would recreate the
    // consumer.
    const names = [member.name, isRecord(type, member) ? parentOf(member) : undefined];
    return names.some((name) => name !== undefined && (lines.get(shortName(name)) ?? 0) > number);
  }

  #planKey(entry: BackupEntry): void {
    const { db, key, collection } = entry;
    const expiry = this.#expiryOf(entry);
    const place = placeOf(entry);
    if (collection === undefined || expiry === null) this.#byKey.delete(place);
    else this.#byKey.set(place, { ...collection, ...expiry, db, key, isStarted: false });
  }

  /**
   * Records the removal that a line implies, if any. An expired hash field counts as removed,
   * because an earlier line may have written that field without a TTL.
   */
  #planRemoval({ id, removed, member, ...ending }: BackupMember, number: number): void {
    const hasExpired = member !== undefined && this.#expiryOf(ending) === null;
    const expired = hasExpired ? memberFromJson("hash", JSON.parse(member)) : undefined;
    const name = expired ? shortName(expired.name) : removed;
    if (name !== undefined)
      this.#removedAt.getOrInsertComputed(id, () => new Map()).set(name, number);
  }

  *#flush(): Generator<BulkOperation> {
    for (const [planned, waiting] of this.#waiting) {
      const members = inReadOrder(planned, waiting);
      yield loadOperation(planned, { members, isFirst: !planned.isStarted });
      planned.isStarted = true;
    }
    this.#waiting.clear();
    this.#waitingSize = { members: 0, units: 0 };
  }
}

/**
 * Sorts the members of a small hash or set into the order in which clients read them. The restore
 * packs such a collection into one value, in the order of its lines. If the original was packed
 * too, the lines are already in order. Otherwise clients read it by name, but its lines are
 * unordered, so they are sorted by name. The sort is stable, so a field's last line still wins.
 */
function inReadOrder({ id, type }: Planned, members: string[]): string[] {
  const isReadByName = (type === "hash" || type === "set") && !hasLinesInOrder(id);
  if (!isReadByName || members.length > ORDERED_MEMBERS_MAX) return members;
  return members
    .map((text) => ({ text, name: parseMember(type, text)?.name ?? "" }))
    .sort((one, other) => Number(one.name > other.name) - Number(one.name < other.name))
    .map(({ text }) => text);
}

function placeOf({ db, key }: BackupEntry): string {
  return `${db} ${key}`;
}
