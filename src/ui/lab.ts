/**
 * The logic of the Quorum and Latency card: sets the write quorum and the simulated delay, sends
 * writes, and records their latency. lab-view.ts renders it.
 */
import { votingFollowers } from "../api/quorum-risk.ts";
import { count } from "../base/words.ts";
import type { Ask } from "./net/reply.ts";
import { failureNote, type Note } from "./old-parts.ts";
import type { Fields } from "./page.ts";
import { addSample, type Sample } from "./samples.ts";
import type { NodeStatus } from "./status/node-status.ts";
import { readWriteClock, type WriteClock, writesBetween } from "./write-clock.ts";

export interface LabParts {
  readonly ask: Ask;
  readonly redraw: () => void;
  readonly status: () => NodeStatus;
  /** Reloads the status after a change. */
  readonly refresh: () => Promise<void>;
}

/** Enough writes for a median, but few enough to finish quickly. */
const WRITES_PER_RUN = 40;

const KEY_PATH = "/kv/lab%2Flatency";

export class Lab {
  readonly #parts: LabParts;
  samples: readonly Sample[] = [];
  note: Note | undefined;
  /** Whether a burst of writes or a sweep is running. */
  busy = false;
  #stopAsked = false;
  #clock: WriteClock | undefined;

  constructor(parts: LabParts) {
    this.#parts = parts;
  }

  async act(name: string, fields: Fields): Promise<void> {
    if (name === "stop") this.#stopAsked = true;
    if (name === "forget") {
      this.samples = [];
      this.#parts.redraw();
    }
    if (name === "turn") await this.#update(changeOf(fields));
    if (this.busy) return;
    if (name === "burst") await this.#whileBusy(() => this.#burst());
    if (name === "sweep") await this.#whileBusy(() => this.#sweep());
  }

  /** Records all writes since the last call, including those of other clients. */
  async observe(): Promise<void> {
    const clock = await readWriteClock(this.#parts.ask);
    const between = writesBetween(this.#clock, clock);
    this.#clock = clock;
    const { minDelay, maxDelay, writeQuorum } = this.#parts.status();
    if (between === undefined || writeQuorum === null) return;
    const { writes, meanMs: ms } = between;
    const conditions = { required: writeQuorum, network: network(minDelay, maxDelay) };
    this.samples = addSample(this.samples, { ...conditions, ms, writes });
    this.#parts.redraw();
  }

  async #update(change: Readonly<Record<string, unknown>>): Promise<boolean> {
    const body = JSON.stringify(change);
    const reply = await this.#parts.ask({ method: "PATCH", path: "/config", body });
    if (reply.ok) {
      const { writeQuorum, minDelay, maxDelay } = reply.body;
      const delay = network(String(minDelay), String(maxDelay));
      const quorum = count(Number(writeQuorum), "follower");
      const sentence = `A write waits for ${quorum}, and the network adds ${delay}.`;
      this.note = { tone: "ok", title: "Updated.", sentence };
      await this.#parts.refresh();
    } else {
      this.note = failureNote(reply, { isWrite: false });
    }
    this.#parts.redraw();
    return reply.ok;
  }

  async #burst(): Promise<boolean> {
    for (let number = 1; number <= WRITES_PER_RUN && !this.#stopAsked; number++) {
      const body = `{"value":${number}}`;
      const reply = await this.#parts.ask({ method: "PUT", path: KEY_PATH, body });
      if (!reply.ok) {
        this.note = failureNote(reply, { isWrite: true });
        return false;
      }
      await this.observe();
    }
    return true;
  }

  /** Measures each quorum from 1 to all followers, then restores the original one. */
  async #sweep(): Promise<void> {
    const { writeQuorum } = this.#parts.status();
    const followers = votingFollowers(this.#parts.status());
    this.samples = [];
    for (let quorum = 1; quorum <= followers.length && !this.#stopAsked; quorum++) {
      const updated = await this.#update({ writeQuorum: quorum });
      if (!updated || !(await this.#burst())) break;
    }
    const trouble = this.note?.tone === "ok" ? undefined : this.note;
    if (writeQuorum !== null) await this.#update({ writeQuorum });
    if (trouble !== undefined) this.note = trouble;
  }

  async #whileBusy(work: () => Promise<unknown>): Promise<void> {
    this.busy = true;
    this.#stopAsked = false;
    this.note = undefined;
    this.#parts.redraw();
    await work();
    this.busy = false;
    this.#parts.redraw();
  }
}

/** Formats a delay range: `no delay`, `5ms` or `0.1ms–1ms`. */
export function network(minDelay: string, maxDelay: string): string {
  if (minDelay === maxDelay) return minDelay === "0ms" ? "no delay" : minDelay;
  return `${minDelay}–${maxDelay}`;
}

/** Includes only the given fields, so that the other settings stay unchanged. */
function changeOf(fields: Fields): Record<string, unknown> {
  const { quorum, minDelay, maxDelay } = fields;
  return {
    ...(quorum === undefined ? {} : { writeQuorum: Number(quorum) }),
    ...(minDelay === undefined ? {} : { minDelay: delayOf(minDelay) }),
    ...(maxDelay === undefined ? {} : { maxDelay: delayOf(maxDelay) }),
  };
}

/** A bare number means milliseconds. */
function delayOf(text: string): string {
  const trimmed = text.trim();
  return /^[\d.]+$/.test(trimmed) ? `${trimmed}ms` : trimmed;
}
