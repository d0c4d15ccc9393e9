/** Collects changes from `/watch` for the live list. changes-view.ts renders them. */
import { elementTexts, memberTexts } from "../base/json-text.ts";
import { itemOf, type ListItem } from "./keys.ts";
import type { Listen, StreamEvent } from "./net/event-stream.ts";
import type { Fields } from "./page.ts";

/** A change to one key. The value is undefined for a delete. */
export type Change = Omit<ListItem, "value"> & { readonly value: string | undefined };

/** The changes of one write or batch. */
export interface ChangeRow {
  /** Increases with each row. */
  readonly number: number;
  /** When it was received, in Unix ms. Undefined if it happened while the page was not watching. */
  readonly at: number | undefined;
  /** The first few changes. Empty if the row marks a gap of unknown size. */
  readonly changes: readonly Change[];
  /** The total number of changes in the write. */
  readonly count: number;
}

export interface ChangesParts {
  readonly listen: Listen;
  readonly redraw: () => void;
  /** The wall-clock time in Unix ms. */
  readonly now: () => number;
}

export const ROWS_MAX = 100;
const KEYS_OF_BATCH_MAX = 5;
/** Throttles redraws, so that a busy stream does not freeze the browser. */
const DRAW_AFTER_MS = 100;

const TYPES = ["put", "delete", "batch", "catching-up", "caught-up", "reset"];

interface Unread extends StreamEvent {
  readonly number: number;
  readonly at: number | undefined;
}

export class Changes {
  readonly #parts: ChangesParts;
  /** The position at which the next stream resumes. */
  #after = "now";
  #end: (() => void) | undefined;
  #wanted = false;
  #paused = false;
  #hidden = false;
  #prefix = "";
  #connected = false;
  /** True once events are live. Before that, they are changes missed since the last stream. */
  #caughtUp = false;
  /** True while the events are a full snapshot, which the list does not show. */
  #isState = false;
  #inGap = false;
  #count = 0;
  /** Oldest first. */
  #unread: Unread[] = [];
  #rows: readonly ChangeRow[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(parts: ChangesParts) {
    this.#parts = parts;
  }

  get paused(): boolean {
    return this.#paused;
  }

  get prefix(): string {
    return this.#prefix;
  }

  /** Whether the stream is open. */
  get connected(): boolean {
    return this.#connected;
  }

  /** Whether the node is sending missed changes, in which writes may be merged. */
  get catchingUp(): boolean {
    return this.#inGap;
  }

  /** How many rows were received, including those no longer shown. */
  get count(): number {
    return this.#count;
  }

  /** Newest first. */
  get rows(): readonly ChangeRow[] {
    if (this.#unread.length > 0) {
      const read = this.#unread.map(rowOf).reverse();
      this.#unread = [];
      this.#rows = [...read, ...this.#rows].slice(0, ROWS_MAX);
    }
    return this.#rows;
  }

  /** Starts watching. */
  start(): void {
    this.#wanted = true;
    this.#listen();
  }

  /** Stops watching until the next `start`. */
  end(): void {
    this.#wanted = false;
    this.#listen();
  }

  /** A hidden page closes its stream, because a browser allows few connections per node. */
  setHidden(hidden: boolean): void {
    this.#hidden = hidden;
    this.#listen();
  }

  act(name: string, fields: Fields): void {
    if (name === "pause-changes") this.#paused = !this.#paused;
    else if (name === "filter-changes") this.#filter(fields.prefix ?? "");
    else return;
    this.#listen();
    this.#parts.redraw();
  }

  #filter(prefix: string): void {
    if (prefix === this.#prefix) return;
    this.#prefix = prefix;
    this.#stop();
    this.#rows = this.rows.filter(({ changes }) =>
      changes.some(({ key }) => key.startsWith(prefix)),
    );
  }

  /** Opens or closes the stream to match the current state. */
  #listen(): void {
    const shouldListen = this.#wanted && !this.#paused && !this.#hidden;
    if (!shouldListen) this.#stop();
    if (!shouldListen || this.#end !== undefined) return;
    const query = new URLSearchParams({ prefix: this.#prefix, after: this.#after });
    this.#end = this.#parts.listen(`/watch?${query}`, TYPES, {
      onEvent: (event) => this.#receive(event),
      onState: (connected) => {
        this.#connected = connected;
        this.#caughtUp = false;
        this.#parts.redraw();
      },
    });
  }

  #stop(): void {
    this.#end?.();
    this.#end = undefined;
    this.#connected = false;
    this.#caughtUp = false;
  }

  #receive(event: StreamEvent): void {
    // This event has no ID, so it does not move the position.
    if (event.type === "catching-up") {
      this.#caughtUp = false;
      this.#inGap = true;
      this.#parts.redraw();
      return;
    }
    this.#after = event.id;
    if (event.type === "caught-up") {
      this.#caughtUp = true;
      this.#isState = false;
      if (this.#inGap) {
        this.#inGap = false;
        this.#parts.redraw();
      }
      return;
    }
    if (this.#isState) return;
    if (event.type === "reset") this.#isState = true;
    this.#count += 1;
    const at = this.#caughtUp ? this.#parts.now() : undefined;
    this.#unread.push({ ...event, number: this.#count, at });
    if (this.#unread.length > ROWS_MAX) this.#unread.shift();
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#parts.redraw();
    }, DRAW_AFTER_MS);
  }
}

function rowOf({ type, data, number, at }: Unread): ChangeRow {
  if (type === "reset") return { number, at, changes: [], count: 0 };
  const texts = type === "batch" ? elementTexts(memberTexts(data).get("changes") ?? "[]") : [data];
  return {
    number,
    at,
    changes: texts.slice(0, KEYS_OF_BATCH_MAX).map(changeOf),
    count: texts.length,
  };
}

function changeOf(text: string): Change {
  const { value, ...item } = itemOf(text);
  return { ...item, value: value === "" ? undefined : value };
}
