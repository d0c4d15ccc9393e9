/**
 * Turns a leader's watch into the lines and marks of contracts/api/changes.ts; see DESIGN.md.
 *
 * Each round of commits is encoded at once, and ends with a mark. No mark leaves before a quorum
 * has confirmed the leader after the mark's time, because a deposed leader's state is not current.
 */

import type { Cancel, Clock } from "#base/clock.ts";
import { RESET } from "../contracts/api/backup.ts";
import { CHANGES_FORMAT, type ChangesHead } from "../contracts/api/changes.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { ChangeLines, ChangesOptions, WatchEvent } from "../contracts/requests/watch.ts";
import type { GroupWatch } from "./group-watch.ts";

/** How long text may wait for more. Each part that is sent costs a confirmation. */
const SEND_MS = 100;
/** The number of such intervals after which an idle stream gets a mark, or an empty line. */
const IDLE_TICKS = 4;
/** This much text is sent without waiting for more. */
const SEND_UNITS = 256 * 1024;
/** Beyond this much unsent text, the changes stay in the watch, which merges them if it must. */
const UNSENT_UNITS_MAX = 2 * 1024 * 1024;
/** Changes are late if the previous mark is older than this, whatever has kept them apart. */
const LATE_MS = 1_000;

export interface ChangeStreamParts extends ChangesOptions {
  /** A watch that `follows`. */
  readonly watch: GroupWatch;
  readonly clock: Pick<Clock, "timeOfDayMs" | "every">;
  readonly groupId: string;
  /** Resolves to whether the leadership in which the stream began lasted until this call. */
  confirm(): Promise<boolean>;
}

export class ChangeStream implements ChangeLines {
  readonly #parts: ChangeStreamParts;
  readonly #stopTicks: Cancel;
  #unsent: string;
  /** Whether `#unsent` has a mark or a sign of life, which only a leader may send. */
  #needsLeader = false;
  /** The mark that ends `#unsent`. Another round in the same millisecond replaces it. */
  #open: { readonly at: number; readonly position: string } | undefined;
  /** The time of the last mark that was written. It never decreases. */
  #markedAt: number;
  /** What has happened since that mark. */
  #since: "nothing" | "changes" | "gap" = "gap";
  #idleTicks = 0;
  #isDrainDue = false;
  /** Ends the wait of `next`. */
  #send: (() => void) | undefined;

  constructor(parts: ChangeStreamParts) {
    const { watch, clock, groupId, after } = parts;
    const head: ChangesHead = { kvnode: "changes", format: CHANGES_FORMAT, group: groupId };
    this.#parts = parts;
    this.#unsent = `${JSON.stringify(head)}\n${after === undefined ? `${RESET}\n` : ""}`;
    this.#markedAt = after?.at ?? 0;
    this.#stopTicks = clock.every(SEND_MS, () => this.#tick());
    watch.onWake = () => this.#drainSoon();
    this.#drainSoon();
  }

  async next(): Promise<string | undefined> {
    const { watch, confirm } = this.#parts;
    if (!this.#holds(SEND_UNITS) && !watch.closed) {
      await new Promise<void>((resolve) => {
        this.#send = resolve;
      });
    }
    if (watch.closed) return undefined;
    this.#seal();
    const [text, needsLeader] = [this.#unsent, this.#needsLeader];
    this.#unsent = "";
    this.#needsLeader = false;
    this.#drainSoon();
    if (!needsLeader || INJECTED_BUG === "mark-unconfirmed" || (await confirm())) return text;
    this.close();
    return undefined;
  }

  close(): void {
    this.#stopTicks();
    this.#parts.watch.close();
    this.#unsent = "";
    this.#send?.();
  }

  #holds(units: number): boolean {
    return this.#unsent.length * (this.#parts.shrink ?? 1) >= units;
  }

  #tick(): void {
    this.#drain();
    if (++this.#idleTicks >= IDLE_TICKS && !this.#holds(UNSENT_UNITS_MAX)) {
      this.#idleTicks = 0;
      this.#seal();
      this.#mark(this.#now());
      if (this.#open === undefined) this.#unsent += "\n";
      this.#needsLeader = true;
    }
    if (this.#unsent !== "" || this.#open !== undefined) this.#send?.();
  }

  /** The feed wakes a watch in the middle of a round, and before it has moved its position. */
  #drainSoon(): void {
    if (this.#isDrainDue) return;
    this.#isDrainDue = true;
    void Promise.resolve().then(() => {
      this.#isDrainDue = false;
      this.#drain();
    });
  }

  #drain(): void {
    const { watch } = this.#parts;
    if (watch.closed) {
      this.close();
      return;
    }
    while (!this.#holds(UNSENT_UNITS_MAX)) {
      const events = watch.take();
      if (events.length === 0) break;
      const at = this.#now();
      if (this.#open?.at !== at || watch.current === undefined) this.#seal();
      for (const event of events) this.#append(event);
      this.#mark(at);
    }
    if (this.#holds(SEND_UNITS)) this.#send?.();
  }

  #append(event: WatchEvent): void {
    if (event.type === "changes") {
      for (const entry of event.entries) this.#unsent += this.#parts.linesOf(entry);
      if (this.#since === "nothing") this.#since = "changes";
    } else {
      if (event.type === "reset") this.#unsent += `${RESET}\n`;
      this.#since = "gap";
    }
  }

  /** Rounded up, so that a write is never dated before a reading of the clock that preceded it. */
  #now(): number {
    return Math.floor(this.#parts.clock.timeOfDayMs()) + 1;
  }

  #mark(at: number): void {
    const position = this.#parts.watch.current;
    if (position === undefined) return;
    this.#open = { at, position };
    this.#idleTicks = 0;
  }

  #seal(): void {
    if (this.#open === undefined) return;
    const { at, position } = this.#open;
    const afterMs = at - this.#markedAt;
    // A clock that is behind the last mark can't date anything until it has passed that mark.
    const isUndated = afterMs < 0 || (afterMs > LATE_MS && this.#since === "changes");
    const late = isUndated || this.#since === "gap" ? ',"late":true' : "";
    this.#markedAt = Math.max(this.#markedAt, at);
    this.#unsent += `{"at":${this.#markedAt},"position":"${position}"${late}}\n`;
    this.#needsLeader = true;
    this.#open = undefined;
    this.#since = "nothing";
  }
}
