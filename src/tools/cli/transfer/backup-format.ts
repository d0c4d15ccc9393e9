/** Reads a backup's lines, and checks that it is complete, undamaged and in a known format. */

import { createHash } from "node:crypto";
import { keyIn } from "#base/encoding/binary-keys.ts";
import { memberTexts } from "#base/encoding/json-text.ts";
import { type CollectionType, hasPositions } from "#base/keyspace/collection-types.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import {
  BACKUP_FORMAT,
  type BackupEnd,
  type BackupHead,
  RESET,
} from "#core/contracts/api/backup.ts";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { AFTER_CHUNK } from "#core/entries/collections/member-chunks.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { memberFromJson } from "#core/entries/collections/member-json.ts";
import { ID_LENGTH, typeOfId } from "#core/entries/collections/metadata.ts";
import type { HistoryJson } from "#core/entries/collections/stream-history.ts";
import { parseObject } from "../../client/exchange.ts";
import { count } from "../io/output.ts";
import type { Expiring } from "./expiry.ts";
import { applyLibraryLine, countLibraries, type Sources } from "./libraries.ts";

export interface BackupEntry {
  readonly db: number;
  readonly key: string;
  /** JSON text, or base64 in a JSON string for raw bytes. Undefined for a delete or collection. */
  readonly value: string | undefined;
  readonly raw?: true;
  /** When the key expires, in ms after the start of the backup. */
  readonly endsMs?: number;
  /** The expiry as a Unix time in ms, if the backup has it. */
  readonly unixMs?: number;
  readonly collection?: BackupCollection;
  /** Set for a large string in an archive. Only a SortedBackup gives it its `value`. */
  readonly pieces?: BackupPieces;
}

export interface BackupPieces {
  readonly id: string;
  /** How many pieces there are. */
  readonly pieces: number;
  readonly bytes: number;
  readonly form: "json" | "string" | "bytes";
}

export interface BackupCollection extends HistoryJson {
  readonly id: string;
  readonly type: CollectionType;
  /** The number of members, in an archive. */
  readonly size?: number;
}

export interface BackupMember {
  readonly id: string;
  /** Undefined if the line only removes. */
  readonly member: CollectionMember | undefined;
  /**
   * The ID of the part of the collection that holds the member. It starts with a special character,
   * so that it can't collide with a member name.
   */
  readonly part: string | undefined;
  /** The member (by its short name) or the part whose earlier lines this line cancels. */
  readonly removed: string | undefined;
  readonly endsMs: number | undefined;
  readonly unixMs: number | undefined;
}

export type Ending = { readonly [Time in "endsMs" | "unixMs"]?: number | null | undefined };
export type EndingMember = CollectionMember & Ending;

export function readBackupEntry(line: string): BackupEntry {
  const members = memberTexts(line);
  const key = keyIn(members);
  const base64 = members.get("base64");
  const ends = members.get("ends");
  return {
    db: Number(members.get("db") ?? 0),
    key,
    value: base64 ?? members.get("value"),
    ...(base64 !== undefined && { raw: true }),
    ...(ends !== undefined && { endsMs: endsOf(ends, line) }),
    ...(members.has("unixMs") && { unixMs: Number(members.get("unixMs")) }),
    ...(members.has("id") && {
      [members.has("pieces") ? "pieces" : "collection"]: JSON.parse(line),
    }),
  };
}

interface MemberLine {
  readonly in: string;
  readonly member?: unknown;
  readonly part?: string;
  readonly replaces?: string;
  readonly removed?: string;
  readonly ends?: number;
  readonly unixMs?: number;
}

export function readBackupMember(line: string): BackupMember {
  const { in: id, member: json, removed, ends, unixMs, ...place }: MemberLine = JSON.parse(line);
  const type = typeOfBackupId(id);
  if (ends !== undefined && type !== "hash") {
    throw wrongLine(line, "only the fields of a hash can expire");
  }
  const member = memberFromJson(type, json);
  if (member === undefined && json !== undefined) {
    throw wrongLine(line, `this is not a member of a ${type}`);
  }
  if (member?.name === "" && hasPositions(type)) throw wrongLine(line, '"position" is missing');
  const name = place.part ?? place.replaces;
  const part = name === undefined ? undefined : AFTER_CHUNK + name;
  return {
    id,
    endsMs: ends === undefined ? undefined : endsOf(String(ends), line),
    unixMs,
    member,
    part,
    removed: removed === undefined ? part : atob(removed),
  };
}

function endsOf(text: string, line: string): number {
  if (Number.isNaN(Number(text))) throw wrongLine(line, '"ends" must be a number');
  return Number(text);
}

function wrongLine(line: string, rule: string): UsageError {
  return new UsageError(`The backup's line ${line.slice(0, 100)} is wrong: ${rule}.`);
}

export function typeOfBackupId(id: string): CollectionType {
  return typeOfId(id.slice(-ID_LENGTH));
}

/**
 * Whether a collection's member lines are in the order in which clients read the members. This is
 * true for a packed hash or set, which is stored as one value. Only the IDs of those collections
 * contain a version.
 */
export function hasLinesInOrder(id: string): boolean {
  const type = typeOfBackupId(id);
  return (type === "hash" || type === "set") && id.slice(0, -ID_LENGTH).includes(".");
}

/** The times of a backup, by which its keys expire. */
export interface Times {
  /** The backup's start, as a Unix time. */
  readonly madeMs: number;
  /** The moment that the backup represents, in ms after its start. */
  readonly momentMs: number;
}

/** The times of an archive's state at a Unix time. Its lines count from 1970. */
export function archiveTimes(momentMs: number): Times {
  return { madeMs: 0, momentMs };
}

/**
 * Returns when a key or field expires, or null if it had expired at the backup's moment, or has by
 * the Unix time `nowMs`. A backup made without a leader, or by release 0.7 or earlier, has only
 * times relative to its start.
 */
export function expiryIn(times: Times, { endsMs, unixMs }: Ending, nowMs = 0): Expiring | null {
  if (typeof endsMs !== "number") return {};
  const expiresAtMs = unixMs ?? times.madeMs + Math.min(endsMs, times.momentMs + TTL_MS_MAX);
  return endsMs > times.momentMs && expiresAtMs > nowMs ? { expiresAtMs } : null;
}

/** Yields the members that had not expired at the backup's moment, and have not by `nowMs`. */
export function* membersIn(
  times: Times,
  all: Iterable<EndingMember>,
  nowMs = 0,
): Generator<CollectionMember> {
  for (const member of all) {
    const expiry = expiryIn(times, member, nowMs);
    if (expiry !== null) yield { name: member.name, value: member.value, ...expiry };
  }
}

/** Up to 1.0.0-rc.2, backups count some kinds of line apart from `others` and `members`. */
interface StoredEnd extends BackupEnd {
  readonly binary?: number;
  readonly groups?: number;
  readonly expiring?: number;
}

const LINE_FEED = 0x0a;
/** The third byte of a library's line. Testing it first saves decoding all other lines. */
const LIBRARY_INITIAL = "l".charCodeAt(0);
const RESET_LINE = Buffer.from(RESET);
/** The header line is shorter than this. Other kinds of file may have no line break at all. */
const HEAD_BYTES_MAX = 1_024;

/** Checks a backup as a stream, without buffering it. */
export class BackupCheck {
  readonly #source: string;
  readonly #checksum = createHash("sha256");
  /** The first line, once it has been read. */
  head: BackupHead | undefined;
  /** The function libraries as of the lines so far. */
  readonly libraries: Sources = new Map();
  /** Lines before the last one, and the resets among them. */
  readonly #seen = { lines: 0, resets: 0 };
  /** The last line so far, which may be incomplete. The checksum covers all lines before it. */
  #last: Buffer<ArrayBufferLike> = Buffer.alloc(0);
  /** Further chunks of `#last`. A long line is joined only once, when it is complete. */
  readonly #more: Buffer[] = [];

  /** `source` names the backup at the start of error messages. */
  constructor(source: string) {
    this.#source = source;
  }

  /** Adds the next bytes. Throws CommandError if they are not part of a backup. */
  add(bytes: Uint8Array): void {
    const chunk = Buffer.from(bytes);
    this.#more.push(chunk);
    const continues = this.head !== undefined && this.#last.at(-1) !== LINE_FEED;
    if (continues && !chunk.includes(LINE_FEED)) return;
    const all = Buffer.concat([this.#last, ...this.#more.splice(0)]);
    if (this.head === undefined && (all.includes(LINE_FEED) || all.length > HEAD_BYTES_MAX)) {
      this.head = this.#readHead(all);
    }
    // A line feed at the very end belongs to the last line.
    const end = all.lastIndexOf(LINE_FEED, all.length - 2) + 1;
    this.#checksum.update(all.subarray(0, end));
    this.#count(all.subarray(0, end));
    this.#last = all.subarray(end);
  }

  #count(lines: Buffer): void {
    for (let start = 0; start < lines.length;) {
      const end = lines.indexOf(LINE_FEED, start);
      const isReset = end - start === RESET.length && RESET_LINE.equals(lines.subarray(start, end));
      this.#seen.lines += 1;
      if (isReset) {
        this.#seen.resets += 1;
        this.libraries.clear();
      } else if (lines[start + 2] === LIBRARY_INITIAL) {
        applyLibraryLine(this.libraries, lines.toString("utf8", start, end));
      }
      start = end + 1;
    }
  }

  /**
   * Returns the trailer line, with the keys of all databases in `entries` and all kinds of members
   * in `members`. Throws CommandError if it is missing or does not match the content.
   */
  end(): BackupEnd {
    if (this.#last.length === 0) throw this.#wrong("is empty: check the command that produced it");
    this.head ??= this.#readHead(this.#last);
    const end = parseObject(this.#last.toString("utf8")) as Partial<StoredEnd> | undefined;
    if (end?.sha256 === undefined || this.#last.at(-1) !== LINE_FEED) {
      throw this.#wrong("is truncated: use a complete copy or another backup");
    }
    // The checksum does not cover the last line, whose counts decide what is restored.
    const { lines, resets } = this.#seen;
    const others = (end.others ?? 0) + (end.binary ?? 0);
    const members = (end.members ?? 0) + (end.groups ?? 0) + (end.expiring ?? 0);
    const entries = lines - 1 - members - (end.replaced ?? 0) - (end.libraries ?? 0);
    const fits =
      end.entries === entries - others && end.resets === resets && Number.isInteger(end.moment);
    if (!fits || end.sha256 !== this.#checksum.copy().digest("hex")) {
      throw this.damaged();
    }
    return { ...end, entries, others, ...(members > 0 && { members }) } as BackupEnd;
  }

  /** Call it once the whole backup has been added. */
  times(): Times {
    const momentMs = this.end().moment;
    // Every release writes `made`, but another program's file may have only the TTLs to go by.
    return { madeMs: Date.parse(this.head?.made ?? "") || Date.now() - momentMs, momentMs };
  }

  /** The error for content that no backup has. */
  damaged(): UsageError {
    this.head ??= this.#readHead(this.#last);
    return this.#wrong("was changed or damaged after it was made: use another copy or backup");
  }

  #readHead(bytes: Buffer): BackupHead {
    const line = bytes.toString("utf8", 0, HEAD_BYTES_MAX);
    const head = parseObject(line.split("\n")[0] ?? "") as Partial<BackupHead> | undefined;
    if (head?.kvnode !== "backup") {
      throw this.#wrong(
        "is not a kvnode backup (plain, gzip or zstd); " +
          `for JSON, CSV and TSV use ${kvnode("import")}`,
      );
    }
    if (Number(head.format) > BACKUP_FORMAT) {
      throw this.#wrong("was made by a newer kvnode: use that version to restore it");
    }
    return head as BackupHead;
  }

  #wrong(what: string): UsageError {
    return new UsageError(`${this.#source} ${what}.`);
  }
}

/** Such as `4 entries and 10 members`. */
export function countsOf(check: BackupCheck): string {
  const { entries, members } = check.end();
  const rest = members === undefined ? "" : ` and ${count(members, "collection member")}`;
  return count(entries, "entry", "entries") + rest + withLibraries(check);
}

export function withLibraries({ libraries }: BackupCheck): string {
  return libraries.size === 0 ? "" : `, with ${countLibraries(libraries.size)}`;
}
