/** Sends the committed keyspace events of this node's leaders to the subscribers at all nodes. */

import type { Cancel } from "#base/clock.ts";
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import type { Budgets } from "#base/memory/budgets.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import {
  EVENT_STATES,
  type EventPosition,
  type EventSink,
  type KeyEvent,
  type KeyEventSource,
  REQUEST_EVENTS_MAX,
} from "#core/engine/key-events.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import type { Channels } from "./channels.ts";
import { type EventReport, Gaps, type GapsParts } from "./gaps.ts";

/** The approximate memory of a queued event apart from its key. */
const EVENT_BYTES = 128;
const REPORT_EVERY_MS = 500;
/**
 * A new leader waits this long before its first report, so that the last report of its predecessor
 * arrives first.
 */
const FIRST_REPORT_MS = 250;
/** The class and name of the event that a replica of Redis has in place of each of these. */
const AT_REPLICA = new Map([
  ["expired", { letter: "g", name: "del" }],
  ["evicted", { letter: "g", name: "del" }],
  ["hexpired", { letter: "h", name: "hdel" }],
]);

export interface NotifierParts extends Omit<GapsParts, "uptimeMs"> {
  readonly peers: Pick<Peers, "serve" | "broadcast" | "room" | "count">;
  readonly channels: Pick<Channels, "notify">;
  readonly clock: ProcessClock;
  /** Limits the memory of unsent events. Further events are dropped, so that no write waits. */
  readonly budgets: Pick<Budgets, "events">;
  readonly notifyKeyspaceEvents: string | undefined;
  /** The value of the last CONFIG SET according to a local replica. */
  storedFlags(): string | undefined;
  /** Whether the events of other nodes are delivered as by a replica in a Redis Cluster. */
  hearsAsReplica(): boolean;
}

export class Notifier implements EventSink {
  readonly defaultFlags: string;
  readonly #parts: NotifierParts;
  readonly #gaps: Gaps;
  readonly #sources = new Set<KeyEventSource>();
  readonly #queue: ((KeyEvent & { readonly flags: string }) | EventReport)[] = [];
  #dropped = 0;
  #count = 0;
  #lastEventAtMs = 0;
  #isSending = false;
  #stopReporting: Cancel | undefined;

  constructor(parts: NotifierParts) {
    const { clock, peers } = parts;
    const startedAtMs = clock.nowMs();
    this.#parts = parts;
    this.#gaps = new Gaps({ ...parts, uptimeMs: () => clock.nowMs() - startedAtMs });
    this.defaultFlags = parts.notifyKeyspaceEvents ?? "";
    peers.serve(
      "keyspace",
      (payload, from) => void this.#deliver(payload, from),
      (from) => this.#gaps.delayed(from),
    );
  }

  get localFlags(): string {
    return this.#parts.storedFlags() ?? this.defaultFlags;
  }

  /** Looks for leaders that have become silent. Call it every second. */
  check(): void {
    const { clock } = this.#parts;
    if (clock.longWork.isAnyPeerWorking) return;
    this.#gaps.check(/[KE]/.test(this.localFlags));
  }

  opened(source: KeyEventSource): void {
    this.#sources.add(source);
    this.#stopReporting ??= this.#parts.clock.every(REPORT_EVERY_MS, () => {
      const positions = [...this.#sources].map((one) => one.position(false));
      this.#report(positions.filter(({ ageMs }) => ageMs >= FIRST_REPORT_MS));
    });
  }

  closed(source: KeyEventSource): void {
    if (this.#sources.delete(source)) this.#report([source.position(true)]);
    if (this.#sources.size > 0) return;
    this.#stopReporting?.();
    this.#stopReporting = undefined;
  }

  send(events: readonly KeyEvent[], flags: string): void {
    // A request that reached the limit on events has probably lost some. Count one more event than
    // is sent, so that receivers notice a loss.
    this.#count += events.length + Number(events.length === REQUEST_EVENTS_MAX);
    this.#lastEventAtMs = this.#parts.clock.nowMs();
    for (const { type, key } of events) {
      if (this.#parts.budgets.events.isExceeded) this.#dropped += 1;
      else {
        this.#parts.budgets.events.usedBytes += EVENT_BYTES + key.length;
        this.#queue.push({ type, key, flags });
      }
    }
    this.#sendSoon();
  }

  #report(all: readonly EventPosition[]): void {
    const { peers, clock } = this.#parts;
    // A start of -1 tells receivers that they have missed no events. That holds on a node without
    // peers, because the data that it has loaded was written before any subscriber connected.
    const positions = all.map((one) => (peers.count > 0 ? one : { ...one, start: -1 }));
    const quietMs = clock.nowMs() - this.#lastEventAtMs;
    this.#queue.push({ count: this.#count, quietMs, positions });
    this.#sendSoon();
  }

  #sendSoon(): void {
    if (!this.#isSending) this.#parts.clock.endOfTurn(() => void this.#sendAll());
    this.#isSending = true;
  }

  async #sendAll(): Promise<void> {
    const { peers, logger, clock } = this.#parts;
    const slice = clock.scheduler.slice(UNSTOPPABLE);
    while (this.#queue.length > 0) {
      for (const item of this.#queue.splice(0)) {
        const payload = "key" in item ? eventPayload(item) : reportPayload(item);
        peers.broadcast("keyspace", payload);
        this.#deliver(payload, "");
        if ("key" in item) this.#parts.budgets.events.usedBytes -= EVENT_BYTES + item.key.length;
        const pause = slice.over ? slice.next() : peers.room();
        if (pause !== undefined) await pause;
      }
      if (this.#dropped > 0) logger.warn("notifications.dropped", { count: this.#dropped });
      this.#dropped = 0;
    }
    this.#isSending = false;
  }

  #deliver(payload: readonly string[], from: string): void {
    const { channels, hearsAsReplica } = this.#parts;
    const [flags = "", database, sent = "", key = ""] = payload;
    if (flags === "") this.#gaps.reported(from, reportOf(payload));
    else this.#gaps.received(from);
    // Cluster clients subscribe at every node, and must hear of an expiry only once.
    const instead = from !== "" && AT_REPLICA.has(sent) && hearsAsReplica() && AT_REPLICA.get(sent);
    if (instead && !flags.includes(instead.letter)) return;
    const name = instead ? instead.name : sent;
    if (flags.includes("K") && !channels.notify(`__keyspace@${database}__:${key}`, name, key)) {
      this.#gaps.disconnect("a key is too long for so many patterns");
    }
    if (flags.includes("E")) channels.notify(`__keyevent@${database}__:${name}`, key, key);
  }
}

function eventPayload({ flags, type, key }: KeyEvent & { readonly flags: string }): string[] {
  return [flags, `${databaseOf(key)}`, type.slice(2), bytesOfKey(clientKey(key))];
}

/** Encodes a report. Its first field is empty, unlike that of an event, which has the flags. */
function reportPayload({ count, quietMs, positions }: EventReport): string[] {
  const texts = positions.map(({ partition, epoch, start, sequence, ageMs, state }) =>
    [partition, epoch, start, sequence, Math.floor(ageMs), EVENT_STATES.indexOf(state)].join(),
  );
  return ["", `${count}`, `${Math.floor(quietMs)}`, ...texts];
}

function reportOf([, count, quietMs, ...texts]: readonly string[]): EventReport {
  const positions = texts.map((text) => {
    const numbers = text.split(",").map(Number);
    const [partition = 0, epoch = 0, start = 0, sequence = 0, ageMs = 0, state = 0] = numbers;
    return { partition, epoch, start, sequence, ageMs, state: EVENT_STATES[state] ?? "on" };
  });
  return { count: Number(count), quietMs: Number(quietMs), positions };
}
