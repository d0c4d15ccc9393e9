/**
 * The state shared by group and cluster simulations: the clock, the machines, the trace, the
 * client history and the first violation.
 */
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Machine } from "#playground/simulation/machine.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { BulkTransfers } from "../bulk/transfers.ts";
import { ForgottenLeaders } from "../invariants/forgotten-leaders.ts";
import { OperationLog } from "../invariants/operation-log.ts";
import type { StateWatch } from "../invariants/state-watch.ts";
import type { Rule, Violation } from "../invariants/violation.ts";
import type { RunParameters } from "../parameters.ts";
import type { Upgrades } from "../upgrades.ts";
import type { FaultyNetwork } from "./faulty-network.ts";
import type { NodeMachine } from "./node-machine.ts";
import { Trace } from "./trace.ts";

/** How often `pollUntil` checks its condition. */
const POLL_MS = 20;

export type ProcessOf<M extends NodeMachine> = NonNullable<M["process"]>;

export abstract class SimulatedWorld<M extends NodeMachine = NodeMachine> {
  abstract readonly parameters: RunParameters;
  abstract readonly network: FaultyNetwork;
  abstract readonly upgrades: Upgrades;
  /** The nodes or workers by slot, including those that have not joined yet or were removed. */
  abstract readonly machines: readonly M[];
  /** The keys of the plain clients (clients.ts). */
  abstract readonly clientKeys: readonly string[];
  /** How long a client waits for a response. This is longer than any timeout in a node. */
  abstract readonly clientTimeoutMs: number;
  readonly clock = new VirtualClock();
  readonly trace: Trace;
  readonly log = new OperationLog(() => this.clock.nowMs());
  /** In a cluster, only those of partition 0. */
  readonly forgotten = new ForgottenLeaders();
  readonly bulk: BulkTransfers = new BulkTransfers(this);
  /** Called when a node sends a message, with the slots of the sender and the receiver. */
  readonly listeners: ((message: PeerMessage, from: number, to: number) => void)[] = [];
  /** The total number of steps of all processes. */
  steps = 0;
  /** Set once disks are restored beyond the guarantees, which ends the checks after each step. */
  restoring = false;
  /** Downtime that only the wall clocks have seen, so that hours of it cost no steps. */
  skippedMs = 0;
  #violation: Violation | undefined;

  constructor(keepsTrace: boolean) {
    this.trace = new Trace(() => this.clock.nowMs(), keepsTrace);
  }

  /** The first violated invariant. */
  get violation(): Violation | undefined {
    return this.#violation;
  }

  /** Includes the controller's, if there is one. */
  get allMachines(): readonly Machine[] {
    return this.machines;
  }

  get processes(): ProcessOf<M>[] {
    return this.machines.flatMap(({ process }) => (process as ProcessOf<M> | undefined) ?? []);
  }

  machine(slot: number): M {
    const machine = this.machines[slot];
    if (machine === undefined) {
      throw new Error(`there is no machine ${slot}`);
    }
    return machine;
  }

  /** The checker of what the nodes show for this key. */
  abstract watchOf(key: string): StateWatch;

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
    this.bulk.sent(message, to);
    for (const listener of this.listeners) {
      listener(message, from, to);
    }
  }
}

function summary(message: PeerMessage): string {
  const { type, ...fields } = message;
  const text = JSON.stringify(
    type === "image" ? { ...fields, bytes: message.bytes.length } : fields,
  );
  return `${type} ${text.length > 300 ? `${text.slice(0, 300)}…` : text}`;
}
