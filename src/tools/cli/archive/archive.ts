/** Finds the states in an archive by their time, and reads the lines that lead to them. */
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { printNote } from "../io/output.ts";
import { Catalog, type Generation } from "./catalog.ts";
import { BrokenSegment, type Header, type Point } from "./segment.ts";
import { type Store, storeAt } from "./store.ts";
import { LATEST, showTime } from "./times.ts";

/** A state counts as that of a time if it existed at most this long before. */
export const EXACT_MS = 1_000;
/** A mark can follow its commits by a little, although the leader has sent them at once. */
const MARK_DELAY_MS = 20;
/** A writer that lags by more than this counts as stopped. Readers wait as long for it. */
export const LAG_MS_MAX = 60_000;
const POLL_MS = 500;

/** The lines up to the next mark. A step without `mark` has only some of them. */
export interface Step {
  readonly lines: readonly string[];
  readonly mark?: Mark;
  /** Set with `mark`. */
  readonly point?: Point;
}

/** A generation whose base is complete. */
export interface Restorable extends Generation {
  readonly header: Header & { readonly first: Point; readonly last: Point };
}

export function isRestorable(generation: Generation): generation is Restorable {
  return generation.header?.last !== undefined;
}

/** A time is in a gap, which begins at `fromMs`. */
export class GapError extends UsageError {
  readonly fromMs: number;

  constructor(place: string, fromMs: number, toMs: number) {
    super(
      `${place} has a gap from ${showTime(fromMs)} to ${showTime(toMs)}: choose one of these ` +
        "two times, or one outside them.",
    );
    this.fromMs = fromMs;
  }
}

export class Archive {
  readonly catalog: Catalog;
  readonly generations: readonly Restorable[];
  readonly #newest: Restorable;

  /** Throws UsageError unless the catalog has a complete base. */
  constructor(catalog: Catalog) {
    const { place, generations } = catalog;
    this.catalog = catalog;
    this.generations = generations.filter(isRestorable);
    const newest = this.generations.at(-1);
    if (newest === undefined) {
      const writer = kvnode("backup --follow");
      throw new UsageError(
        generations.length === 0
          ? `${place} has no archive: check the path, or start one with ${writer}.`
          : `${place} has no complete base: wait for its writer, or start ${writer}.`,
      );
    }
    this.#newest = newest;
  }

  /** Waits while a running writer has yet to reach the past time `untilMs`. */
  static async open(place: string, untilMs = 0, store: Store = storeAt(place)): Promise<Archive> {
    const catalog = new Catalog(place, store);
    const endMs = performance.now() + LAG_MS_MAX;
    for (let polls = 0; ; polls++) {
      await catalog.refresh();
      const archive = new Archive(catalog);
      const { at } = archive.end.mark;
      if (untilMs <= at || untilMs === LATEST) return archive;
      const hasStopped = catalog.generations.every(({ header }) => header?.end !== undefined);
      const mayArrive = untilMs <= Date.now() && Date.now() - at < LAG_MS_MAX && !hasStopped;
      if (!mayArrive || performance.now() > endMs) throw archive.#outside(untilMs);
      if (polls === 0) printNote(`Waiting until the archive reaches ${showTime(untilMs)}.`);
      await Bun.sleep(POLL_MS);
    }
  }

  get place(): string {
    return this.catalog.place;
  }

  get group(): string {
    return this.#newest.header.group;
  }

  get start(): Point {
    return (this.generations[0] as Restorable).header.first;
  }

  get end(): Point {
    return this.#newest.header.last;
  }

  /**
   * Finds the last state at or before `ms`. With "after", it includes the changes that may have
   * been committed by then, although their mark is later. Throws UsageError for a time that the
   * archive can't prove.
   */
  async locate(ms: number, rounding: "before" | "after" = "before"): Promise<Point> {
    if (ms === LATEST) return this.end;
    const generation = this.generations.findLast(({ header }) => header.first.mark.at <= ms);
    if (generation === undefined || ms > this.end.mark.at) throw this.#outside(ms);
    let found = await this.#search(generation, ms);
    let hasChanges = false;
    for await (const { lines, point } of this.changes(found)) {
      hasChanges ||= lines.length > 0;
      if (point === undefined) continue;
      const { at, late } = point.mark;
      if (at <= ms) {
        [found, hasChanges] = [point, false];
        continue;
      }
      if (!hasChanges || found.mark.at === ms) break;
      if (rounding === "after" && at - ms <= (late ? EXACT_MS : MARK_DELAY_MS)) return point;
      // The changes of a late mark may be older than `ms`.
      if (ms - found.mark.at <= EXACT_MS && !(rounding === "after" && late)) break;
      throw new GapError(this.place, found.mark.at, at);
    }
    return found;
  }

  /** Returns a point at or before `ms`, usually within one segment of it. */
  async #search(generation: Restorable, ms: number): Promise<Point> {
    const { first, last } = generation.header;
    if (last.mark.at <= ms) return last;
    let found = first;
    for (let [low, high] = [first.segment, last.segment]; low <= high;) {
      const middle = (low + high) >> 1;
      // If the state needs a broken segment, reading up to it says so.
      const point = (await this.catalog.headerOf(generation, middle))?.last;
      if (point === undefined || point.mark.at > ms) high = middle - 1;
      else [found, low] = [point, middle + 1];
    }
    return found;
  }

  /** Yields a reset, a base, and the changes up to this point. */
  stateAt(point: Point): AsyncGenerator<Step> {
    return this.#steps(point.generation, undefined, point);
  }

  /** Yields the changes after `from`. Each later generation begins with a reset and its base. */
  changes(from: Point, to = this.end): AsyncGenerator<Step> {
    return this.#steps(from.generation, from, to);
  }

  /** With `onBroken`, it goes on at the next base after a broken file. */
  all(onBroken?: (error: BrokenSegment) => void): AsyncGenerator<Step> {
    return this.#steps(this.start.generation, undefined, this.end, onBroken);
  }

  async *#steps(
    first: number,
    from: Point | undefined,
    to: Point,
    onBroken?: (error: BrokenSegment) => void,
  ): AsyncGenerator<Step> {
    const due = this.generations.filter(({ number }) => number >= first && number <= to.generation);
    for (const [index, generation] of due.entries()) {
      const next = due[index + 1]?.header.first;
      const start = index === 0 ? from : undefined;
      if (start === undefined) yield { lines: [RESET] };
      try {
        // A generation goes on until the next base is stored, so the two overlap.
        for await (const step of this.stepsOf(generation, start, next ? undefined : to)) {
          if (next && step.mark && step.mark.at >= next.mark.at) break;
          yield step;
        }
      } catch (error) {
        if (onBroken === undefined || !(error instanceof BrokenSegment)) throw error;
        onBroken(error);
      }
    }
  }

  /** Yields the steps of one generation, from its start or after `from`. */
  async *stepsOf(
    generation: Restorable,
    from?: Point,
    to = generation.header.last,
  ): AsyncGenerator<Step> {
    if (from?.segment === to.segment && from.line === to.line) return;
    for await (const read of this.catalog.segments(generation, from?.segment ?? 0, to.segment)) {
      const { segment } = read.header;
      const all = read.lines();
      const end = segment === to.segment ? to.line : all.length;
      let start = segment === from?.segment ? from.line : 0;
      for (let line = start + 1; line <= end; line++) {
        const text = all[line - 1] as string;
        if (!isMarkLine(text)) continue;
        const mark = JSON.parse(text) as Mark;
        const point = { generation: generation.number, segment, line, mark };
        yield { lines: all.slice(start, line - 1), mark, point };
        start = line;
      }
      if (start < end) yield { lines: all.slice(start, end) };
    }
  }

  #outside(ms: number): UsageError {
    const [from, to] = [this.start, this.end].map(({ mark }) => showTime(mark.at));
    return new UsageError(
      `${this.place} does not have ${showTime(ms)}: choose a time from ${from} to ${to}.`,
    );
  }
}
