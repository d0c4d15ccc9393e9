/**
 * The order of work in `kvnode import --follow`: full passes, passes over changed keys, and the
 * last pass.
 */
import { CommandError } from "#base/process/exit-code.ts";
import { count, duration } from "#base/text/words.ts";
import type { Progress } from "../../io/output.ts";
import { DisconnectedError } from "../redis/connection.ts";
import { scanKeys } from "../redis/scan.ts";
import type { Target } from "../target.ts";
import { Mirror, type MirrorParts } from "./mirror.ts";
import { showNames } from "./names.ts";
import type { Source } from "./source.ts";
import { verifyCopy } from "./verify.ts";
import { readActivity, writesSince } from "./writers.ts";

/** The pause between two passes over changed keys. A longer pause means fewer, larger batches. */
const PAUSE_MS = 100;
/**
 * The longest time for which copying changed keys may interrupt a scan. The scan then runs for at
 * least as long as the interruption took.
 */
const TURN_MS = 1_000;
/** While passes take less than this, the import keeps up. */
const QUICK_PASS_MS = 5_000;
/** The last pass takes at least this long, so that it notices a writer that still runs. */
const WATCH_MS = 250;
/** The import gives up after this many reconnects without finishing a full pass. */
const LOSSES_MAX = 3;
const CHECK_TARGET_EVERY_MS = { following: 1_000, scanning: 5_000 };
/** How often a scan examines the changes of the target, which take memory until then. */
const CHECK_CLIENTS_EVERY_MS = 1_000;

export interface PassParts extends Omit<MirrorParts, "isHurried"> {
  readonly target: Target;
  readonly stop: AbortSignal;
  note(text: string): void;
}

export class Passes {
  readonly mirrors: readonly Mirror[];
  /** How many keys the target had lost, so that the last pass copied them again. */
  copiedAgain = 0;
  readonly #parts: PassParts;
  /** The first three phases are the steps of a full pass, which copies all keys. */
  #phase: "comparing" | "scanning" | "catching up" | "following" | "verifying" = "scanning";
  /** How many keys have been compared or scanned in this phase. */
  #done = 0;
  /**
   * How long the previous pass over changed keys took, without large keys and stream comparisons.
   */
  #previousMs = 0;
  #nextTurnMs = 0;
  #checkedMs = 0;
  #clientsCheckedMs = 0;
  #isLast = false;

  constructor(sources: readonly Source[], parts: PassParts) {
    const isHurried = () => parts.stop.aborted && !this.#isLast;
    this.mirrors = sources.map((source) => new Mirror(source, { ...parts, isHurried }));
    this.#parts = parts;
  }

  /** Resolves after the stop signal, with the names of keys that changed during the last pass. */
  async run(): Promise<string[]> {
    for (let losses = 0; ;) {
      try {
        const isStopping = this.#parts.stop.aborted;
        for (const { source } of this.mirrors) await source.sync();
        if (this.#phase !== "following" || this.#gap) await this.#copyAll();
        if (isStopping) return await this.#finish();
        await this.#copyChanged();
        losses = 0;
        if (!this.#parts.stop.aborted) await Bun.sleep(PAUSE_MS);
      } catch (error) {
        if (!(error instanceof DisconnectedError) || ++losses > LOSSES_MAX) throw error;
        [this.#isLast, this.#phase, this.#done] = [false, "scanning", 0];
        await this.#parts.sink.flush();
        for (const { source } of this.mirrors) await source.reconnect();
      }
    }
  }

  /** Shows the progress, and warns if the import cannot catch up. */
  report(progress: Progress): void {
    const { lag, stop, note } = this.#parts;
    const warning = lag.check(performance.now());
    if (warning && !stop.aborted) note(warning);
    let keys = 0;
    for (const { source, copying } of this.mirrors) keys += source.changed.size + copying.size;
    const current = this.mirrors.flatMap((mirror) => mirror.current ?? []);
    const large = current.length > 0 ? `; copying the large key ${showNames(current)}` : "";
    const behind = `${count(keys, "key")} behind`;
    if (this.#phase === "scanning") progress.show(this.#done, `; ${behind}${large}`);
    else if (this.#phase === "catching up") progress.showText(`catching up; ${behind}${large}`);
    else if (this.#phase === "following") progress.showText(`${behind}; ${this.#estimate()}`);
    else if (this.#phase === "verifying") progress.showText(`${count(this.#done, "name")} read`);
    else progress.showText(`${count(this.#done, "key")} of kvnode compared with Redis; ${behind}`);
  }

  #estimate(): string {
    let lastMs = WATCH_MS + this.#previousMs;
    const hot: { name: string; tookMs: number }[] = [];
    for (const { source, copying, large, comparison } of this.mirrors) {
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
    return `last pass about ${total}${large}`;
  }

  get #gap(): string | undefined {
    return this.mirrors.find(({ source }) => source.gap)?.source.gap;
  }

  async #copyAll(): Promise<void> {
    const { target, sink, lag, stop, note } = this.#parts;
    if (this.#gap) note(`${this.#gap}, so all keys are copied again.`);
    for (const { source, skipped, copying } of this.mirrors) {
      source.gap = undefined;
      skipped.clear();
      copying.clear();
    }
    [this.#phase, this.#done] = ["comparing", 0];
    for await (const names of target.names()) {
      for (const mirror of this.mirrors) await mirror.removeAbsent(await mirror.lookUp(names));
      lag.countCopies(names.length);
      this.#done += names.length;
      await this.#interruptScan();
    }
    await sink.flush();
    [this.#phase, this.#done] = ["scanning", 0];
    for (const mirror of this.mirrors) {
      for await (const group of scanKeys(mirror.source.redis)) {
        await mirror.write(group);
        this.#done += group.length;
        await this.#interruptScan();
      }
    }
    this.#phase = "catching up";
    await this.#copyChanged();
    this.#phase = "following";
    if (stop.aborted || this.#gap) return;
    note("All keys are copied, and changes follow. To switch, stop the writers and press Ctrl-C.");
  }

  /**
   * Copies some changed keys during a scan, but only if their names use too much memory. Otherwise
   * they wait for the end of the scan, because many will change again.
   */
  async #interruptScan(): Promise<void> {
    const { sink, others } = this.#parts;
    await this.#checkTarget(CHECK_TARGET_EVERY_MS.scanning);
    if (performance.now() >= this.#clientsCheckedMs + CHECK_CLIENTS_EVERY_MS) {
      await sink.flush();
      await others.check();
      this.#clientsCheckedMs = performance.now();
    }
    const crowded = this.mirrors.filter(({ source }) => source.isCrowded);
    if (crowded.length === 0 || performance.now() < this.#nextTurnMs) return;
    await sink.flush();
    const startMs = performance.now();
    for (const mirror of crowded) await mirror.copySome(performance.now() + TURN_MS);
    await sink.flush();
    const endMs = performance.now();
    this.#nextTurnMs = endMs + (endMs - startMs);
  }

  async #copyChanged(): Promise<void> {
    const { sink, others, lag, stop, note } = this.#parts;
    const slowMs = () => this.mirrors.reduce((ms, mirror) => ms + mirror.slowMs, 0);
    await sink.flush();
    const startMs = performance.now();
    const slowBeforeMs = slowMs();
    for (const mirror of this.mirrors) await mirror.copyChanged(this.#isLast);
    await sink.flush();
    const tookMs = performance.now() - startMs;
    this.#previousMs = tookMs - (slowMs() - slowBeforeMs);
    const isQuick = tookMs < QUICK_PASS_MS && !this.#gap && !stop.aborted;
    if (isQuick && lag.reset()) note("The import has caught up.");
    await this.#checkTarget(CHECK_TARGET_EVERY_MS.following);
    await others.check();
  }

  async #checkTarget(everyMs: number): Promise<void> {
    const { target, stop } = this.#parts;
    if (stop.aborted || performance.now() < this.#checkedMs + everyMs) return;
    await target.check();
    this.#checkedMs = performance.now();
  }

  async #finish(): Promise<string[]> {
    const { target, sink, others, note } = this.#parts;
    this.#isLast = true;
    const watch = async (mirror: Mirror) => {
      const before = await readActivity(mirror.source.redis);
      return async () => {
        await mirror.findChanges(true);
        const keys = await mirror.lookUp(mirror.source.takeChanged());
        const isWritten = await writesSince(mirror.source.redis, before, others.own);
        return { mirror, keys, late: keys.filter(isWritten) };
      };
    };
    const looks = await Promise.all(this.mirrors.map(watch));
    await Promise.all([this.#copyChanged().then(() => this.#verify()), Bun.sleep(WATCH_MS)]);
    const found = await Promise.all(looks.map((look) => look()));
    const late = found.flatMap((it) => it.late.map(({ name }) => name));
    // Apply removals only if no key was written during this pass. A removal may be one half of a
    // move such as RENAME, whose other half was not copied.
    for (const { mirror, keys } of late.length === 0 ? found : []) await mirror.removeAbsent(keys);
    await sink.flush();
    await target.check();
    await others.checkAll();
    const gap = this.#gap;
    if (gap) throw new CommandError(`${gap} during the last pass; stop all writers first.`);
    const torn = late.filter((name) => this.mirrors.some(({ large }) => large.has(name)));
    if (torn.length > 0) {
      note(`Large keys changed while they were read, and may be inconsistent: ${showNames(torn)}.`);
    }
    return late;
  }

  async #verify(): Promise<void> {
    const onProgress = (names: number) => {
      [this.#phase, this.#done] = ["verifying", names];
    };
    this.copiedAgain += await verifyCopy({ ...this.#parts, mirrors: this.mirrors, onProgress });
  }
}
