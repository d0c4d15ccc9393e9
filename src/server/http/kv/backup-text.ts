/** Writes the lines that src/core/contracts/api/backup.ts describes. */

import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import {
  BACKUP_FORMAT,
  type BackupEnd,
  type BackupHead,
  isLibraryLine,
  isMemberLine,
  isReplacingLine,
  RESET,
} from "#core/contracts/api/backup.ts";
import { isMemberKey } from "#core/entries/collections/member-entry.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { PAGE_BUDGET, PAGE_BUDGET_MAX } from "#core/entries/version-scan.ts";
import type { HttpParts } from "../parts.ts";
import { delayedLine, isDerived, keyLine, libraryLine, MemberLines } from "./backup-lines.ts";
import type { Source, SourceEvent } from "./backup-local.ts";
import { BackupOutput } from "./backup-output.ts";

/**
 * Sizes a backup's steps so that it outruns concurrent writes. This applies where no local replica
 * sizes the steps: to other workers' pages, and to `level=local`. Each step must produce
 * `units * addedLines / initialLines` of text, where added lines result from clients' writes. So
 * steps stay short at a moderate write rate, and otherwise grow until the backup is faster than the
 * writes.
 */
const CHASE = { units: 512 * 1024, firstLinesMin: 100_000 };

/** The least text to send at once. Smaller writes to the socket would take more time. */
const CHUNK_UNITS = 64 * 1024;

export type BackupTextParts = Pick<HttpParts, "service" | "clock" | "scheduler" | "madeGarbage">;

export class BackupText {
  readonly #moment: Source["watch"];
  readonly #output: BackupOutput;
  readonly #memberLines = new MemberLines(() => this.#sinceMs());
  readonly #beganAtMs = performance.now();
  /**
   * The expected number of lines without concurrent writes. Further lines come from such writes.
   */
  #firstLines: number;
  readonly #parts: BackupTextParts;
  /** Set if the backup runs without pauses, instead of as throttled background work. */
  readonly #slice: TimeSlice | undefined;
  readonly #counts = { entries: 0, others: 0, members: 0, replaced: 0, libraries: 0 };
  #resets = 0;
  /** How much more text the current step must produce before the backup yields. */
  #stepUnitsLeft = 0;

  constructor(source: Source, parts: BackupTextParts, slice: TimeSlice | undefined) {
    this.#parts = parts;
    this.#output = new BackupOutput(parts.clock);
    this.#slice = slice;
    this.#firstLines = parts.service.backupLines();
    this.#moment = source.watch;
    source.onProgress?.(() => this.#output.keepAlive());
  }

  /** Returns the backup's body. It aborts without its last line if the node can't continue. */
  stream(caveats: Pick<BackupHead, "stale" | "partial">): ReadableStream<Uint8Array> {
    const made = new Date().toISOString();
    const head: BackupHead = { kvnode: "backup", format: BACKUP_FORMAT, made, ...caveats };
    return new ReadableStream<Uint8Array>({
      start: (controller) => this.#output.start(controller, head),
      pull: async () => {
        let text = "";
        let events: readonly SourceEvent[];
        const isLast = () => events.some(({ type }) => type === "caught-up");
        do {
          if (this.#stepUnitsLeft <= 0) await this.#turn();
          events = await this.#moment.next();
          if (events.length === 0) return this.#output.abort();
          const page = events.map((event) => this.#lines(event)).join("");
          this.#stepUnitsLeft -= Math.max(page.length, PAGE_BUDGET);
          text += page;
        } while (text.length < CHUNK_UNITS && !isLast());
        // Large values have been copied several times by now, so report the garbage for collection.
        this.#parts.madeGarbage?.(text.length);
        this.#output.write(text);
        if (isLast()) {
          this.#moment.close();
          this.#output.end(this.#end());
        }
      },
      cancel: () => this.#moment.close(),
    });
  }

  /** Resolves when the next page may be read. */
  async #turn(): Promise<void> {
    if (this.#slice !== undefined) {
      if (this.#slice.over) await this.#slice.next().catch(() => this.#moment.close());
      return;
    }
    const lines = Object.values(this.#counts).reduce((sum, count) => sum + count);
    const added = (lines - this.#firstLines) / Math.max(this.#firstLines, CHASE.firstLinesMin);
    const step = Promise.withResolvers<void>();
    const { shared } = this.#parts.scheduler.pacer;
    if (shared.admits(step.resolve, added > 0 ? "adaptive" : "bulk")) return;
    await step.promise;
    this.#stepUnitsLeft = Math.min(PAGE_BUDGET_MAX, added * CHASE.units);
  }

  #lines(event: SourceEvent): string {
    switch (event.type) {
      case "changes":
        return event.entries.map((entry) => this.#line(entry, event.partition)).join("");
      case "lines": {
        this.#output.keepAlive();
        const byMs = event.beganAtMs - this.#beganAtMs;
        return event.lines.map((line) => this.#counted(delayedLine(line, byMs))).join("");
      }
      case "reset":
        this.#counts.entries += 1;
        this.#resets += 1;
        return `${RESET}\n`;
      case "catching-up":
      case "caught-up":
        return "";
    }
  }

  #line(entry: ReadEntry, partition: number | undefined): string {
    const { key, value } = entry;
    if (isMemberKey(key) && isDerived(key)) {
      this.#firstLines -= 1;
      return "";
    }
    if (isMemberKey(key)) return this.#ofOneEntry(this.#memberLines.ofEntry(entry, partition));
    if (isLibraryKey(key)) {
      // The other partitions only have copies of the libraries of partition 0.
      const isNeeded = !partition && (value !== undefined || this.#counts.libraries > 0);
      return isNeeded ? this.#counted(libraryLine(entry)) : "";
    }
    const members = this.#memberLines.ofKey(entry, partition);
    return this.#ofOneEntry([...members, keyLine(entry, partition, this.#sinceMs())]);
  }

  #ofOneEntry(lines: readonly string[]): string {
    // `#firstLines` began with one line for each entry, but this entry may have more or none.
    this.#firstLines += lines.length - 1;
    return lines.map((line) => this.#counted(line)).join("");
  }

  #counted(line: string): string {
    if (line.startsWith('{"key":')) this.#counts.entries += 1;
    else if (isReplacingLine(line)) this.#counts.replaced += 1;
    else if (isMemberLine(line)) this.#counts.members += 1;
    else if (isLibraryLine(line)) this.#counts.libraries += 1;
    else this.#counts.others += 1;
    return `${line}\n`;
  }

  #end(): Omit<BackupEnd, "sha256"> {
    const moment = Math.floor(this.#sinceMs());
    const { entries, ...rest } = this.#counts;
    const present = Object.fromEntries(Object.entries(rest).filter(([, count]) => count > 0));
    return { moment, entries, ...present, resets: this.#resets };
  }

  #sinceMs(): number {
    return performance.now() - this.#beganAtMs;
  }
}
