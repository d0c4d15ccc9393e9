/** Writes a stream's entries as they come, and its history and groups at the end. */
import {
  GROUP_TAG,
  type GroupPosition,
  parsePosition,
  parseRecord,
  RECORDS,
} from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import {
  idOfName,
  MIN_ID,
  nameOfId,
  type StreamId,
  splitFields,
  splitId,
} from "#core/entries/collections/stream-entry.ts";
import type { LoadedHistory } from "#core/entries/collections/stream-history.ts";
import { RAW_ID_BYTES, SAME_FIELDS, VERSIONS } from "./format.ts";
import { Output } from "./output.ts";
import { Listpack } from "./write-listpack.ts";

/** Redis's defaults for one listpack. */
const NODE_ENTRIES_MAX = 100;
const NODE_BYTES = 4096;
const UNKNOWN_COUNT = 2n ** 64n - 1n;
const NO_ID = nameOfId(MIN_ID);

interface Group {
  position: GroupPosition;
  /** The encoded pending entries. Each starts with its ID, so sorting the strings sorts by ID. */
  readonly pending: string[];
  readonly consumers: Map<string, { seenAtMs: number; readonly ids: Output }>;
}

interface StreamStart {
  readonly size: number;
  readonly firstPart: readonly CollectionMember[];
  /** The RDB version of the server that will load the file. */
  readonly serverVersion: number;
}

export function isEntry({ name }: CollectionMember): boolean {
  return !name.startsWith(GROUP_TAG);
}

export class StreamWriter {
  readonly #serverVersion: number;
  readonly #size: number;
  readonly #nodeEntries: number;
  readonly #groups = new Map<string, Group>();
  readonly #node: CollectionMember[] = [];
  #firstId: string | undefined;
  #lastId = NO_ID;

  /**
   * The format needs the number of listpacks up front, so the entries per listpack are fixed here,
   * from the average size in the first part.
   */
  constructor(output: Output, { size, firstPart, serverVersion }: StreamStart) {
    this.#serverVersion = serverVersion;
    const bytes = firstPart.reduce((sum, { value }) => sum + value.length, 1);
    const fitting = Math.ceil((NODE_BYTES * Math.max(firstPart.length, 1)) / bytes);
    this.#size = size;
    this.#nodeEntries = Math.min(fitting, NODE_ENTRIES_MAX);
    output.length(Math.ceil(size / this.#nodeEntries));
  }

  add(output: Output, member: CollectionMember): void {
    if (isEntry(member)) {
      this.#firstId ??= member.name;
      this.#lastId = member.name;
      if (this.#node.push(member) === this.#nodeEntries) this.#endNode(output);
    } else if (!member.name.startsWith(RECORDS.derived)) this.#addRecord(member);
  }

  end(output: Output, history: LoadedHistory | undefined): void {
    if (this.#node.length > 0) this.#endNode(output);
    const hasCounters = this.#serverVersion >= VERSIONS.libraries;
    const { lastId = NO_ID, maxDeletedId = NO_ID, entriesAdded = 0 } = history ?? {};
    const added = Math.max(entriesAdded, this.#size);
    output.length(this.#size);
    // biome-ignore lint/complexity/useMathMinMax: the IDs are strings.
    writeId(output, idOfName(lastId > this.#lastId ? lastId : this.#lastId));
    if (hasCounters) {
      writeId(output, idOfName(this.#firstId ?? NO_ID));
      writeId(output, idOfName(maxDeletedId));
      output.length(added);
    }
    output.length(this.#groups.size);
    for (const [name, { position, pending, consumers }] of this.#groups) {
      writeId(output.string(name), position.lastId);
      if (hasCounters) output.length(position.entriesRead ?? UNKNOWN_COUNT);
      output.length(pending.length);
      for (const entry of pending.sort()) output.text(entry);
      output.length(consumers.size);
      for (const [consumer, { seenAtMs, ids }] of consumers) {
        output.string(consumer).time(seenAtMs);
        output.length(ids.size / RAW_ID_BYTES).append(ids.bytes);
      }
    }
  }

  #endNode(output: Output): void {
    const pack = new Listpack(this.#serverVersion >= VERSIONS.shortSizes);
    writeNode(output, pack, this.#node.splice(0));
  }

  /** Collects a record of a consumer group, and creates its group and consumer if they are new. */
  #addRecord(member: CollectionMember): void {
    const record = parseRecord(member);
    const group: Group = this.#groups.get(record.group) ?? {
      position: { lastId: MIN_ID, entriesRead: undefined },
      pending: [],
      consumers: new Map(),
    };
    this.#groups.set(record.group, group);
    if ("lastId" in record) {
      group.position = parsePosition(member.value);
      return;
    }
    const seenAtMs = "id" in record ? record.deliveredAtMs : record.seenAtMs;
    const consumer = group.consumers.get(record.consumer) ?? { seenAtMs, ids: new Output() };
    group.consumers.set(record.consumer, consumer);
    if ("id" in record) {
      const id = splitId(record.id);
      writeRawId(consumer.ids, id);
      const entry = writeRawId(new Output(), id).time(record.deliveredAtMs);
      group.pending.push(entry.length(record.deliveries).bytes.toString("latin1"));
    } else consumer.seenAtMs = seenAtMs;
  }
}

/** Entries with the same field names as the first one store only their values. */
function writeNode(output: Output, pack: Listpack, entries: readonly CollectionMember[]): void {
  const first = entries[0] as CollectionMember;
  const base = idOfName(first.name);
  const names = splitFields(first.value).filter((_, at) => at % 2 === 0);
  pack.integer(entries.length).integer(0).integer(names.length);
  for (const name of names) pack.string(name);
  pack.integer(0);
  for (const { name, value } of entries) {
    const id = idOfName(name);
    const fields = splitFields(value);
    const pairs = fields.length / 2;
    const isSame = pairs === names.length && names.every((it, at) => it === fields[2 * at]);
    pack.integer(isSame ? SAME_FIELDS : 0);
    pack.integer(subtract(id.ms, base.ms)).integer(subtract(id.sequence, base.sequence));
    if (!isSame) pack.integer(pairs);
    for (const [at, field] of fields.entries()) if (!isSame || at % 2 === 1) pack.string(field);
    // The entry's number of elements, which lets Redis walk backward.
    pack.integer(isSame ? pairs + 3 : 2 * pairs + 4);
  }
  pack.writeTo(writeRawId(output.length(RAW_ID_BYTES), base));
}

function subtract(one: string, other: string): number | bigint {
  if (one.length < 16 && other.length < 16) return Number(one) - Number(other);
  return BigInt.asIntN(64, BigInt(one) - BigInt(other));
}

function writeId(output: Output, { ms, sequence }: StreamId): void {
  output.length(BigInt(ms)).length(BigInt(sequence));
}

function writeRawId(output: Output, { ms, sequence }: StreamId): Output {
  return output.bigEndian64(BigInt(ms)).bigEndian64(BigInt(sequence));
}
