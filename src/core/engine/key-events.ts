/** Collects keyspace events, and holds them until their commit; see redis/pubsub/DESIGN.md. */

import type { Proposer } from "../contracts/interfaces/proposer.ts";
import { expandEventFlags } from "../contracts/requests/event-flags.ts";
import type { Operation } from "../contracts/requests/operations.ts";
import type { Write } from "../entries/formats/entry.ts";
import { INTERNAL_PREFIX } from "../entries/keys/internal-keys.ts";
import type { ByKey } from "./by-key.ts";

/** Holds the value of the last CONFIG SET. */
export const EVENT_FLAGS_KEY = `${INTERNAL_PREFIX}notify`;

/** The letter of an event's class, and its name. */
export type EventType = `${string} ${string}`;

export interface KeyEvent {
  readonly type: EventType;
  readonly key: string;
}

/** `off` means that notifications were turned off, and `ended` that the leadership is over. */
export const EVENT_STATES = ["on", "off", "ended"] as const;

/** How far the events of one leadership have got. */
export interface EventPosition {
  /** The partition's number, or 0 in an unpartitioned group. */
  readonly partition: number;
  readonly epoch: number;
  /**
   * The last sequence number that earlier leaders used, or -1 if notifications were off when this
   * leadership began.
   */
  readonly start: number;
  /** The sink has received the events of all writes up to this sequence number. */
  readonly sequence: number;
  /** How long the leadership has lasted. */
  readonly ageMs: number;
  readonly state: (typeof EVENT_STATES)[number];
}

export type KeyEventSource = Pick<KeyEvents, "position">;

export interface EventSink {
  /** The event flags that apply until the first CONFIG SET. */
  readonly defaultFlags: string;
  send(events: readonly KeyEvent[], flags: string): void;
  /**
   * A source is open while it is the leader and notifications are on. `opened` and `closed` may
   * each be called repeatedly.
   */
  opened(source: KeyEventSource): void;
  closed(source: KeyEventSource): void;
}

/** A script may write one key again and again, so the limits on writes do not bound its events. */
export const REQUEST_EVENTS_MAX = 1_000_000;

const OF_OPERATIONS: Partial<Record<Operation["do"], EventType>> = {
  put: "$ set",
  append: "$ append",
  add: "$ incrby",
  increment: "$ incrby",
  addDecimal: "$ incrbyfloat",
  load: "g restore",
};

export class RequestEvents {
  readonly list: KeyEvent[] = [];
  /** The keys that the current command has written, with what they held if they existed. */
  readonly changed = new Map<string, Write | undefined>();
  readonly #flags: string;

  constructor(flags: string) {
    this.#flags = flags;
  }

  wants(type: EventType): boolean {
    return this.#flags.includes(type.charAt(0));
  }

  add(type: EventType, key: string): void {
    if (this.wants(type) && this.list.length < REQUEST_EVENTS_MAX) this.list.push({ type, key });
  }

  /** Like `add`, for a write that may have created the key. */
  stored(type: EventType, key: string): void {
    if (this.changed.get(key) === undefined) this.add("n new", key);
    this.add(type, key);
  }

  /** Adds the events of an operation that has just run. The interpreter adds those of a call. */
  ran(operation: Operation): void {
    const { key } = operation;
    if (this.changed.has(key)) {
      const type = OF_OPERATIONS[operation.do];
      const before = this.changed.get(key);
      const ttlMs = "ttlMs" in operation ? operation.ttlMs : undefined;
      if (type !== undefined) this.stored(type, key);
      if (operation.do === "delete" && before) this.add("g del", key);
      else if (ttlMs != null) this.add("g expire", key);
      else if (operation.do === "renew" && before?.expiresAtMs) this.add("g persist", key);
    }
    this.changed.clear();
  }
}

/** The events of one leadership. Those that are uncommitted when it ends are never sent. */
export class KeyEvents {
  readonly #leader: Proposer;
  readonly #sink: EventSink | undefined;
  readonly #held: { sequence: number; list: readonly KeyEvent[]; flags: string }[] = [];
  readonly #start: number;
  readonly #startedAtMs: number;
  /** The classes of events to send, as letters. Empty while notifications are off. */
  #flags = "";

  constructor(leader: Proposer, sink: EventSink | undefined) {
    this.#leader = leader;
    this.#sink = sink;
    this.#use(leader.replica.get(EVENT_FLAGS_KEY)?.value ?? sink?.defaultFlags ?? "");
    // Find where the earlier leaders' sequence numbers end. An election renumbers the uncommitted
    // entries that it finds, above all old numbers. So the old numbers end just below the first
    // renumbered entry.
    const moved = leader.replica.firstAbove(leader.commitWatermark, leader.sequence);
    this.#start = this.#flags === "" ? -1 : (moved ?? leader.sequence + 1) - 1;
    this.#startedAtMs = leader.monotonicMs();
  }

  position(isClosed: boolean): EventPosition {
    const { partition = 0, epoch, sequence: newest } = this.#leader;
    const sequence = (this.#held[0]?.sequence ?? newest + 1) - 1;
    const ageMs = this.#leader.monotonicMs() - this.#startedAtMs;
    const closedAs = this.#flags === "" ? "off" : "ended";
    const state = isClosed ? closedAs : "on";
    return { partition, epoch, start: this.#start, sequence, ageMs, state };
  }

  get isOn(): boolean {
    return this.#flags !== "";
  }

  stop(): void {
    this.#sink?.closed(this);
  }

  /** Starts collecting the events of one request. Returns undefined while notifications are off. */
  begin(): RequestEvents | undefined {
    return this.#flags === "" ? undefined : new RequestEvents(this.#flags);
  }

  /** Takes the events of a request whose writes will be in the next proposal. */
  written(writes: ByKey<Write>, events: RequestEvents | undefined): void {
    this.#hold(events, this.#leader.sequence + 1);
    const flags = writes.get(EVENT_FLAGS_KEY)?.value;
    if (flags !== undefined) this.#use(flags.toString());
  }

  /**
   * Adds an event for each of these tombstones, which are about to be proposed. The events are sent
   * once the next `batches` proposals have committed.
   */
  removing(type: EventType, tombstones: readonly Write[], batches: number): void {
    const events = this.begin();
    if (events === undefined) return;
    const { replica, sequence } = this.#leader;
    for (const { key } of tombstones) {
      if (!replica.isHidden(key)) events.add(type, key);
    }
    this.#hold(events, sequence + batches);
  }

  /**
   * Sends the events up to the commit watermark. Batches commit in any order, so sending at each
   * batch's own commit would reorder the events.
   */
  committed(): void {
    const held = this.#held;
    if (held.length === 0) return;
    const end = held.findIndex(({ sequence }) => sequence > this.#leader.commitWatermark);
    const due = held.splice(0, end < 0 ? held.length : end);
    for (const { list, flags } of due) this.#sink?.send(list, flags);
    this.#closeIfOff();
  }

  #hold(events: RequestEvents | undefined, sequence: number): void {
    if (events?.list.length) this.#held.push({ sequence, list: events.list, flags: this.#flags });
  }

  #use(flags: string): void {
    this.#flags = /[KE]/.test(flags) ? expandEventFlags(flags) : "";
    if (this.#flags !== "") this.#sink?.opened(this);
    this.#closeIfOff();
  }

  #closeIfOff(): void {
    if (this.#flags === "" && this.#held.length === 0) this.stop();
  }
}
