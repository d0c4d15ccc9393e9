/** The manifest of an append-only directory. Each line has key-value pairs that describe a file. */
import { toByteString } from "#base/encoding/utf8.ts";
import { splitQuoted } from "#base/text/quoted-words.ts";
import { RedisFileError } from "../redis-files/records.ts";

const TYPES = { b: "base", i: "incremental", h: "history" } as const;
const LINE_LENGTH_MAX = 1_024;

export interface ManifestEntry {
  /** The file's name, relative to the manifest's directory. */
  readonly name: string;
  /** Base files and incremental files are counted separately, from 1. */
  readonly sequence: number;
  /** A history file has been replaced by a rewrite, and waits for its removal. */
  readonly type: (typeof TYPES)[keyof typeof TYPES];
}

/** Parses a manifest. Throws RedisFileError for any manifest that Redis would refuse. */
export function parseManifest(bytes: Buffer): ManifestEntry[] {
  const lines = bytes.toString("latin1").split("\n");
  if (lines.pop() !== "") throw invalid(lines.length + 1, "is cut off");
  const entries: ManifestEntry[] = [];
  for (const [at, line] of lines.entries()) {
    if (line.startsWith("#")) continue;
    const entry = line.length <= LINE_LENGTH_MAX ? entryOf(line) : undefined;
    if (entry === undefined) throw invalid(at + 1, "does not describe a file of its directory");
    const earlier = entries.findLast(({ type }) => type === entry.type);
    if (earlier?.type === "base") throw invalid(at + 1, "names a second base file");
    if (earlier?.type === "incremental" && earlier.sequence >= entry.sequence) {
      throw invalid(at + 1, "is out of order");
    }
    entries.push(entry);
  }
  if (lines.length === 0) throw invalid(1, "is missing");
  return entries;
}

export function formatManifest(entries: readonly ManifestEntry[]): string {
  const lines = entries.map(({ name, sequence, type }) => {
    return `file ${quoted(name)} seq ${sequence} type ${type[0]}\n`;
  });
  return lines.join("");
}

function invalid(line: number, problem: string): RedisFileError {
  const advice = "restore it from a backup, or let Redis write it again with BGREWRITEAOF";
  return new RedisFileError(`is no valid manifest, because line ${line} ${problem}`, advice);
}

/** Parses one line. Unknown fields, such as the replication offsets of Redis 8, are ignored. */
function entryOf(line: string): ManifestEntry | undefined {
  const words = splitQuoted(line.trim());
  if (words === undefined || words.length % 2 === 1) return undefined;
  const field = (name: string) =>
    words.findLast((_, at) => at % 2 === 1 && words[at - 1]?.toLowerCase() === name) ?? "";
  const name = Buffer.from(field("file"), "latin1").toString();
  const sequence = Number.parseInt(field("seq"), 10);
  const type = TYPES[field("type")[0] as keyof typeof TYPES];
  return type && sequence > 0 && /^[^/\\\0]+$/.test(name) ? { name, sequence, type } : undefined;
}

function quoted(name: string): string {
  if (/^[\w.-]+$/.test(name)) return name;
  const bytes = toByteString(name);
  const hexOf = (byte: string) => byte.charCodeAt(0).toString(16).padStart(2, "0");
  return `"${bytes.replace(/[^ -~]|["\\]/g, (byte) => `\\x${hexOf(byte)}`)}"`;
}
