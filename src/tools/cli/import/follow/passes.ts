/** The order of a follow's work: full passes, passes over changed keys, and the last pass. */
import { CommandError } from "#base/exit-code.ts";
import { count, duration, list } from "#base/words.ts";
import { showKeyBytes } from "../input-file.ts";
import { DisconnectedError } from "../redis/connection.ts";
import { scanKeys } from "../redis/scan.ts";
import { bytesOf, Mirror, type MirrorParts } from "./mirror.ts";
import type { Source } from "./source.ts";
import type { Target } from "./target.ts";

/** The time between two passes over changed keys. A longer one saves batches. */
const PAUSE_MS = { following: 100, scanning: 5_000 };
/** The last pass takes at least this long, so that it notices a writer that still runs. */
const WATCH_MS = 250;
/** If this many connections in a row end within a full pass, the next one would too. */
const LOSSES_MAX = 3;
const CHECK_TARGET_EVERY_MS = 1_000;

export interface PassParts extends Omit<MirrorParts, "isHurried"> {
  readonly target: Target;
  readonly stop: AbortSignal;
  note(text: string): void;
}

export class Passes {
  readonly mirrors: readonly Mirror[];
  /** How many keys the full pass has read. Undefined unless one is running. */
  scanned: number | undefined = 0;
  readonly #parts: PassParts;
  /** The previous pass over changed keys. Its time leaves out the slow work. */
  #previous = { tookMs: 0, endMs: 0 };
  #checkedMs = 0;
  #isLast = false;

  constructor(sources: readonly Source[], parts: PassParts) {
    const isHurried = () => parts.stop.aborted && !this.#isLast;
    this.mirrors = sources.map((source) => new Mirror(source, { ...parts, isHurried }));
    this.#parts = parts;
  }

  /** Resolves after the stop signal, with the names of keys that changed during the last pass. */
  async run(): Promise<string[]> {
    for (let losses = 0; ; ) {
      try {
        const isStopping = this.#parts.stop.aborted;
        for (const { source } of this.mirrors) await source.sync();
        if (this.scanned !== undefined || this.#gap) await this.#copyAll();
        if (isStopping) return await this.#finish();
        await this.#copyChanged();
        losses = 0;
        if (!this.#parts.stop.aborted) await Bun.sleep(PAUSE_MS.following);
      } catch (error) {
        if (!(error instanceof DisconnectedError) || ++losses > LOSSES_MAX) throw error;
        [this.#isLast, this.scanned] = [false, 0];
        await this.#parts.sink.flush();
        for (const { source } of this.mirrors) await source.reconnect();
      }
    }
  }

  describe(): string {
    let [behind, lastMs] = [0, WATCH_MS + this.#previous.tookMs];
    const hot: { name: string; tookMs: number }[] = [];
    for (const { source, copying, large, comparison } of this.mirrors) {
      behind += source.changed.size + copying.size;
      lastMs += 2 * comparison.tookMs;
      for (const [name, { tookMs }] of large) {
        const copies = Number(source.changed.has(name)) + Number(copying.has(name));
        if (copies > 0) hot.push({ name, tookMs: copies * tookMs });
      }
    }
    hot.sort((one, other) => other.tookMs - one.tookMs);
    const total = duration(hot.reduce((sum, { tookMs }) => sum + tookMs, lastMs));
    const large =
      hot.length > 0 ? `; large and changing: ${showNames(hot.map((it) => it.name))}` : "";
    return `${count(behind, "key")} behind; last pass about ${total}${large}`;
  }

  get #gap(): string | undefined {
    return this.mirrors.find(({ source }) => source.gap)?.source.gap;
  }

  async #copyAll(): Promise<void> {
    const { target, sink, stop, note } = this.#parts;
    if (this.#gap) note(`${this.#gap}, so all keys are copied again.`);
    this.scanned = 0;
    for (const { source, skipped } of this.mirrors) {
      source.gap = undefined;
      skipped.clear();
    }
    // Without this, the names of changed keys could outgrow their memory in every full pass.
    const keepUp = async () => {
      if (performance.now() > this.#previous.endMs + PAUSE_MS.scanning) await this.#copyChanged();
    };
    for await (const names of target.names()) {
      for (const mirror of this.mirrors) await mirror.write((await mirror.lookUp(names)).gone);
      await keepUp();
    }
    await sink.flush();
    for (const mirror of this.mirrors) {
      for await (const group of scanKeys(mirror.source.redis)) {
        await mirror.write(group);
        this.scanned += group.length;
        await keepUp();
      }
    }
    await this.#copyChanged();
    this.scanned = undefined;
    if (stop.aborted || this.#gap) return;
    note("All keys are copied, and changes follow. To switch, stop the writers and press Ctrl-C.");
  }

  async #copyChanged(): Promise<void> {
    const { target, sink, stop } = this.#parts;
    const timeMs = () => this.mirrors.reduce((ms, { slowMs }) => ms - slowMs, performance.now());
    await sink.flush();
    const startMs = timeMs();
    for (const mirror of this.mirrors) await mirror.copyChanged(this.#isLast);
    await sink.flush();
    this.#previous = { tookMs: timeMs() - startMs, endMs: performance.now() };
    if (stop.aborted || performance.now() < this.#checkedMs + CHECK_TARGET_EVERY_MS) return;
    await target.check();
    this.#checkedMs = performance.now();
  }

  async #finish(): Promise<string[]> {
    const { target, sink } = this.#parts;
    this.#isLast = true;
    await Promise.all([this.#copyChanged(), Bun.sleep(WATCH_MS)]);
    const look = async (mirror: Mirror) => {
      await mirror.findChanges(true);
      return { mirror, ...(await mirror.lookUp(mirror.source.takeChanged())) };
    };
    const found = await Promise.all(this.mirrors.map(look));
    // Absent keys prove no writer: keys go on expiring, and other databases may be in use.
    const late = found.flatMap(({ present }) => present);
    // Beside late writes, a removal may be one half of a move.
    for (const { mirror, gone } of late.length === 0 ? found : []) await mirror.write(gone);
    await sink.flush();
    await target.check();
    const torn = late.filter((name) => this.mirrors.some(({ large }) => large.has(name)));
    const problem =
      torn.length > 0 ? `The large key ${showNames(torn.slice(0, 1))} changed` : this.#gap;
    if (problem) throw new CommandError(`${problem} during the last pass; stop all writers first.`);
    return late;
  }
}

export function showNames(names: readonly string[]): string {
  return list(names.map((name) => showKeyBytes(bytesOf(name))));
}
