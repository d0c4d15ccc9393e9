/**
 * The dialler's end of a connection to another node, shared by all groups that need it. It dials,
 * greets, checks that large messages arrive, pings, notices silence, and dials again with back-off
 * until it is stopped. What is sent while it is down is dropped: whoever sent it brings the other
 * node up to date when the connection is up again.
 */
import { minOf } from "../../base/arrays.ts";
import type { Cancel, Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { GroupMessage, HelloMessage, PeerMessage, PongMessage } from "../messages.ts";
import type { Builds } from "./builds.ts";
import { FIRST_PROBE, LATER_PROBE } from "./mtu-probe.ts";
import type { Link, Network } from "./network.ts";

export const BACKOFF_FIRST_MS = 50;
export const BACKOFF_MAX_MS = 2_000;
/** How many failures it takes until the back-off has reached its maximum. */
const FAILURES_UNTIL_MAX = Math.ceil(Math.log2(BACKOFF_MAX_MS / BACKOFF_FIRST_MS));
/** How long a peer may say nothing at most before it is gone; pings make it say something. */
export const SILENCE_MAX_MS = 3_000;

/** One ping of so many goes with a probe that shows whether large messages still arrive. */
const PINGS_PER_PROBE = 2;

/** Of so many round trips the quickest counts: the others waited for a processor. */
const ROUND_TRIPS_KEPT = 8;

/** Why a link is closed on which nothing came but the greeting. */
const TOO_NARROW =
  "it greets, and large messages do not arrive; check the MTU of the network between the nodes";

export interface PeerEvents {
  /** The greeting is over, and large messages arrive. */
  up(): void;
  message(message: GroupMessage): void;
  /** The connection was up and is lost. */
  down(): void;
}

export interface PeerConnectionOptions {
  readonly address: string;
  readonly hello: HelloMessage;
  readonly builds: Builds;
  /** How long the peer may say nothing before it counts as gone. */
  readonly silenceMs: number;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly events: PeerEvents;
}

export class PeerConnection {
  readonly address: string;
  readonly #options: PeerConnectionOptions;
  #link: Link | undefined;
  /** The other end has presented itself on this link. */
  #greeted = false;
  #connected = false;
  #peer: HelloMessage | undefined;
  #lastHeardMs = 0;
  #sentBytes = 0;
  #confirmedBytes = 0;
  /** How many bytes were sent up to the ping that is not answered yet. */
  #pingedBytes: number | undefined;
  #pings = 0;
  /** When the ping that is not answered yet was sent; undefined where a probe went before it. */
  #pingedAtMs: number | undefined;
  /** The last ones, in ms. */
  #roundTripsMs: readonly number[] = [];
  #failures = 0;
  #lastReason = "";
  /** Why the peer was sent away last, until it is of use again: the log is told once. */
  #rejection = "";
  #cancelRetry: Cancel = () => {};
  #stopped = false;

  constructor(options: PeerConnectionOptions) {
    this.address = options.address;
    this.#options = options;
  }

  /** Who answered last at this address, or undefined if nobody ever did. */
  get peer(): HelloMessage | undefined {
    return this.#peer;
  }

  /** The greeting is over, large messages arrive, and the connection is open. */
  get connected(): boolean {
    return this.#connected;
  }

  /** How many bytes were sent on this connection so far. */
  get sentBytes(): number {
    return this.#sentBytes;
  }

  /** How many of them the peer has received. */
  get confirmedBytes(): number {
    return this.#confirmedBytes;
  }

  /** The quickest of the last round trips of a ping, in ms; undefined before the first. */
  get roundTripMs(): number | undefined {
    return this.#roundTripsMs.length === 0 ? undefined : minOf(this.#roundTripsMs);
  }

  start(): void {
    this.#dial();
  }

  stop(reason: string): void {
    this.#stopped = true;
    this.#cancelRetry();
    this.#link?.close(reason);
  }

  /** Sends a message, which is dropped while the connection is down. */
  send(message: PeerMessage): void {
    this.#sentBytes += this.#link?.send(message) ?? 0;
  }

  /** The peer is of use, and says how many bytes it has received on this connection. */
  confirmed(receivedBytes: number): void {
    this.#rejection = "";
    this.#received(receivedBytes);
  }

  /** Tells the log why the peer is sent away; each reason once. */
  logRejection(reason: string): void {
    if (reason !== this.#rejection) {
      this.#rejection = reason;
      const fields = { follower: this.#peer?.node, address: this.address, reason };
      this.#options.logger.error("follower.rejected", fields);
    }
  }

  /** Closes it and dials again after the longest back-off: a person may mend what is wrong. */
  disconnect(reason: string): void {
    this.#failures = FAILURES_UNTIL_MAX;
    this.#link?.close(reason);
  }

  /** Closes it and dials again, since another node is at this address by now. */
  redial(): void {
    this.#link?.close("its address leads to another node by now");
  }

  /**
   * Called every 500 ms. Closes the connection and dials again if the peer was silent for too long;
   * otherwise asks it whether it is there.
   */
  tick(): void {
    const { silenceMs } = this.#options;
    if (this.#link !== undefined && this.#nowMs() - this.#lastHeardMs > silenceMs) {
      const isNarrow = this.#greeted && !this.#connected;
      this.#link.close(isNarrow ? TOO_NARROW : `silent for more than ${silenceMs} ms`);
    } else if (this.#connected && this.#pingedBytes === undefined) {
      // One at a time: a slow peer has enough to take in.
      this.#ping();
    }
  }

  #dial(): void {
    const { network, address, hello } = this.#options;
    this.#lastHeardMs = this.#nowMs();
    this.#sentBytes = 0;
    this.#confirmedBytes = 0;
    this.#pingedBytes = undefined;
    this.#pings = 0;
    this.#roundTripsMs = [];
    this.#greeted = false;
    this.#link = network.connect(address, {
      opened: () => this.send(hello),
      message: (message) => {
        this.#lastHeardMs = this.#nowMs();
        if (message.type === "hello") {
          this.#meet(message);
        } else if (message.type === "refuse") {
          this.#link?.close(`refused: ${message.reason}`);
        } else if (this.#greeted) {
          this.#heard(message);
        }
      },
      closed: (reason) => this.#closed(reason),
    });
  }

  #meet(peer: HelloMessage): void {
    this.#peer = peer;
    this.#options.builds.met(this.address, peer);
    this.#greeted = true;
    this.#ping();
  }

  /** Asks for a `pong`, which shows that all that was sent before has arrived, large or not. */
  #ping(): void {
    const probes = this.#pings % PINGS_PER_PROBE === 0;
    if (probes) {
      this.send(this.#pings === 0 ? FIRST_PROBE : LATER_PROBE);
    }
    this.#pings += 1;
    this.#pingedAtMs = probes ? undefined : this.#nowMs();
    this.send({ type: "ping" });
    this.#pingedBytes = this.#sentBytes;
  }

  #up(): void {
    this.#connected = true;
    this.#failures = 0;
    if (this.#rejection === "") {
      this.#lastReason = "";
      const { address } = this;
      this.#options.logger.info("follower.connected", { follower: this.#peer?.node, address });
    }
    this.#options.events.up();
  }

  #heard(message: Exclude<PeerMessage, { type: "hello" | "refuse" }>): void {
    if (message.type === "pong") {
      this.#answered(message);
    } else if (message.type !== "ping" && message.type !== "leave") {
      this.#options.events.message(message);
    }
  }

  /** Whatever was sent before the ping has arrived before it, or never will. */
  #answered({ receivedBytes }: PongMessage): void {
    const pingedBytes = this.#pingedBytes ?? 0;
    this.#pingedBytes = undefined;
    if (receivedBytes < pingedBytes) {
      this.#link?.close("something was lost on the way");
      return;
    }
    this.#received(receivedBytes);
    if (this.#pingedAtMs !== undefined) {
      const roundTripMs = this.#nowMs() - this.#pingedAtMs;
      this.#roundTripsMs = [...this.#roundTripsMs, roundTripMs].slice(-ROUND_TRIPS_KEPT);
    }
    if (!this.#connected) {
      this.#up();
    }
  }

  #received(bytes: number): void {
    this.#confirmedBytes = Math.min(this.#sentBytes, Math.max(this.#confirmedBytes, bytes));
  }

  #closed(reason: string): void {
    const wasUp = this.#connected;
    this.#link = undefined;
    this.#connected = false;
    if (this.#stopped) {
      return;
    }
    if (reason !== this.#lastReason && reason !== this.#rejection) {
      this.#lastReason = reason;
      const event = wasUp ? "follower.lost" : "follower.unreachable";
      this.#options.logger.warn(event, { address: this.address, reason });
    }
    const backoffMs = Math.min(BACKOFF_MAX_MS, BACKOFF_FIRST_MS * 2 ** this.#failures);
    this.#failures += 1;
    const jitter = 0.5 + this.#options.random.next() / 2;
    this.#cancelRetry = this.#options.clock.after(backoffMs * jitter, () => this.#dial());
    if (wasUp) {
      this.#options.events.down();
    }
  }

  #nowMs(): number {
    return this.#options.clock.nowMs();
  }
}
