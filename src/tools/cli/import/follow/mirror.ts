/** Makes the target's keys equal to those of one Redis primary; see ../DESIGN.md. */

import { hasIds } from "#base/keyspace/collection-types.ts";
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { DRIFT_MS } from "../../transfer/own-writes.ts";
import { keyBytesProblem } from "../check-entries.ts";
import type { Page, Position } from "../redis/collection-pages.ts";
import { KeyChangedError } from "../redis/connection.ts";
import { type Copied, copyKey, type EntrySink } from "../redis/entry-sink.ts";
import { LongNameError } from "../redis/group-pages.ts";
import { readKeys, type ScannedCollection, type ScannedKey } from "../redis/scan.ts";
import type { LagDetector } from "./lag-detector.ts";
import { bytesOf } from "./names.ts";
import type { OtherClients } from "./other-clients.ts";
import type { Source } from "./source.ts";
import { hasChanged, readGroups, type StreamState } from "./stream-state.ts";

const KEYS_TOGETHER = 1_000;
/**
 * How many streams are compared at once. The number is low because each XINFO STREAM reply includes
 * two entries, which may be large.
 */
const STREAMS_TOGETHER = 100;
/**
 * Slow work is repeated at intervals of at least this many times its duration, so that it delays
 * other work only a little.
 */
const PAUSE_FACTOR = 10;

export interface MirrorParts {
  readonly sink: EntrySink;
  readonly lag: LagDetector;
  readonly others: OtherClients;
  /** Whether the user has pressed Ctrl-C, and the last pass has not begun yet. */
  isHurried(): boolean;
  onSkipped(key: Buffer, reason: string): void;
}

/** How long some work took, and when it may be repeated. */
function timedSince(startMs: number) {
  const tookMs = performance.now() - startMs;
  return { tookMs, dueMs: startMs + PAUSE_FACTOR * tookMs };
}

export class Mirror {
  readonly source: Source;
  /** The keys that kvnode cannot hold, with the reasons. */
  readonly skipped = new Map<string, string>();
  /** The collections that take several pages to read, with the timing of their last copy. */
  readonly large = new Map<string, ReturnType<typeof timedSince>>();
  /** The changed keys that are being copied. */
  readonly copying = new Set<string>();
  comparison = { tookMs: 0, dueMs: 0 };
  /** The total time spent on large keys and on comparing streams. */
  slowMs = 0;
  /** The large key that is being copied. */
  current: string | undefined;
  readonly #streams = new Map<string, StreamState>();
  readonly #parts: MirrorParts;

  constructor(source: Source, parts: MirrorParts) {
    this.source = source;
    this.#parts = parts;
  }

  /**
   * Copies each changed key once. Except in the last pass, large keys and the comparison of streams
   * are throttled: they are skipped until their `dueMs`.
   */
  async copyChanged(isLast: boolean): Promise<void> {
    const { source } = this;
    const isDue = (work?: { dueMs: number }) =>
      isLast || work === undefined || (work.dueMs <= performance.now() && !this.#parts.isHurried());
    await this.findChanges(isDue(this.comparison));
    const due = [...source.changed].filter((name) => isDue(this.large.get(name)));
    // The last pass unmarks all changed keys before it copies any. A key that is marked afterward
    // must then have been written during the pass.
    if (isLast) this.#take(due);
    for (const part of inParts(due, KEYS_TOGETHER))
      await this.#copy(isLast ? part : this.#take(part));
  }

  /** Copies changed keys that are not large, until about `endMs`. */
  async copySome(endMs: number): Promise<void> {
    const names = [...this.source.changed].filter((name) => !this.large.has(name));
    for (const part of inParts(names, KEYS_TOGETHER)) {
      await this.#copy(this.#take(part));
      if (performance.now() >= endMs) return;
    }
  }

  #take(names: readonly string[]): readonly string[] {
    for (const name of names) {
      this.source.unmark(name);
      this.copying.add(name);
    }
    return names;
  }

  async #copy(names: readonly string[]): Promise<void> {
    for await (const group of readKeys(this.source.redis, names.map(bytesOf)))
      await this.write(group);
  }

  /**
   * Copies keys that the target lacks, and returns how many of them it has lost. The others are
   * skipped, new or expiring.
   */
  async restore(names: readonly string[]): Promise<number> {
    const { source } = this;
    const keys = names.filter((name) => !this.skipped.has(name)).map(bytesOf);
    for (const name of names) this.#parts.others.forget(keyOfBytes(name));
    let lost = 0;
    for await (const group of readKeys(source.redis, keys)) {
      const soonMs = this.#parts.sink.nowMs + DRIFT_MS;
      const written = await this.write(group);
      await source.sync();
      for (const { name, expiresAtMs = soonMs } of written) {
        if (expiresAtMs >= soonMs && source.isUnchanged(name)) lost += 1;
      }
    }
    return lost;
  }

  async findChanges(comparesStreams: boolean): Promise<void> {
    const { source } = this;
    await source.sync();
    if (!comparesStreams) return;
    const startMs = performance.now();
    const compare = async ([name, state]: [string, StreamState]) => {
      if (source.changed.has(name)) return;
      if (await hasChanged(source.redis, bytesOf(name), state)) source.mark(name);
    };
    for (const part of inParts([...this.#streams], STREAMS_TOGETHER))
      await Promise.all(part.map(compare));
    this.comparison = timedSince(startMs);
    this.slowMs += this.comparison.tookMs;
  }

  /** Returns each key's type in Redis, `none` if absent. Omits the keys of other primaries. */
  async lookUp(names: readonly string[]): Promise<{ name: string; type: string }[]> {
    const { redis } = this.source;
    const replies = await redis.pipeline(names.map((name) => ["type", bytesOf(name)]));
    const isForeign = (reply: unknown) => reply instanceof Error && /^MOVED/.test(reply.message);
    return names.flatMap((name, at) =>
      isForeign(replies[at]) ? [] : { name, type: String(redis.expect(replies[at])) },
    );
  }

  async removeAbsent(found: readonly { name: string; type: string }[]): Promise<void> {
    const absent = found.filter(({ type }) => type === "none");
    await this.write(absent.map(({ name }) => ({ kind: "gone", key: bytesOf(name) })));
  }

  /** Returns the keys that were stored. */
  async write(group: readonly ScannedKey[]) {
    const { sink, others, lag, onSkipped } = this.#parts;
    const stored: { name: string; expiresAtMs: number | undefined }[] = [];
    await this.source.check();
    for (const scanned of group) {
      const name = scanned.key.toString("latin1");
      if (scanned.kind === "changed") {
        this.copying.delete(name);
        this.source.mark(name);
        continue;
      }
      const exists = others.isCopied(keyOfBytes(name));
      if (scanned.kind !== "collection") this.large.delete(name);
      for (const map of [this.skipped, this.#streams]) map.delete(name);
      const result = await ("first" in scanned
        ? this.#copyCollection(name, scanned, exists)
        : copyKey(scanned, sink));
      this.copying.delete(name);
      lag.countCopies(1);
      if (result === "changed") this.source.mark(name);
      else if (result === "gone" || "skipped" in result) {
        if (exists && !keyBytesProblem(scanned.key)) await sink.remove(keyOfBytes(name));
        if (result === "gone") continue;
        this.skipped.set(name, result.skipped);
        onSkipped(scanned.key, result.skipped);
      } else if ("expiresAtMs" in scanned) stored.push({ name, expiresAtMs: scanned.expiresAtMs });
    }
    await sink.flushIfDue();
    return stored;
  }

  async #copyCollection(
    name: string,
    scanned: ScannedCollection,
    exists: boolean,
  ): Promise<Copied | "changed"> {
    const startMs = performance.now();
    const isLarge = scanned.first.next !== undefined;
    if (isLarge) this.current = name;
    try {
      const result = await copyKey(await this.#prepare(name, scanned, exists), this.#parts.sink);
      if (isLarge) this.large.set(name, timedSince(startMs));
      else this.large.delete(name);
      return result;
    } catch (error) {
      if (error instanceof LongNameError) return { skipped: error.message };
      if (error instanceof KeyChangedError) return "changed";
      throw error;
    } finally {
      this.current = undefined;
      if (isLarge) this.slowMs += performance.now() - startMs;
    }
  }

  /**
   * Prepares a collection for copying. If it replaces an earlier copy, all pages are read first, so
   * that a failure of Redis halfway can't leave that copy truncated.
   */
  async #prepare(
    name: string,
    scanned: ScannedCollection,
    exists: boolean,
  ): Promise<ScannedCollection> {
    const { sink, isHurried } = this.#parts;
    const stream = hasIds(scanned.type) ? await readGroups(scanned) : undefined;
    if (stream) this.#streams.set(name, stream.state);
    const records = stream?.records.map((record) => JSON.stringify(record)) ?? [];
    const complete = (page: Page) =>
      page.next ? page : { ...page, members: [...page.members, ...records] };
    const pages = new Map<Position, Page>();
    const fetch = async (from: Position) => {
      const isOutdated = isHurried() && this.source.changed.has(name);
      if (isOutdated && !pages.has(from)) throw new KeyChangedError(name);
      await sink.flushIfDue();
      return pages.get(from) ?? complete(await scanned.fetch(from));
    };
    for (let from = scanned.first.next; exists && from; from = pages.get(from)?.next) {
      pages.set(from, await fetch(from));
    }
    if (pages.size > 0 || scanned.groups) await this.source.check();
    return { ...scanned, first: complete(scanned.first), fetch, groups: undefined };
  }
}

function* inParts<T>(all: readonly T[], size: number): Generator<T[]> {
  for (let at = 0; at < all.length; at += size) yield all.slice(at, at + size);
}
