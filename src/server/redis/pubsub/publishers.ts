/** Notices that this node may have missed messages that other nodes have published. */
import type { LinkEnd } from "#core/contracts/interfaces/peers.ts";
import type { Activity, Status } from "./reports.ts";

/**
 * A node counts as failed after this many checks without a sign of it. Counting checks instead of
 * seconds keeps a pause of this node from being blamed on the other.
 */
export const SILENT_CHECKS_MAX = 10;
/** After its link has closed, a node has this many checks to return and say what was lost. */
export const RETURN_CHECKS = 3;
/** A link that closes after at most this many silent checks was working until then. */
const WORKING_CHECKS = 2;
/** The most processes to remember. Each restart makes a new one, so the oldest are forgotten. */
const PUBLISHERS_MAX = 1_024;

export interface PublishersParts {
  nowMs(): number;
  /** Messages that were published up to this time may be missing. */
  missed(untilMs: number, reason: string): void;
  /** The process is silent, or its link has closed. */
  gone(from: string): void;
}

interface Publisher {
  activity: Activity;
  silentChecks: number;
  checksSinceMessage: number;
  /** When its link closed, unless it has a new one. */
  closedAtMs: number | undefined;
  /** The last loss that it has reported. */
  missedId: string | undefined;
}

export class Publishers {
  readonly #parts: PublishersParts;
  readonly #publishers = new Map<string, Publisher>();
  /** The processes whose messages reach other nodes but not this one, and when they last did. */
  readonly #unheard = new Map<string, { atMs: number; checks: number }>();

  constructor(parts: PublishersParts) {
    this.#parts = parts;
  }

  heard(from: string): void {
    const publisher = this.#publisher(from);
    publisher.silentChecks = 0;
    publisher.closedAtMs = undefined;
    this.#unheard.delete(from);
  }

  received(from: string): void {
    const publisher = this.#publisher(from);
    publisher.checksSinceMessage = 0;
    // The status that said so is missing if the link is newer than the sender's first message.
    publisher.activity = "publishing";
  }

  /** The processes whose messages have arrived since the last check. */
  recent(): string[] {
    const recent = this.#publishers.entries().filter(([, one]) => one.checksSinceMessage === 0);
    return recent.map(([from]) => from).toArray();
  }

  /** Another node has just received messages from this process. */
  witnessed(from: string): void {
    // If this node has had some too, the process's own status or silence says what was lost.
    if ((this.#publishers.get(from)?.checksSinceMessage ?? Infinity) < SILENT_CHECKS_MAX) return;
    const checks = this.#unheard.get(from)?.checks ?? 0;
    this.#unheard.set(from, { atMs: this.#parts.nowMs(), checks });
  }

  reported(from: string, { activity, missed }: Status): void {
    const publisher = this.#publisher(from);
    publisher.activity = activity;
    if (missed === undefined || missed.id === publisher.missedId) return;
    publisher.missedId = missed.id;
    this.#parts.missed(this.#parts.nowMs() - missed.ageMs, "messages were lost");
  }

  ended(from: string, how: LinkEnd): void {
    const { nowMs, missed, gone } = this.#parts;
    const publisher = this.#publisher(from);
    const { activity, silentChecks } = publisher;
    if (how === "unread") missed(nowMs(), "a link broke");
    if (how === "replaced") return;
    gone(from);
    if (activity === "quiet" && silentChecks <= WORKING_CHECKS) publisher.activity = "idle";
    publisher.closedAtMs = nowMs();
    publisher.silentChecks = SILENT_CHECKS_MAX - RETURN_CHECKS;
  }

  /** Looks for nodes that have failed before they could say what was lost. Call it every second. */
  check(): void {
    const { nowMs, missed, gone } = this.#parts;
    for (const [from, publisher] of this.#publishers) {
      publisher.checksSinceMessage += 1;
      if (++publisher.silentChecks !== SILENT_CHECKS_MAX || publisher.activity === "idle") continue;
      publisher.activity = "idle";
      gone(from);
      missed(publisher.closedAtMs ?? nowMs(), "a node has failed");
    }
    for (const [from, unheard] of this.#unheard) {
      if (++unheard.checks < SILENT_CHECKS_MAX) continue;
      this.#unheard.delete(from);
      missed(unheard.atMs, "a node's messages reach only other nodes");
    }
  }

  #publisher(from: string): Publisher {
    const known = this.#publishers.get(from);
    if (known !== undefined) return known;
    if (this.#publishers.size >= PUBLISHERS_MAX) {
      const [oldest] = this.#publishers.entries().filter(([, one]) => one.closedAtMs !== undefined);
      if (oldest !== undefined) this.#publishers.delete(oldest[0]);
    }
    return this.#publishers.getOrInsert(from, {
      activity: "idle",
      silentChecks: 0,
      checksSinceMessage: Number.POSITIVE_INFINITY,
      closedAtMs: undefined,
      missedId: undefined,
    });
  }
}
