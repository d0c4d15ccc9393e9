/** Changes as they come: what the page hears of `/watch`. How they look: changes-view.ts. */
import { elementTexts, memberTexts } from "../base/json-text.ts";
import type { HeardEvent, Listen } from "./hearing.ts";
import { itemOf, type ListItem } from "./keys.ts";
import type { Fields } from "./page.ts";

/** One key; the value is undefined where it was removed. */
export type Change = Omit<ListItem, "value"> & { readonly value: string | undefined };

/** What was written together. */
export interface ChangeRow {
  /** Later ones have higher numbers. */
  readonly number: number;
  /** When it was heard, ms since 1970; undefined: it happened while nobody listened here. */
  readonly at: number | undefined;
  /** The first of them; none where an unknown number of changes is missing here. */
  readonly changes: readonly Change[];
  /** How many there were. */
  readonly count: number;
}

export interface ChangesParts {
  readonly listen: Listen;
  readonly redraw: () => void;
  /** Time of day, ms since 1970. */
  readonly now: () => number;
}

export const ROWS_MAX = 100;
const KEYS_OF_BATCH_MAX = 5;
/** So that a stream of many changes leaves the browser its time. */
const DRAW_AFTER_MS = 100;

const TYPES = ["put", "delete", "batch", "catching-up", "caught-up", "reset"];

interface Unread extends HeardEvent {
  readonly number: number;
  readonly at: number | undefined;
}

export class Changes {
  readonly #parts: ChangesParts;
  /** Begins where the last stream has ended. */
  #after = "now";
  #end: (() => void) | undefined;
  #wanted = false;
  #paused = false;
  #hidden = false;
  #prefix = "";
  #stands = false;
  /** What comes happens now; before, it is what has changed since the last stream. */
  #caughtUp = false;
  /** What comes is the whole state and no change. */
  #isState = false;
  #inGap = false;
  #count = 0;
  /** The newest last. */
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

  /** Whether changes would be heard, if there were any. */
  get stands(): boolean {
    return this.#stands;
  }

  /** The node is sending what was missed, and may merge writes. */
  get catchingUp(): boolean {
    return this.#inGap;
  }

  /** How many were heard, those included that are no longer shown. */
  get count(): number {
    return this.#count;
  }

  /** The newest first. */
  get rows(): readonly ChangeRow[] {
    if (this.#unread.length > 0) {
      const read = this.#unread.map(rowOf).reverse();
      this.#unread = [];
      this.#rows = [...read, ...this.#rows].slice(0, ROWS_MAX);
    }
    return this.#rows;
  }

  /** Listens from now on. */
  start(): void {
    this.#wanted = true;
    this.#listen();
  }

  /** Listens no more until it is started again. */
  end(): void {
    this.#wanted = false;
    this.#listen();
  }

  /** A page that nobody sees hears nothing: a browser has few connections to a node. */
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

  /** Begins or ends the stream, as it should be now. */
  #listen(): void {
    const shall = this.#wanted && !this.#paused && !this.#hidden;
    if (!shall) this.#stop();
    if (!shall || this.#end !== undefined) return;
    const query = new URLSearchParams({ prefix: this.#prefix, after: this.#after });
    this.#end = this.#parts.listen(`/watch?${query}`, TYPES, {
      onEvent: (event) => this.#hear(event),
      onState: (stands) => {
        this.#stands = stands;
        this.#caughtUp = false;
        this.#parts.redraw();
      },
    });
  }

  #stop(): void {
    this.#end?.();
    this.#end = undefined;
    this.#stands = false;
    this.#caughtUp = false;
  }

  #hear(event: HeardEvent): void {
    // It has no id, so it does not move the position.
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
