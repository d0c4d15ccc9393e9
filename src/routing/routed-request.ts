/**
 * One request on its way to its partition's leader, which is this node or one hop away.
 *
 * If there is briefly no leader (during an election or handover, or while a node is down), the
 * request waits and is retried, so the client sees a slow response instead of an error. A write is
 * retried only if it was definitely not applied: it was refused or never sent.
 */

import type { Recovery } from "../api/engine.ts";
import type { ForwardPort, Sent } from "../api/forward-port.ts";
import type { Timing } from "../api/timing.ts";
import { type ErrorCode, KvError } from "../base/errors.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import { readLost, writeLost } from "./refusals.ts";
import type { Router } from "./router.ts";
import type { Route } from "./topology.ts";

/** The pause between attempts starts here and doubles. */
const FIRST_PAUSE_MS = 4;
const PAUSE_MS_MAX = 100;

/** Errors that clear up when the leader changes or its followers come back. */
const RETRYABLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "recovering",
  "not_leader",
  "leader_changed",
  "not_enough_replicas",
  "stopping",
]);

/** A kind of request that a partition's leader must serve. One object serves all its requests. */
export interface LeaderCall<Request, Answer> {
  /** Whether the request modifies data. */
  readonly writes: boolean;
  /** Set if `here` passes its rejections to `recovery` itself, which saves a promise. */
  readonly recovers?: true;
  /** Serves the request when this node is the leader. It may throw synchronously. */
  here(
    leader: GroupLeader,
    request: Request,
    timing?: Timing,
    recovery?: Recovery<Answer>,
  ): Promise<Answer>;
  /** Forwards the request to the leader at this URL. */
  there(port: ForwardPort, to: string, request: Request): Promise<Sent<Answer>>;
}

export class RoutedRequest<Request, Answer> implements Recovery<Answer> {
  readonly #router: Router;
  readonly #partition: number;
  readonly #call: LeaderCall<Request, Answer>;
  readonly #request: Request;
  readonly #deadlineMs: number;
  #timing: Timing | undefined;
  #retries = 0;

  constructor(
    router: Router,
    partition: number,
    call: LeaderCall<Request, Answer>,
    request: Request,
  ) {
    const { clock, node } = router.parts;
    this.#router = router;
    this.#partition = partition;
    this.#call = call;
    this.#request = request;
    this.#deadlineMs = clock.nowMs() + node.settings.replicationTimeoutMs;
  }

  /** Resolves to the leader's response, or rejects with a KvError, at the latest on timeout. */
  start(timing?: Timing): Promise<Answer> {
    this.#timing = timing;
    return this.#attempt();
  }

  #attempt(): Promise<Answer> {
    const leader = this.#router.parts.node.groups.get(this.#partition)?.leader;
    if (leader === undefined) return this.#forward();
    // An isolated local leader may have been replaced, so alternate with the newer one.
    if (this.#retries % 2 === 1 && this.#router.isReplaced(this.#partition, leader)) {
      return this.#forward();
    }
    try {
      const answer = this.#call.here(leader, this.#request, this.#timing, this);
      return this.#call.recovers ? answer : answer.catch(this.recover.bind(this));
    } catch (error) {
      return this.recover(error);
    }
  }

  /** Retries after this error if that is safe, and otherwise rejects with it. */
  recover(error: unknown): Promise<Answer> {
    const mayRetry = error instanceof KvError && isRetryable(error, this.#call.writes);
    return mayRetry ? this.#retry(error) : Promise.reject(error);
  }

  #forward(): Promise<Answer> {
    const { node, topology, forward, clock } = this.#router.parts;
    const where = this.#router.route(this.#partition);
    const to = where.primary;
    if (to === undefined || to === node.settings.address) {
      return this.#retry(topology.noLeader(where));
    }
    this.#router.sentOn += 1;
    this.#timing?.start("leader", clock.nowMs());
    return this.#call
      .there(forward, to, this.#request)
      .then((sent) => this.#onSent(sent, to, where));
  }

  #onSent(sent: Sent<Answer>, to: string, where: Route): Answer | Promise<Answer> {
    const { topology, clock } = this.#router.parts;
    this.#timing?.stop(clock.nowMs());
    switch (sent.kind) {
      case "answer":
        return sent.answer;
      case "unsent":
        return this.#retry(topology.noLeader(where));
      case "error":
        this.#router.learn(this.#partition, sent.error);
        return this.recover(sent.error);
      case "lost":
        if (this.#call.writes) throw writeLost(to, topology.leaderFields(where));
        return this.#retry(readLost(to, topology.leaderFields(where)));
    }
  }

  /** Rejects with the last error if there is no time for another attempt. */
  async #retry(last: KvError): Promise<Answer> {
    const { clock, topology } = this.#router.parts;
    const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** this.#retries, PAUSE_MS_MAX);
    if (clock.nowMs() + pauseMs > this.#deadlineMs) throw last;
    topology.outdated();
    this.#timing?.start("queue", clock.nowMs());
    await this.#router.pause(this.#partition, pauseMs);
    this.#timing?.stop(clock.nowMs());
    this.#retries += 1;
    return this.#attempt();
  }
}

/** Whether a request that failed with this error is safe to retry and might succeed. */
export function isRetryable({ code, outcome }: KvError, writes: boolean): boolean {
  return RETRYABLE.has(code) && !(writes && outcome === "indeterminate");
}
