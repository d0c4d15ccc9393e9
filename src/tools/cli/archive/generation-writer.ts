/** Cuts the lines of one generation into segments, and stores them in order. */
import { randomUUID } from "node:crypto";
import { isEntryLine } from "#core/contracts/api/backup.ts";
import { isMarkLine, type Mark, versionIn } from "#core/contracts/api/changes.ts";
import { encodeSegment, type Header, nameOf, type Point } from "./segment.ts";

/** A segment is cut at about this many characters, even within a base or a round of commits. */
const SEGMENT_UNITS = 4 * 1024 * 1024;

/** Resolves when the segment is stored. Segments are stored in the order of the calls. */
export type Enqueue = (name: string, bytes: Promise<Buffer>, units: number) => Promise<void>;

export class GenerationWriter {
  /** Describes the lines so far. Its `segment` is the next one. */
  #header: Header;
  #lines: string[] = [];
  #units = 0;
  /** The last mark among `#lines`, which is parsed only when it is needed. */
  #markAt: number | undefined;
  readonly #enqueue: Enqueue;
  /** Whether the base is complete in the store, and not only here. */
  isRestorable: boolean;

  constructor(header: Header, enqueue: Enqueue) {
    this.#header = { ...header, end: undefined };
    this.#enqueue = enqueue;
    this.isRestorable = header.last !== undefined;
  }

  static begin(generation: number, group: string, enqueue: Enqueue): GenerationWriter {
    return new GenerationWriter({ generation, segment: 0, group, id: randomUUID() }, enqueue);
  }

  get number(): number {
    return this.#header.generation;
  }

  get first(): Mark | undefined {
    return this.#header.first?.mark;
  }

  get last(): Mark | undefined {
    return this.#lastPoint?.mark;
  }

  get #lastPoint(): Point | undefined {
    const { generation, segment, last } = this.#header;
    if (this.#markAt === undefined) return last;
    const mark = JSON.parse(this.#lines[this.#markAt] as string) as Mark;
    return { generation, segment, line: this.#markAt + 1, mark };
  }

  add(line: string): void {
    const { first, keys } = this.#header;
    this.#lines.push(line);
    this.#units += line.length;
    if (isMarkLine(line)) {
      this.#markAt = this.#lines.length - 1;
      if (first === undefined) {
        this.#header = { ...this.#header, first: this.#lastPoint };
        this.cut();
      }
    } else if (keys === undefined && isEntryLine(line) && versionIn(line) !== undefined) {
      this.#header = { ...this.#header, keys: first === undefined ? "base" : "changes" };
    } else if (keys === "base" && first === undefined && line.startsWith('{"flush":')) {
      // A flush during the base may have left it without keys.
      this.#header = { ...this.#header, keys: "changes" };
    }
    if (this.#units >= SEGMENT_UNITS) this.cut();
    if (this.#units >= SEGMENT_UNITS) this.cutAll();
  }

  /**
   * Drops the lines after the last mark, and returns that mark, unless such lines are stored. A
   * leader checks only that it still has the mark's state, and may have lost the later writes.
   */
  rewind(): Mark | undefined {
    this.#keep(this.#lines.slice(0, (this.#markAt ?? -1) + 1));
    return this.#markAt === undefined && this.#header.unmarked ? undefined : this.last;
  }

  /**
   * Stores the lines up to the last mark, so that a successor can resume there, or all lines of an
   * incomplete base. With `end`, it stores a segment even if there are none.
   */
  cut(end?: Header["end"]): void {
    const count = this.first === undefined ? this.#lines.length : (this.#markAt ?? -1) + 1;
    if (count > 0 || end !== undefined) this.#store(count, end);
  }

  /** Also stores the lines after the last mark. */
  cutAll(): void {
    if (this.#lines.length > 0) this.#store(this.#lines.length, undefined);
  }

  #store(count: number, end: Header["end"]): void {
    const [lines, units] = [this.#lines.slice(0, count), this.#units];
    const isUnmarked = count === 0 ? this.#header.unmarked : count - 1 !== this.#markAt;
    const unmarked = isUnmarked || undefined;
    const header = { ...this.#header, last: this.#lastPoint, unmarked, end };
    this.#header = { ...header, segment: header.segment + 1 };
    this.#keep(end === undefined ? this.#lines.slice(count) : []);
    this.#markAt = undefined;
    const stored = this.#enqueue(nameOf(header), encodeSegment(header, lines), units - this.#units);
    void stored.then(() => (this.isRestorable ||= header.last !== undefined));
  }

  #keep(lines: string[]): void {
    this.#lines = lines;
    this.#units = lines.reduce((sum, line) => sum + line.length, 0);
  }
}
