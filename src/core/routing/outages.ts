/**
 * Remembers when this node could not serve writes for so long that clients may have given up, and
 * decides whether a write from that time still has a client. See "Abandoned writes" in DESIGN.md.
 */

import { afterInput } from "#base/clock.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Origin } from "../contracts/requests/origin.ts";
import type { Node } from "../replication/node/node.ts";
import type { Topology } from "./topology.ts";

const OUTAGE_MS = 1_000;
const TICK_EVERY_MS = 100;
/** How long the node may need to read what has piled up during an outage. */
const BACKLOG_MS = 1_000;
/** TCP doubles its pause between retransmissions up to this. */
const RETRANSMIT_MS_MAX = 120_000;
/** How long a connection must be quiet. A deposed leader also waits for distant clients. */
const QUIET_MS = { deposed: 100, other: 10 };
const NEVER = Number.NEGATIVE_INFINITY;
const ONGOING = Number.POSITIVE_INFINITY;

export interface WriteAttempt {
  readonly origin: Origin;
  readonly partition: number;
  /** The epoch of this node's leader if the write goes there, and undefined if it is forwarded. */
  readonly epoch?: number | undefined;
  readonly isRetry?: boolean;
}

interface Outage {
  /** A connection that was open after this time is not affected. */
  endMs: number;
  /** Nor is one whose input was read after this time. */
  inputUntilMs: number;
  /** The epochs that this node led before it, by partition. */
  readonly epochs: readonly (number | undefined)[];
  /** When the node was cut off. */
  readonly cutAtMs?: number;
  /** Whether it began with the node's start. */
  readonly isStart?: boolean;
}

/** It has no `epochs` if the node has never been connected. */
interface Loss {
  readonly atMs: number;
  readonly epochs?: Outage["epochs"];
}

const NONE: Outage = { endMs: NEVER, inputUntilMs: NEVER, epochs: [] };

export class Outages {
  readonly #node: Node;
  readonly #topology: Topology;
  readonly #clock: ProcessClock;
  #freeze = NONE;
  /** The last time that this node was cut off or leaderless. */
  #isolation = NONE;
  /** By partition, the last run of failed attempts. It is an outage once it is long enough. */
  readonly #failures: (Outage & { startMs: number; lastMs: number })[] = [];
  /** In the future unless `watch` was called. */
  #tickedAtMs = ONGOING;
  #resumedAtMs = NEVER;
  #epochs: Outage["epochs"] = [];
  /** Set while this node is not connected. */
  #lost: Loss | undefined;

  constructor(parts: {
    readonly node: Node;
    readonly topology: Topology;
    readonly clock: ProcessClock;
  }) {
    this.#node = parts.node;
    this.#topology = parts.topology;
    this.#clock = parts.clock;
  }

  /** Starts to notice when the node is frozen, cut off or leaderless. */
  watch(): void {
    this.#tickedAtMs = this.#clock.nowMs();
    this.#lost = { atMs: this.#tickedAtMs };
    this.#clock.scheduler.checks.every(this.#node.clock, TICK_EVERY_MS, () => this.#tick());
  }

  /** Called when a leader may have changed. */
  changed(): void {
    if (this.#lost !== undefined) this.#tick();
  }

  /** Records that a request for this partition has not got through since that time. */
  failed(partition: number, sinceMs: number): void {
    const nowMs = this.#clock.nowMs();
    this.#noticeFreeze(nowMs);
    const ownStartMs = Math.max(sinceMs, this.#resumedAtMs);
    const earlier = this.#failures[partition];
    const continues = earlier !== undefined && ownStartMs - earlier.lastMs < OUTAGE_MS;
    const startMs = continues ? Math.min(earlier.startMs, ownStartMs) : ownStartMs;
    const endMs = nowMs - startMs < OUTAGE_MS ? NEVER : nowMs + OUTAGE_MS;
    this.#failures[partition] = { ...NONE, startMs, lastMs: nowMs, endMs, inputUntilMs: endMs };
  }

  succeeded(partition: number): void {
    const failures = this.#failures[partition];
    if (failures === undefined || failures.lastMs === NEVER) return;
    failures.lastMs = NEVER;
    failures.endMs = Math.min(failures.endMs, this.#clock.nowMs());
    failures.inputUntilMs = failures.endMs;
  }

  /** Whether the attempt must wait for `isWanted`. */
  affects(attempt: WriteAttempt, nowMs = this.#clock.nowMs()): boolean {
    if (INJECTED_BUG === "outlives-client") return false;
    this.#noticeFreeze(nowMs);
    const { origin, isRetry = false } = attempt;
    return (
      origin.isAbandoned ||
      // A busy node makes too few attempts for their failures to add up to an outage.
      (isRetry && origin.hasEnded && nowMs - origin.waitsSinceMs >= OUTAGE_MS) ||
      covers(this.#freeze, attempt) ||
      covers(this.#isolation, attempt) ||
      covers(this.#failures[attempt.partition] ?? NONE, attempt)
    );
  }

  /** Whether an attempt that has waited for a link since that time must be checked again. */
  holdsBack(attempt: WriteAttempt, sinceMs: number): boolean {
    if (INJECTED_BUG === "outlives-client") return false;
    const nowMs = this.#clock.nowMs();
    this.#noticeFreeze(nowMs);
    if (this.#resumedAtMs > sinceMs) return true;
    const isLate = nowMs - sinceMs >= OUTAGE_MS || this.affects(attempt, nowMs);
    return isLate && attempt.origin.hasEnded;
  }

  /** Reads the connection's waiting input, and resolves to whether its client is still there. */
  async isWanted(attempt: WriteAttempt): Promise<boolean> {
    const { origin, partition } = attempt;
    const isDeposed = [this.#freeze, this.#isolation].some(
      (outage) => outage.epochs[partition] !== undefined && covers(outage, attempt),
    );
    while (!origin.isAbandoned) {
      const startMs = this.#clock.nowMs();
      const isRead = await origin.readWaiting(isDeposed ? QUIET_MS.deposed : QUIET_MS.other);
      this.#noticeFreeze(this.#clock.nowMs());
      if (origin.hasEnded || (isDeposed && !isRead)) origin.abandon();
      else if (this.#resumedAtMs <= startMs) {
        origin.openAtMs = startMs;
        return true;
      }
    }
    return false;
  }

  /** A request may come before the timer that is overdue. */
  #noticeFreeze(nowMs: number): void {
    if (nowMs - this.#tickedAtMs < OUTAGE_MS) return;
    const freeze = { ...NONE, endMs: ONGOING, epochs: this.#epochs };
    this.#freeze = freeze;
    this.#tickedAtMs = nowMs;
    this.#resumedAtMs = nowMs;
    // It includes the connections that the operating system has accepted meanwhile.
    void afterInput(this.#clock).then(() => {
      freeze.endMs = this.#clock.nowMs();
      freeze.inputUntilMs = freeze.endMs + BACKLOG_MS;
    });
  }

  #tick(): void {
    const nowMs = this.#clock.nowMs();
    this.#noticeFreeze(nowMs);
    // A process that sleeps ticks less often, which must not make an outage seem shorter.
    const dueAtMs = Math.min(nowMs, this.#tickedAtMs + TICK_EVERY_MS);
    this.#tickedAtMs = nowMs;
    const led: (number | undefined)[] = [];
    for (const [partition, { leader }] of this.#node.groups) led[partition] = leader?.epoch;
    // A new leader that needs no follower may never hear from one.
    const isElected = led.some((epoch, at) => epoch !== undefined && epoch !== this.#epochs[at]);
    const isConnected = isElected || this.#topology.isConnected();
    this.#lost ??= isConnected ? undefined : { atMs: dueAtMs, epochs: this.#epochs };
    if (this.#lost !== undefined) this.#noticeIsolation(this.#lost, isConnected, nowMs);
    if (isConnected) this.#lost = undefined;
    this.#epochs = led;
  }

  #noticeIsolation({ atMs, epochs }: Loss, isConnected: boolean, nowMs: number): void {
    const earlier = this.#isolation;
    // A retransmission that falls into another cut, however short, doubles its pause again.
    const continues = atMs <= earlier.inputUntilMs;
    const cutAtMs = continues ? (earlier.cutAtMs ?? atMs) : atMs;
    // What a client sent into a cut arrives at most as long after the cut as the cut has lasted.
    const lateMs = Math.min(nowMs - cutAtMs, RETRANSMIT_MS_MAX) + BACKLOG_MS;
    const inputUntilMs = Math.max(earlier.inputUntilMs, nowMs + lateMs);
    if (nowMs - atMs >= OUTAGE_MS) {
      const [endMs, isStart] = [isConnected ? nowMs : ONGOING, epochs === undefined];
      this.#isolation = { endMs, inputUntilMs, epochs: epochs ?? [], cutAtMs, isStart };
      return;
    }
    if (continues) earlier.inputUntilMs = inputUntilMs;
    if (!isConnected) this.#clock.scheduler.checks.wake();
  }
}

function covers(outage: Outage, { origin, partition, epoch }: WriteAttempt): boolean {
  // After a start, a connection of unknown age is almost certainly new.
  const untilMs = outage.isStart && origin.openAtMs === NEVER ? outage.endMs : outage.inputUntilMs;
  const isLater = origin.openAtMs > outage.endMs || origin.waitsSinceMs > untilMs;
  if (isLater && outage.endMs !== ONGOING) return false;
  // A leader that keeps its epoch runs what it finds, as Redis does.
  return epoch === undefined || epoch !== outage.epochs[partition];
}
