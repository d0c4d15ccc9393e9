/** Sends the committed keyspace events of this node's leaders to the subscribers at all nodes. */
import type { Peers } from "../../api/peers.ts";
import { bytesOfKey } from "../../base/binary-keys.ts";
import { systemClock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import type { EventSink, KeyEvent } from "../../engine/key-events.ts";
import { clientKey, databaseOf } from "../../entries/databases.ts";
import type { Channels } from "./channels.ts";

/** The approximate memory of a queued event apart from its key. */
const EVENT_BYTES = 128;

export interface NotifierParts {
  readonly peers: Pick<Peers, "serve" | "broadcast" | "room">;
  readonly channels: Pick<Channels, "notify">;
  readonly logger: Pick<Logger, "warn">;
  /** Limits the memory of unsent events. Further ones are dropped, so that no write waits. */
  readonly pendingBytes: number;
  readonly notifyKeyspaceEvents: string | undefined;
  /** The value of the last CONFIG SET according to a local replica. */
  storedFlags(): string | undefined;
}

export class Notifier implements EventSink {
  readonly defaultFlags: string;
  readonly #parts: NotifierParts;
  readonly #queue: (KeyEvent & { readonly flags: string })[] = [];
  #bytes = 0;
  #dropped = 0;
  #isSending = false;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
    this.defaultFlags = parts.notifyKeyspaceEvents ?? "";
    parts.peers.serve("keyspace", (payload) => void this.#deliver(payload));
  }

  get localFlags(): string {
    return this.#parts.storedFlags() ?? this.defaultFlags;
  }

  send(events: readonly KeyEvent[], flags: string): void {
    for (const { type, key } of events) {
      if (this.#bytes >= this.#parts.pendingBytes) this.#dropped += 1;
      else {
        this.#bytes += EVENT_BYTES + key.length;
        this.#queue.push({ type, key, flags });
      }
    }
    if (!this.#isSending) systemClock.endOfTurn(() => void this.#sendAll());
    this.#isSending = true;
  }

  async #sendAll(): Promise<void> {
    const { peers, logger } = this.#parts;
    const slice = new TimeSlice(systemClock);
    while (this.#queue.length > 0) {
      for (const { type, key, flags } of this.#queue.splice(0)) {
        const payload = [flags, `${databaseOf(key)}`, type.slice(2), bytesOfKey(clientKey(key))];
        peers.broadcast("keyspace", payload);
        this.#deliver(payload);
        this.#bytes -= EVENT_BYTES + key.length;
        const pause = slice.over ? slice.next() : peers.room();
        if (pause !== undefined) await pause;
      }
      if (this.#dropped > 0) logger.warn("notifications.dropped", { count: this.#dropped });
      this.#dropped = 0;
    }
    this.#isSending = false;
  }

  #deliver([flags = "", database, name = "", key = ""]: readonly string[]): void {
    const { channels } = this.#parts;
    if (flags.includes("K")) channels.notify(`__keyspace@${database}__:${key}`, name, key);
    if (flags.includes("E")) channels.notify(`__keyevent@${database}__:${name}`, key, key);
  }
}
