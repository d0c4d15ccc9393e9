/**
 * The events of one page of a scan, until they are read. A page can refer to gigabytes of chunked
 * strings, so each string is joined only when its event is read, with the value that it had when
 * the page was made.
 */
import type { WatchEvent } from "../contracts/requests/watch.ts";
import { idOfMember } from "../entries/collections/member-entry.ts";
import { parseMetadata } from "../entries/collections/metadata.ts";
import {
  type ChunkSource,
  chunkedBytes,
  isChunkKey,
  withChunksJoined,
} from "../entries/formats/chunks.ts";
import type { Entry } from "../entries/formats/entry.ts";

const JOINED_AT_ONCE = 1024 * 1024;

export class UnreadEvents implements ChunkSource {
  readonly #events: WatchEvent[];
  readonly #committedAt: ChunkSource["get"];
  readonly #ids: ReadonlySet<string>;
  /** The chunks of the page's strings that have been overwritten since the page was made. */
  readonly #kept = new Map<string, Entry>();

  constructor(events: readonly WatchEvent[], committedAt: ChunkSource["get"]) {
    this.#events = [...events];
    this.#committedAt = committedAt;
    const chunked = events.flatMap(entriesOf).filter(({ type }) => type === "chunks");
    this.#ids = new Set(chunked.map(({ value = "" }) => parseMetadata(value).id));
  }

  get isEmpty(): boolean {
    return this.#events.length === 0;
  }

  /** Call this with each committed entry before another one is committed in its place. */
  keep(entry: Entry): void {
    const { key } = entry;
    const isNeeded = isChunkKey(key) && this.#ids.has(idOfMember(key));
    if (isNeeded && !this.#kept.has(key)) this.#kept.set(key, entry);
  }

  get(key: string) {
    return this.#kept.get(key) ?? this.#committedAt(key);
  }

  take(): WatchEvent[] {
    const taken: WatchEvent[] = [];
    for (let bytes = 0; bytes < JOINED_AT_ONCE && !this.isEmpty;) {
      const event = this.#events.shift() as WatchEvent;
      for (const entry of entriesOf(event)) bytes += chunkedBytes(entry);
      const entries = entriesOf(event).map((entry) => withChunksJoined(entry, this));
      taken.push(event.type === "changes" ? { ...event, entries } : event);
    }
    return taken;
  }
}

export function hasChunks(event: WatchEvent): boolean {
  return entriesOf(event).some(({ type }) => type === "chunks");
}

function entriesOf(event: WatchEvent) {
  return event.type === "changes" ? event.entries : [];
}
