/**
 * Routes a request to its partition's primary, which is this worker or one hop away. A group with
 * automatic failover is treated as one partition whose primary is the leader.
 *
 * If there is briefly no primary (during an election or handover, or while a worker is down), the
 * request waits here and is retried, so the client sees a slow response instead of an error. A
 * write is retried only if it was definitely not applied: it was refused or never sent.
 */

import type { Sent } from "../api/forward-port.ts";
import type { Clock } from "../base/clock.ts";
import { type ErrorCode, KvError } from "../base/errors.ts";
import { generationOf } from "../entries/epoch.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node.ts";
import type { Route, RouterRefusals } from "./refusals.ts";

/** The pause between attempts starts here and doubles. */
const FIRST_PAUSE_MS = 4;
const PAUSE_MS_MAX = 100;

/** Refusals that clear up when the primary changes or its followers come back. */
const RETRYABLE: ReadonlySet<ErrorCode> = new Set([
  ...(["recovering", "not_leader", "not_enough_replicas", "stopping"] as const),
]);
/** Errors after which a read can be retried. */
const RETRYABLE_FOR_READS: ReadonlySet<ErrorCode> = new Set([...RETRYABLE, "leader_changed"]);

/** A request that a partition's primary must serve. */
export interface PrimaryCall<T> {
  /** Whether the request modifies data. */
  readonly writes: boolean;
  /** Serves the request locally, when this worker is the primary. */
  here(leader: GroupLeader): Promise<T>;
  /** Forwards the request to the primary at this URL. */
  there(to: string): Promise<Sent<T>>;
}

export interface RouterOptions {
  readonly node: Pick<Node, "groups" | "settings">;
  /** Looks up the partition's primary, if known. */
  readonly route: (partition: number) => Route;
  readonly refusals: RouterRefusals;
  readonly clock: Clock;
  /** How long a request waits for a primary. */
  readonly timeoutMs: number;
  /** Called while requests wait, because they may need a newer map. */
  readonly outdated: () => void;
}

type Attempt<T> =
  | { readonly done: true; readonly answer: T }
  | { readonly done: false; readonly error: KvError };

export class Router {
  readonly #options: RouterOptions;
  /** Primaries learned from refusals that are newer than this worker's map, by partition. */
  readonly #hints = new Map<number, Route>();
  /** The requests that are waiting for a primary, by partition. */
  readonly #waiting = new Map<number, Set<() => void>>();
  #sentOn = 0;

  constructor(options: RouterOptions) {
    this.#options = options;
  }

  /** How many requests have been forwarded. */
  get sentOn(): number {
    return this.#sentOn;
  }

  /** Resolves to the primary's response, or rejects with a KvError, at the latest on timeout. */
  async run<T>(partition: number, call: PrimaryCall<T>): Promise<T> {
    const { clock, timeoutMs } = this.#options;
    const deadlineMs = clock.nowMs() + timeoutMs;
    let elsewhere = false;
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      const attempt = await this.#attempt(partition, call, elsewhere);
      if (attempt.done) {
        return attempt.answer;
      }
      if (clock.nowMs() + pauseMs > deadlineMs) {
        throw attempt.error;
      }
      this.#options.outdated();
      await this.#pause(partition, pauseMs);
      // An isolated local primary may have been replaced, so alternate with the newer one.
      elsewhere = !elsewhere;
    }
  }

  /** The URL of the partition's primary, if known. */
  primaryOf(partition: number): string | undefined {
    return this.#route(partition).primary;
  }

  /** Retries the requests that are waiting for this partition, because something changed. */
  wake(partition: number): void {
    const waiting = this.#waiting.get(partition);
    if (waiting !== undefined) {
      this.#waiting.delete(partition);
      for (const go of waiting) {
        go();
      }
    }
  }

  /** Resolves after the pause, or earlier if `wake` is called. */
  #pause(partition: number, pauseMs: number): Promise<void> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(partition) ?? new Set();
      this.#waiting.set(partition, waiting);
      const cancel = this.#options.clock.after(pauseMs, () => {
        waiting.delete(go);
        resolve();
      });
      const go = () => {
        cancel();
        resolve();
      };
      waiting.add(go);
    });
  }

  /**
   * Makes one attempt. With `elsewhere` it prefers another worker that leads a newer generation.
   */
  async #attempt<T>(
    partition: number,
    call: PrimaryCall<T>,
    elsewhere: boolean,
  ): Promise<Attempt<T>> {
    const { node, refusals } = this.#options;
    const where = this.#route(partition);
    const { primary } = where;
    const leader = node.groups.get(partition)?.leader;
    const isOld = leader !== undefined && generationOf(leader.epoch) < (where.generation ?? 0);
    if (leader !== undefined && !(elsewhere && isOld && primary !== node.settings.address)) {
      try {
        return { done: true, answer: await call.here(leader) };
      } catch (error) {
        return again(error, call.writes);
      }
    }
    if (primary === undefined) {
      return { done: false, error: refusals.none(where, "unknown") };
    }
    if (primary === node.settings.address) {
      return { done: false, error: refusals.none(where, "itself") };
    }
    this.#sentOn += 1;
    return this.#judge(where, primary, await call.there(primary), call.writes);
  }

  #judge<T>(where: Route, to: string, sent: Sent<T>, writes: boolean): Attempt<T> {
    const { refusals } = this.#options;
    switch (sent.kind) {
      case "answer":
        return { done: true, answer: sent.answer };
      case "unsent":
        return { done: false, error: refusals.none(where, { unreachable: to }) };
      case "error":
        this.#learn(where.partition, sent.error);
        return again(sent.error, writes);
      case "lost":
        if (writes) {
          throw refusals.writeLost(to, where);
        }
        return { done: false, error: refusals.readLost(to, where) };
    }
  }

  #route(partition: number): Route {
    const known = this.#options.route(partition);
    const hint = this.#hints.get(partition);
    if (hint === undefined) {
      return known;
    }
    if ((hint.generation ?? 0) > (known.generation ?? 0)) {
      return hint;
    }
    this.#hints.delete(partition);
    return known;
  }

  /** Learns a newer primary from a refusal, if the refusing worker named one. */
  #learn(asked: number, { details }: KvError): void {
    const { partition, primary, generation } = details;
    if (
      partition === asked &&
      typeof primary === "string" &&
      typeof generation === "number" &&
      generation > (this.#route(asked).generation ?? 0)
    ) {
      this.#hints.set(asked, { partition, primary, generation });
    }
  }
}

/** Returns a retryable error as a failed attempt, and throws any other error. */
function again(error: unknown, writes: boolean): { done: false; error: KvError } {
  if (!(error instanceof KvError) || !isRetryable(error, writes)) {
    throw error;
  }
  return { done: false, error };
}

/**
 * Whether a request that failed with this error is safe to retry and might succeed. A failed write
 * has an outcome. An error without one occurred before any write, such as in the read that deletes
 * an absent key.
 */
export function isRetryable(error: KvError, writes: boolean): boolean {
  return writes && error.outcome !== undefined
    ? RETRYABLE.has(error.code) && error.outcome === "refused"
    : RETRYABLE_FOR_READS.has(error.code);
}
