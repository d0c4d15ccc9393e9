/**
 * The state shared by group and cluster simulations: the clock, the trace, the client history and
 * the first violation.
 */
import type { PeerMessage } from "../../../src/api/messages.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { OperationLog } from "../invariants/operation-log.ts";
import type { Rule, Violation } from "../invariants/violation.ts";
import { Trace } from "../trace.ts";

/** How often `pollUntil` checks its condition. */
const POLL_MS = 20;

export abstract class SimulatedWorld {
  readonly clock = new VirtualClock();
  readonly trace: Trace;
  readonly log = new OperationLog(() => this.clock.nowMs());
  /** Called when a node sends a message, with the slots of the sender and the receiver. */
  readonly listeners: ((message: PeerMessage, from: number, to: number) => void)[] = [];
  /** The total number of steps of all processes. */
  steps = 0;
  /** Set once disks are restored beyond the guarantees, which ends the checks after each step. */
  restoring = false;
  #violation: Violation | undefined;

  constructor(keepsTrace: boolean) {
    this.trace = new Trace(() => this.clock.nowMs(), keepsTrace);
  }

  /** The first violated invariant. */
  get violation(): Violation | undefined {
    return this.#violation;
  }

  /** A description of the current state, which is added to the trace after a violation. */
  protected describeState(): readonly string[] {
    return [];
  }

  broken(rule: Rule, message: string, key?: string): void {
    if (this.#violation === undefined) {
      this.#violation = { rule, message, key, atMs: this.clock.nowMs() };
      for (const line of [`VIOLATION: ${message}`, ...this.describeState()]) {
        this.trace.log(line);
      }
    }
  }

  /** Reports an exception in a process that no client request can legitimately cause. */
  unexpectedError(name: string, error: unknown): void {
    this.broken("crash", `${name}: ${error instanceof Error ? error.stack : String(error)}`);
  }

  /** Runs until the condition holds, a violation or the timeout. Returns true in the first case. */
  runUntil(holds: () => boolean, timeoutMs: number): boolean {
    const over = () => this.#violation !== undefined || holds();
    return this.clock.runUntilNow(over, timeoutMs) && this.#violation === undefined;
  }

  /** Like `runUntil`, but checks only periodically. Use it for expensive conditions. */
  pollUntil(holds: () => boolean, timeoutMs: number): boolean {
    const endMs = this.clock.nowMs() + timeoutMs;
    while (this.#violation === undefined) {
      if (holds()) {
        return true;
      }
      if (this.clock.nowMs() >= endMs) {
        return false;
      }
      // Advance by a fixed interval, because the next timer may be due after the next check.
      this.clock.advanceNow(POLL_MS);
    }
    return false;
  }

  /** Records a sent message. `mark` is the prefix for slots in the trace. */
  protected sent(message: PeerMessage, from: number, to: number, mark = ""): void {
    this.trace.note([from, to, message.type.length], () => {
      return `${mark}${from} → ${mark}${to} ${summary(message)}`;
    });
    for (const listener of this.listeners) {
      listener(message, from, to);
    }
  }
}

function summary(message: PeerMessage): string {
  const { type, ...fields } = message;
  const text = JSON.stringify(fields);
  return `${type} ${text.length > 300 ? `${text.slice(0, 300)}…` : text}`;
}
