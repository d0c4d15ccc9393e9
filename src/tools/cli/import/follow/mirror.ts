/** Makes the target's keys equal to those of one Redis primary; see ../DESIGN.md. */

import { hasIds } from "#base/collection-types.ts";
import { keyOfBytes } from "#core/contracts/keys.ts";
import { keyBytesProblem } from "../check-entries.ts";
import type { Page, Position } from "../redis/collection-pages.ts";
import { KeyChangedError } from "../redis/connection.ts";
import { type Copied, copyKey, type EntrySink } from "../redis/entry-sink.ts";
import { LongNameError } from "../redis/group-pages.ts";
import { readKeys, type ScannedCollection, type ScannedKey } from "../redis/scan.ts";
import type { CopiedNames } from "./copied-names.ts";
import type { Source } from "./source.ts";
import { hasChanged, readGroups, type StreamState } from "./stream-state.ts";

const KEYS_TOGETHER = 1_000;
/** XINFO STREAM includes two entries, which may be large. */
const STREAMS_TOGETHER = 100;
/** Slow work is repeated only after this multiple of its time, so that it delays little else. */
const REST_FACTOR = 10;

export interface MirrorParts {
  readonly sink: EntrySink;
  /** Undefined if any key may be removed. */
  readonly copied: CopiedNames | undefined;
  /** Whether the last pass is waiting to begin. */
  isHurried(): boolean;
  onSkipped(key: Buffer, reason: string): void;
}

/** How long some work took, and when it may be repeated. */
function timedSince(startMs: number) {
  const tookMs = performance.now() - startMs;
  return { tookMs, dueMs: startMs + REST_FACTOR * tookMs };
}

export const bytesOf = (name: string) => Buffer.from(name, "latin1");

export class Mirror {
  readonly source: Source;
  /** The keys that kvnode cannot hold, with the reasons. */
  readonly skipped = new Map<string, string>();
  /** The keys that are read in pages. */
  readonly large = new Map<string, ReturnType<typeof timedSince>>();
  /** The changed keys that are being copied. */
  copying = new Set<string>();
  comparison = { tookMs: 0, dueMs: 0 };
  /** The total time spent on large keys and on comparing streams. */
  slowMs = 0;
  readonly #streams = new Map<string, StreamState>();
  readonly #parts: MirrorParts;

  constructor(source: Source, parts: MirrorParts) {
    this.source = source;
    this.#parts = parts;
  }

  /** Copies each changed key once. Only the last pass does slow work before it is due. */
  async copyChanged(isLast: boolean): Promise<void> {
    const { source } = this;
    const isDue = (work?: { dueMs: number }) =>
      isLast || work === undefined || (work.dueMs <= performance.now() && !this.#parts.isHurried());
    await this.findChanges(isDue(this.comparison));
    const names = Object.groupBy(source.takeChanged(), (it) =>
      isDue(this.large.get(it)) ? "due" : "later",
    );
    for (const name of names.later ?? []) source.mark(name);
    this.copying = new Set(names.due);
    for (const part of inParts(names.due ?? [], KEYS_TOGETHER)) {
      for await (const group of readKeys(source.redis, part.map(bytesOf))) await this.write(group);
    }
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

  /** The keys of another primary are in neither list. */
  async lookUp(names: readonly string[]): Promise<{ present: string[]; gone: ScannedKey[] }> {
    const { redis } = this.source;
    const replies = await redis.pipeline(names.map((name) => ["exists", bytesOf(name)]));
    const isForeign = (reply: unknown) => reply instanceof Error && /^MOVED/.test(reply.message);
    const counts = replies.map((reply) => (isForeign(reply) ? undefined : redis.expect(reply)));
    const absent = names.filter((_, at) => counts[at] === 0);
    const present = names.filter((_, at) => counts[at] === 1);
    return { present, gone: absent.map((name) => ({ kind: "gone", key: bytesOf(name) })) };
  }

  async write(group: readonly ScannedKey[]): Promise<void> {
    const { sink, copied, onSkipped } = this.#parts;
    await this.source.check();
    for (const scanned of group) {
      const name = scanned.key.toString("latin1");
      const exists = copied?.has(name) ?? true;
      if (scanned.kind !== "collection") this.large.delete(name);
      for (const map of [this.skipped, this.#streams]) map.delete(name);
      // A collection counts from its first chunk on.
      if (scanned.kind === "string" || scanned.kind === "collection") copied?.add(name);
      const result = await ("first" in scanned
        ? this.#copyCollection(name, scanned, exists)
        : copyKey(scanned, sink));
      this.copying.delete(name);
      if (result === "changed") this.source.mark(name);
      else if (result === "gone" || "skipped" in result) {
        if (exists && !keyBytesProblem(scanned.key)) await sink.remove(keyOfBytes(name));
        if (result === "gone") continue;
        this.skipped.set(name, result.skipped);
        onSkipped(scanned.key, result.skipped);
      }
    }
    await sink.flushIfDue();
  }

  async #copyCollection(
    name: string,
    scanned: ScannedCollection,
    exists: boolean,
  ): Promise<Copied | "changed"> {
    const startMs = performance.now();
    const isLarge = scanned.first.next !== undefined;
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
      if (isLarge) this.slowMs += performance.now() - startMs;
    }
  }

  /** Reads all of a key that replaces a copy, which a failure of Redis would otherwise truncate. */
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
