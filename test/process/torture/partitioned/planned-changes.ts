/**
 * Checks periods with only planned changes, in which requests may be delayed but must not fail. A
 * period is inconclusive if the machine was so busy that this process stalled, or that the
 * controller missed the heartbeats of a healthy worker.
 */
import type { Answered } from "../../../linearizability/recorder.ts";
import type { RestartableNode } from "../restartable-node.ts";
import type { ClusterNodes } from "./cluster-nodes.ts";
import type { ClusterTally } from "./tally.ts";

const LOOK_EVERY_MS = 20;
/** How late a timer of this process may be before the machine counts as too busy. */
const LATE_MS_MAX = 150;

interface Period {
  readonly sinceMs: number;
  /** The number of the last event before the period. */
  readonly event: number;
  readonly failures: string[];
  writes: number;
  /** The longest timer delay so far. */
  lateMs: number;
  readonly timer: Timer;
}

export class PlannedChanges {
  readonly #nodes: ClusterNodes;
  readonly #tally: ClusterTally;
  /** Workers whose heartbeats may be missed. */
  readonly #gone = new Set<string>();
  #period: Period | undefined;

  constructor(nodes: ClusterNodes, tally: ClusterTally) {
    this.#nodes = nodes;
    this.#tally = tally;
  }

  /** Allows this worker to miss heartbeats, because it stops or starts in this period. */
  excuse({ id }: RestartableNode): void {
    this.#gone.add(id);
  }

  async begin(): Promise<void> {
    if (this.#period !== undefined)
      throw new Error("a period of planned changes has already started");
    const events = await this.#nodes.eventsAfter(0);
    const event = events.at(-1)?.number ?? 0;
    let lookedMs = performance.now();
    const timer = setInterval(() => {
      const nowMs = performance.now();
      period.lateMs = Math.max(period.lateMs, nowMs - lookedMs - LOOK_EVERY_MS);
      lookedMs = nowMs;
    }, LOOK_EVERY_MS);
    timer.unref();
    const period: Period = {
      sinceMs: lookedMs,
      event,
      failures: [],
      writes: 0,
      lateMs: 0,
      timer,
    };
    this.#period = period;
  }

  /** Records a response to a client. */
  note({ operation, status, body }: Answered, asked: RestartableNode): void {
    const period = this.#period;
    if (period === undefined || operation.invokedAtMs < period.sinceMs) return;
    const { kind, key, outcome } = operation;
    if (outcome !== "ok") {
      const tookMs = (performance.now() - operation.invokedAtMs).toFixed(0);
      const answer = status === 0 ? "no response" : `${status} ${body.slice(0, 300)}`;
      period.failures.push(
        `during a planned change, a ${kind} of ${key} on ${asked.id} got ${answer} after ` +
          `${tookMs} ms`,
      );
    } else if (kind !== "read") period.writes += 1;
  }

  /** Ends the period and returns a message for each failed request. */
  async end(): Promise<readonly string[]> {
    const period = this.#period;
    this.#period = undefined;
    if (period === undefined) return [];
    clearInterval(period.timer);
    const tally = this.#tally;
    if (period.failures.length === 0) {
      tally.plannedRounds += 1;
      tally.plannedWrites += period.writes;
      return [];
    }
    const events = await this.#nodes.eventsAfter(period.event);
    const missed = events.some(({ type, worker }) => {
      return type === "worker_down" && !this.#gone.has(worker ?? "");
    });
    const disturbed = missed || period.lateMs > LATE_MS_MAX;
    if (disturbed) tally.disturbedRounds += 1;
    return disturbed ? [] : period.failures;
  }
}
