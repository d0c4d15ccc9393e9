/**
 * Takes a request to its partition's leader, which is this node or one hop away.
 *
 * If there is briefly no leader (during an election or handover, or while a node is down), the
 * request waits here and is retried, so the client sees a slow response instead of an error. A
 * write is retried only if it was definitely not applied: it was refused or never sent.
 */

import type { ForwardPort, Sent } from "../api/forward-port.ts";
import type { Clock } from "../base/clock.ts";
import { type ErrorCode, KvError } from "../base/errors.ts";
import { generationOf } from "../entries/epoch.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node.ts";
import { readLost, writeLost } from "./refusals.ts";
import type { Route, Topology } from "./topology.ts";

/** The pause between attempts starts here and doubles. */
const FIRST_PAUSE_MS = 4;
const PAUSE_MS_MAX = 100;

/** Refusals that clear up when the leader changes or its followers come back. */
const RETRYABLE: ReadonlySet<ErrorCode> = new Set([
  ...(["recovering", "not_leader", "not_enough_replicas", "stopping"] as const),
]);
/** Errors after which a read can be retried. */
const RETRYABLE_FOR_READS: ReadonlySet<ErrorCode> = new Set([...RETRYABLE, "leader_changed"]);

/** A kind of request that a partition's leader must serve. One object serves all its requests. */
export interface LeaderCall<Request, Answer> {
  /** Whether the request modifies data. */
  readonly writes: boolean;
  /** Serves the request when this node is the leader. It may throw synchronously. */
  here(leader: GroupLeader, request: Request): Promise<Answer>;
  /** Forwards the request to the leader at this URL. */
  there(port: ForwardPort, to: string, request: Request): Promise<Sent<Answer>>;
}

export interface RouterParts {
  readonly node: Node;
  readonly topology: Topology;
  readonly forward: ForwardPort;
  readonly clock: Clock;
}

/** A request on its way to the leader. */
interface Routed<Request, Answer> {
  readonly partition: number;
  readonly call: LeaderCall<Request, Answer>;
  readonly request: Request;
  readonly deadlineMs: number;
  retries: number;
}

export class Router {
  readonly #parts: RouterParts;
  /** Leaders learned from refusals that are newer than the topology's, by partition. */
  readonly #hints = new Map<number, Route>();
  /** The requests that are waiting for a leader, by partition. */
  readonly #waiting = new Map<number, Set<() => void>>();
  #sentOn = 0;

  constructor(parts: RouterParts) {
    this.#parts = parts;
  }

  /** How many requests have been forwarded. */
  get sentOn(): number {
    return this.#sentOn;
  }

  /** Resolves to the leader's response, or rejects with a KvError, at the latest on timeout. */
  run<R, A>(partition: number, call: LeaderCall<R, A>, request: R): Promise<A> {
    const { clock, node } = this.#parts;
    const deadlineMs = clock.nowMs() + node.settings.replicationTimeoutMs;
    return this.#attempt({ partition, call, request, deadlineMs, retries: 0 });
  }

  /** The URL of the partition's leader, if known. */
  primaryOf(partition: number): string | undefined {
    return this.#route(partition).primary;
  }

  /** Retries the requests that are waiting for this partition, because something changed. */
  wake(partition: number): void {
    const waiting = this.#waiting.get(partition) ?? [];
    this.#waiting.delete(partition);
    for (const go of waiting) go();
  }

  #attempt<R, A>(routed: Routed<R, A>): Promise<A> {
    const { node, topology, forward } = this.#parts;
    const { partition, call, request, retries } = routed;
    const leader = node.groups.get(partition)?.leader;
    // An isolated local leader may have been replaced, so alternate with the newer one.
    if (leader !== undefined && !(retries % 2 === 1 && this.#isReplaced(partition, leader))) {
      try {
        return call.here(leader, request).catch((error) => this.#retry(routed, error));
      } catch (error) {
        return this.#retry(routed, error);
      }
    }
    const where = this.#route(partition);
    const to = where.primary;
    if (to === undefined || to === node.settings.address) {
      return this.#retry(routed, topology.noLeader(where));
    }
    this.#sentOn += 1;
    return call.there(forward, to, request).then((sent) => {
      if (sent.kind === "answer") return sent.answer;
      if (sent.kind === "unsent") return this.#retry(routed, topology.noLeader(where));
      if (sent.kind === "error") {
        this.#learn(partition, sent.error);
        return this.#retry(routed, sent.error);
      }
      if (call.writes) throw writeLost(to, topology.leaderFields(where));
      return this.#pauseAndAttempt(routed, readLost(to, topology.leaderFields(where)));
    });
  }

  #retry<R, A>(routed: Routed<R, A>, error: unknown): Promise<A> {
    const mayRetry = error instanceof KvError && isRetryable(error, routed.call.writes);
    return mayRetry ? this.#pauseAndAttempt(routed, error) : Promise.reject(error);
  }

  /** Rejects with the last error if there is no time for another attempt. */
  async #pauseAndAttempt<R, A>(routed: Routed<R, A>, last: KvError): Promise<A> {
    const { clock, topology } = this.#parts;
    const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** routed.retries, PAUSE_MS_MAX);
    if (clock.nowMs() + pauseMs > routed.deadlineMs) throw last;
    topology.outdated();
    await this.#pause(routed.partition, pauseMs);
    routed.retries += 1;
    return this.#attempt(routed);
  }

  /** Resolves after the pause, or earlier if `wake` is called. */
  #pause(partition: number, pauseMs: number): Promise<void> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(partition) ?? new Set();
      this.#waiting.set(partition, waiting);
      const go = () => {
        waiting.delete(go);
        cancel();
        resolve();
      };
      const cancel = this.#parts.clock.after(pauseMs, go);
      waiting.add(go);
    });
  }

  /** Whether another node is known to lead a newer generation than this local leader. */
  #isReplaced(partition: number, leader: GroupLeader): boolean {
    const { generation = 0, primary } = this.#route(partition);
    return generationOf(leader.epoch) < generation && primary !== this.#parts.node.settings.address;
  }

  #route(partition: number): Route {
    const known = this.#parts.topology.route(partition);
    const hint = this.#hints.get(partition);
    if (hint === undefined) return known;
    if ((hint.generation ?? 0) > (known.generation ?? 0)) return hint;
    this.#hints.delete(partition);
    return known;
  }

  /** Learns a newer leader from a refusal, if the refusing worker named one. */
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
