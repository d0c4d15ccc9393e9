/** Refreshes the page periodically until the user pauses it. */

import { button } from "./old-parts.ts";
import type { Fields } from "./page.ts";
import { h, type TreeElement } from "./tree.ts";

const INTERVALS_MS = [1_000, 2_000, 5_000, 10_000];

export interface LiveOptions {
  /** Resolves to whether the server responded. Never rejects. */
  readonly refresh: () => Promise<boolean>;
  readonly redraw: () => void;
  /** The wall-clock time in Unix ms. */
  readonly now: () => number;
  /** Default: 1 s. */
  readonly intervalMs?: number;
}

/** Calls `refresh` repeatedly. Each call starts one interval after the previous one ends. */
export class Live {
  readonly #options: LiveOptions;
  #intervalMs: number;
  #paused = false;
  #hidden = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #asking = false;
  /** When the first of the consecutive failed refreshes started. */
  #silentSince: number | undefined;

  constructor(options: LiveOptions) {
    this.#options = options;
    this.#intervalMs = options.intervalMs ?? INTERVALS_MS[0] ?? 1_000;
  }

  /** How long the server has been unresponsive, in ms. Undefined while it responds. */
  get silentMs(): number | undefined {
    return this.#silentSince === undefined ? undefined : this.#options.now() - this.#silentSince;
  }

  /** Refreshes now and schedules the next refresh. */
  async refreshNow(): Promise<void> {
    if (this.#asking) return;
    clearTimeout(this.#timer);
    this.#asking = true;
    const startedAt = this.#options.now();
    const answered = await this.#options.refresh();
    this.#asking = false;
    if (answered) this.#silentSince = undefined;
    else this.#silentSince ??= startedAt;
    this.#options.redraw();
    this.#schedule();
  }

  /** A hidden page sends no requests. */
  setHidden(hidden: boolean): void {
    if (hidden === this.#hidden) return;
    this.#hidden = hidden;
    if (hidden) clearTimeout(this.#timer);
    else if (!this.#paused) void this.refreshNow();
  }

  /** Stops refreshing until the user resumes. */
  pause(): void {
    if (!this.#paused) this.act("pause", {});
  }

  act(name: string, fields: Fields): void {
    if (name === "pause") {
      this.#paused = !this.#paused;
      clearTimeout(this.#timer);
      if (!this.#paused) void this.refreshNow();
    }
    if (name === "interval") {
      this.#intervalMs = Number(fields.value);
      this.#schedule();
    }
    if (name === "pause" || name === "interval") this.#options.redraw();
  }

  view(): TreeElement {
    return h(
      "div",
      { class: "live" },
      h("span", {
        class: `beat ${this.#paused ? "beat-paused" : this.#silentSince ? "beat-silent" : ""}`,
        "aria-hidden": "true",
      }),
      h("label", { for: "interval", class: "quiet" }, "Refresh every"),
      h(
        "select",
        { id: "interval", class: "interval", "data-change": "interval", disabled: this.#paused },
        INTERVALS_MS.map((ms) =>
          h("option", { value: ms, selected: ms === this.#intervalMs }, `${ms / 1_000} s`),
        ),
      ),
      button("pause", this.#paused ? "Resume" : "Pause", {
        class: "plain pause",
        "aria-pressed": `${this.#paused}`,
      }),
    );
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (this.#paused || this.#hidden || this.#asking) return;
    this.#timer = setTimeout(() => void this.refreshNow(), this.#intervalMs);
  }
}
