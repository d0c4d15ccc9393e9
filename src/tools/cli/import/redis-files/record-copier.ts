/** Writes the records of Redis's files. */

import { valueFromBytes } from "#base/encoding/value-bytes.ts";
import { hasIds } from "#base/keyspace/collection-types.ts";
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { memberToJson, partsOf } from "#core/entries/collections/member-json.ts";
import { formatId, idOfName } from "#core/entries/collections/stream-entry.ts";
import type { HistoryJson, LoadedHistory } from "#core/entries/collections/stream-history.ts";
import {
  hasExpired,
  type LibraryRecord,
  type MembersRecord,
  type RedisRecord,
  type StringRecord,
} from "#server/redis-files/records.ts";
import { ttlLeftOf } from "../../transfer/expiry.ts";
import { loadOperation, putOperation } from "../../transfer/operations.ts";
import { type Copied, type EntrySink, MEMBER_TOO_LARGE } from "../redis/entry-sink.ts";
import { VALUE_TOO_LARGE } from "../redis/scan.ts";

export class RecordCopier {
  readonly #sink: EntrySink | undefined;
  readonly #db: number | undefined;
  /**
   * The collection being read: its number of members so far, and the reason if it can't be copied.
   */
  #current: { size: number; failure?: Copied } = { size: 0 };

  /** Without a sink, it only reads. Without `db`, each key keeps its database. */
  constructor(sink: EntrySink | undefined, db: number | undefined) {
    this.#sink = sink;
    this.#db = db;
  }

  /** Returns a key's result after its last record. */
  add(record: Exclude<RedisRecord, LibraryRecord>): Copied | Promise<Copied | undefined> {
    if (record.kind === "unsupported") {
      return hasExpired(record) ? "gone" : { skipped: record.reason };
    }
    return record.kind === "string" ? this.#addString(record) : this.#addPart(record);
  }

  async #addString(record: StringRecord): Promise<Copied> {
    if (hasExpired(record)) return "gone";
    const entry = {
      ...this.#placeOf(record),
      ...valueFromBytes(Buffer.from(record.value, "latin1")),
    };
    const operation = putOperation({ ...entry, expiresAtMs: record.expiresAtMs });
    const isWritten = (await this.#sink?.write(operation, record.value.length)) ?? true;
    return isWritten ? { ...entry, ...ttlLeftOf(record) } : { skipped: VALUE_TOO_LARGE };
  }

  /** Writes one part of a collection. If a part fails, the earlier parts are removed again. */
  async #addPart(record: MembersRecord): Promise<Copied | undefined> {
    const { type, isFirst, isLast } = record;
    if (isFirst) this.#current = hasExpired(record) ? { size: 0, failure: "gone" } : { size: 0 };
    const current = this.#current;
    const place = this.#placeOf(record);
    if (current.failure === undefined) {
      const members = record.members.filter((member) => !hasExpired(member));
      current.size += members.length;
      if (isLast && current.size === 0 && !hasIds(type)) return "gone";
      if (!(await this.#write({ ...record, members }))) {
        current.failure = { skipped: MEMBER_TOO_LARGE };
        if (!isFirst) await this.#sink?.remove(place.key, place.db);
      }
    }
    if (!isLast) return undefined;
    const shown = { value: "null", collection: { type, members: [] }, size: current.size };
    return current.failure ?? { ...place, ...shown, ...ttlLeftOf(record) };
  }

  async #write(record: MembersRecord): Promise<boolean> {
    if (this.#sink === undefined) return true;
    const { type, isFirst, isLast, history } = record;
    let bytes = 0;
    const members = record.members.map((member) => {
      for (const { length } of partsOf(type, member)) bytes = Math.max(bytes, length);
      const { expiresAtMs } = member;
      return JSON.stringify(Object.assign(memberToJson(type, member), { expiresAtMs }));
    });
    const last = isLast && {
      expiresAtMs: record.expiresAtMs,
      ...(history && historyJson(history)),
    };
    const target = { ...this.#placeOf(record), type };
    const operation = loadOperation(target, { members, isFirst, ...last });
    return this.#sink.write(operation, bytes, isFirst && isLast);
  }

  #placeOf({ db, key }: StringRecord | MembersRecord) {
    return { db: this.#db ?? db, key: keyOfBytes(key) };
  }
}

function historyJson({ lastId, entriesAdded, maxDeletedId }: LoadedHistory): HistoryJson {
  const text = (name: string | undefined) => name && formatId(idOfName(name));
  return { lastId: text(lastId), entriesAdded, maxDeletedId: text(maxDeletedId) };
}
