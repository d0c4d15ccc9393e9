/** The format of an archive's files; see DESIGN.md. */
import { hash } from "node:crypto";
import { UsageError } from "#base/process/exit-code.ts";
import type { Mark } from "#core/contracts/api/changes.ts";

const FORMAT = 1;
const CHECKSUM_BYTES = 64;
const NAME = /^(\d{8})\/(\d{8})\.kvlog$/;

/** How often a writer stores a segment. */
export const SEGMENT_MS = 5_000;

export interface SegmentId {
  readonly generation: number;
  readonly segment: number;
}

/** The place right after a mark. */
export interface Point extends SegmentId {
  /** The number of the segment's lines up to here. */
  readonly line: number;
  readonly mark: Mark;
}

/** Describes a generation as of one of its segments. */
export interface Header extends SegmentId {
  readonly group: string;
  /** Random for each generation, so that the files of two archives are never read together. */
  readonly id: string;
  /** The first mark, which ends the base, and the last one. Both are absent until then. */
  readonly first?: Point | undefined;
  readonly last?: Point | undefined;
  /** Set if stored lines follow `last`. Only the stream that sent them may continue. */
  readonly unmarked?: true | undefined;
  /** Set if the base has keys. Otherwise it says whether the changes have any. */
  readonly keys?: "base" | "changes" | undefined;
  /** Set in a writer's last segment. After `closed`, no writer may continue the generation. */
  readonly end?: "stopped" | "closed" | undefined;
}

export interface Segment {
  readonly header: Header;
  lines(): string[];
}

/** A file is missing, or is not what a writer has stored under its name. */
export class BrokenSegment extends UsageError {
  readonly problem: string;

  constructor(problem: string, advice: string) {
    super(`${problem}: ${advice}.`);
    this.problem = problem;
  }
}

const padded = (number: number) => String(number).padStart(8, "0");

export function folderOf(generation: number): string {
  return `${padded(generation)}/`;
}

export function nameOf({ generation, segment }: SegmentId): string {
  return `${folderOf(generation)}${padded(segment)}.kvlog`;
}

export function idOf(name: string): SegmentId | undefined {
  const [, generation, segment] = NAME.exec(name) ?? [];
  return generation ? { generation: Number(generation), segment: Number(segment) } : undefined;
}

export async function encodeSegment(header: Header, lines: readonly string[]): Promise<Buffer> {
  const head = Buffer.from(`${JSON.stringify({ format: FORMAT, ...header })}\n`);
  const body = Buffer.concat([head, await Bun.zstdCompress(lines.join("\n"), { level: 1 })]);
  return Buffer.concat([Buffer.from(`${hash("sha256", body)}\n`), body]);
}

/** `path` names the file in errors. */
export function decodeSegment(bytes: Buffer | undefined, id: SegmentId, path: string): Segment {
  const broken = (what: string) =>
    new BrokenSegment(`${path} ${what}`, "put it back from a copy, or choose an earlier time");
  if (bytes === undefined) throw broken("is missing");
  const body = bytes.subarray(CHECKSUM_BYTES + 1);
  const checksum = bytes.toString("latin1", 0, CHECKSUM_BYTES + 1);
  if (checksum !== `${hash("sha256", body)}\n`) throw broken("is damaged");
  const end = body.indexOf("\n");
  const header = JSON.parse(body.toString("utf8", 0, end)) as Header & { format: number };
  if (header.format !== FORMAT) {
    throw new UsageError(`${path} was made by a newer kvnode: use that version.`);
  }
  if (nameOf(header) !== nameOf(id)) throw broken("is a copy of another file");
  const lines = () => {
    const text = Bun.zstdDecompressSync(body.subarray(end + 1)).toString();
    return text === "" ? [] : text.split("\n");
  };
  return { header, lines };
}
