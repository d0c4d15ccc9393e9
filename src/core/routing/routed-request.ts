/**
 * One request on its way to its partition's leader, which is this node or one hop away.
 *
 * If there is briefly no leader (during an election or handover, or while a node is down), the
 * request waits and is retried, so the client sees a slow response instead of an error. A write is
 * retried if it was definitely not applied, or if the leader records its outcome under a retry ID.
 * After an outage, a write is attempted only while its client is still connected.
 */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Recovery } from "../contracts/interfaces/engine.ts";
import {
  type CallSender,
  FORWARD_MARGIN_MS,
  type ForwardPort,
  type Sent,
} from "../contracts/interfaces/forward-port.ts";
import type { RetryIdAttempt, RetryIdUse } from "../contracts/requests/retry-id.ts";
import type { Timing } from "../contracts/requests/timing.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import { requestTimeoutOf } from "../replication/options.ts";
import { outcomeOf } from "./attempt-outcome.ts";
import type { WriteAttempt } from "./outages.ts";
import { ABANDONED, NO_TIME_LEFT, readLost, WRITE_UNCONFIRMED, writeLost } from "./refusals.ts";
import type { Router } from "./router.ts";
import type { PartitionRoute } from "./topology.ts";

/** The pause between attempts starts here and doubles. */
const FIRST_PAUSE_MS = 4;
const PAUSE_MS_MAX = 100;

/**
 * The leader is told to drop a recorded reply above this size. A smaller one stays until its retry
 * retry ID is used again, which saves a message.
 */
const RELEASED_ABOVE_BYTES = 1_024;
const LOST = { kind: "lost" } as const;

/** A kind of request that a partition's leader must serve. One object serves all its requests. */
export interface LeaderCall<Request, Answer> {
  readonly writes: boolean;
  /** Set if a leader can record the outcome, so that a lost request may be sent again. */
  readonly repeats?: {
    /** Whether the request only reads, so that its outcome need not be recorded for retries. */
    onlyReads(request: Request): boolean;
    withAttempt(request: Request, attempt: RetryIdAttempt): Request;
    sizeOf(answer: Answer): number;
  };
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
  there(port: ForwardPort, to: string, request: Request, sender: CallSender): Promise<Sent<Answer>>;
}

export class RoutedRequest<Request, Answer> implements Recovery<Answer>, CallSender {
  readonly #router: Router;
  readonly #partition: number;
  readonly #call: LeaderCall<Request, Answer>;
  readonly #request: Request;
  #deadlineMs: number;
  #timing: Timing | undefined;
  #retries = 0;
  /**
   * The error to return if the deadline passes before the next attempt. Normally undefined until an
   * attempt has failed.
   */
  #lastError: KvError | undefined;
  /** Created when the request leaves the fast path of a local leader. */
  #outcome: PromiseWithResolvers<Answer> | undefined;
  #use: RetryIdUse | undefined;
  /** When the latest attempt began, or before the first one, when the request arrived. */
  #sentAtMs: number;
  /**
   * Set once an attempt may have been applied. The client then gets this error, unless a retry
   * finds or records a definite outcome.
   */
  #doubt: { readonly sinceMs: number; readonly error: KvError } | undefined;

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
    this.#sentAtMs = clock.nowMs();
    this.#deadlineMs =
      clock.longWork.sharedClock.at(this.#sentAtMs) + requestTimeoutOf(node.settings);
  }

  /** Resolves to the leader's response. Rejects with a KvError on failure or timeout. */
  start(timing?: Timing): Promise<Answer> {
    this.#useTiming(timing);
    const leader = this.#router.parts.node.groups.get(this.#partition)?.leader;
    if (leader === undefined || this.#mayBeAbandoned(leader, this.#sentAtMs)) {
      this.#outcome = Promise.withResolvers();
      this.#attempt(this.#sentAtMs);
      return this.#outcome.promise;
    }
    return this.#serveFirst(leader);
  }

  /**
   * Starts a write but holds it back, so that it can share a transaction with other clients'
   * writes. Returns undefined if an outage affects the write, which must then be routed alone.
   * `leader` is this node's, if the write goes there.
   */
  hold(timing: Timing | undefined, leader: GroupLeader | undefined): Promise<Answer> | undefined {
    this.#useTiming(timing);
    if (this.#mayBeAbandoned(leader, this.#sentAtMs)) return undefined;
    if (leader === undefined) timing?.start("leader", this.#sentAtMs);
    this.#outcome = Promise.withResolvers();
    return this.#outcome.promise;
  }

  /**
   * Ends the wait of a write that `hold` has held back. The caller resolves or rejects the result.
   * `shared` has the waits of its transaction, if that ran at this node's leader.
   */
  release(shared?: Timing): PromiseWithResolvers<Answer> {
    if (shared === undefined) this.#timing?.stop(this.#router.parts.clock.nowMs());
    else this.#timing?.copy(shared);
    return this.#outcome as PromiseWithResolvers<Answer>;
  }

  /** Serves a held-back write by itself, at the leader for which it was held. */
  serveAlone(leader: GroupLeader): void {
    const { resolve, reject } = this.#outcome as PromiseWithResolvers<Answer>;
    this.#serveFirst(leader).then(resolve, reject);
  }

  /** Handles the error of a shared transaction at this node's leader as its own. */
  failTogether(error: unknown, shared: Timing): void {
    this.release(shared);
    this.#failed(error);
  }

  /**
   * Sends a held-back write by itself. `retries` is the number of earlier attempts in which it was
   * sent together with other writes. Those attempts must be known to have had no effect.
   */
  sendAlone(retries: number): void {
    this.release();
    this.#retries = retries;
    if (retries > 0) this.#lastError = NO_TIME_LEFT;
    this.#attempt(this.#router.parts.clock.nowMs());
  }

  /** Retries after this error of the first attempt if that is safe, or else rejects with it. */
  recover(error: unknown): Promise<Answer> {
    this.#outcome = Promise.withResolvers();
    this.#failed(error);
    return this.#outcome.promise;
  }

  withdraws(): boolean {
    const attempt = this.#writeAttempt(undefined);
    return !!attempt && this.#router.outages.holdsBack(attempt, this.#sentAtMs) && this.#writes;
  }

  isUnwanted(nowMs: number): boolean {
    return this.#timing?.isUnwanted(nowMs) === true;
  }

  /** The fast path: a first attempt at this node's leader, which needs no timer and no retry ID. */
  #serveFirst(leader: GroupLeader): Promise<Answer> {
    try {
      const answer = this.#call.here(leader, this.#request, this.#timing, this);
      return this.#call.recovers ? answer : answer.catch(this.recover.bind(this));
    } catch (error) {
      return this.recover(error);
    }
  }

  #useTiming(timing: Timing | undefined): void {
    this.#timing = timing;
    if (timing?.keepsDeadline) {
      this.#deadlineMs = timing.deadlineMs;
      this.#lastError = NO_TIME_LEFT;
    } else if (timing !== undefined) {
      timing.deadlineMs = this.#deadlineMs;
    }
  }

  get #writes(): boolean {
    return this.#call.writes && !this.#call.repeats?.onlyReads(this.#request);
  }

  #writeAttempt(leader: GroupLeader | undefined): WriteAttempt | undefined {
    const origin = this.#timing?.origin;
    const isRetry = this.#retries > 0;
    return origin && { origin, partition: this.#partition, epoch: leader?.epoch, isRetry };
  }

  #mayBeAbandoned(leader: GroupLeader | undefined, nowMs: number): boolean {
    const attempt = this.#writeAttempt(leader);
    return !!attempt && this.#router.outages.affects(attempt, nowMs) && this.#writes;
  }

  /** This node's leader, if the next attempt goes there. */
  #localLeader(): GroupLeader | undefined {
    const leader = this.#router.parts.node.groups.get(this.#partition)?.leader;
    // An isolated local leader may have been replaced, so alternate with the newer one.
    const isSkipped =
      this.#retries % 2 === 1 && leader && this.#router.isReplaced(this.#partition, leader);
    return isSkipped ? undefined : leader;
  }

  #attempt(nowMs: number): void {
    const leader = this.#localLeader();
    if (!this.#mayBeAbandoned(leader, nowMs)) {
      this.#send(leader);
      return;
    }
    this.#router.outages
      .isWanted(this.#writeAttempt(leader) as WriteAttempt)
      .then((isWanted) => {
        if (isWanted) this.#send(this.#localLeader());
        else this.#reject(this.#doubt?.error ?? ABANDONED);
      })
      .catch((error) => this.#reject(error));
  }

  #send(leader: GroupLeader | undefined): void {
    const { sharedClock } = this.#router.parts.clock.longWork;
    if (this.#lastError && sharedClock.nowMs() > this.#deadlineMs) this.#giveUp(this.#lastError);
    else if (leader === undefined) this.#forward();
    else this.#serveHere(leader);
  }

  /**
   * Makes an attempt at this node's leader. A retry gets its own timeout. Otherwise it could end
   * far beyond the deadline, because the leader may wait REPLICATION_TIMEOUT twice: in the key's
   * queue, and then for the quorum.
   */
  #serveHere(leader: GroupLeader): void {
    const { clock, node } = this.#router.parts;
    const { sharedClock } = clock.longWork;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const endMs = this.#deadlineMs + node.settings.replicationTimeoutMs + FORWARD_MARGIN_MS;
    const timeOut = () => reject(this.#writes ? WRITE_UNCONFIRMED : NO_TIME_LEFT);
    const cancelTimer =
      this.#lastError && sharedClock.after(endMs - sharedClock.nowMs(), timeOut, clock);
    Promise.try(() => this.#call.here(leader, this.#nextRequest(), this.#timing)).then(
      resolve,
      reject,
    );
    promise.finally(cancelTimer).then(
      (answer) => this.#resolve(answer),
      (error) => this.#failed(error),
    );
  }

  /** Returns what the attempt that starts now sends. */
  #nextRequest(): Request {
    const { clock } = this.#router.parts;
    const { repeats } = this.#call;
    this.#sentAtMs = clock.nowMs();
    if (repeats === undefined || !this.#writes) return this.#request;
    this.#use ??= this.#router.inFlight(this.#partition).retryIds.take();
    const { retryId, serial } = this.#use;
    const doubtMs = this.#doubt && this.#sentAtMs - this.#doubt.sinceMs;
    return repeats.withAttempt(this.#request, { retryId, serial, doubtMs });
  }

  #forward(): void {
    const { node, topology, forward, clock } = this.#router.parts;
    const where = this.#router.route(this.#partition);
    const to = where.primary;
    if (to === undefined || to === node.settings.address) {
      this.#retry(topology.noLeader(where));
      return;
    }
    this.#router.forwarded += 1;
    const sending = this.#call.there(forward, to, this.#nextRequest(), this);
    this.#timing?.start("leader", this.#sentAtMs);
    // A write that can't be repeated waits for its reply, which a deposed leader may still send.
    if (this.#use === undefined && this.#writes) {
      void sending.then((sent) => this.#onSent(sent, to, where));
      return;
    }
    const inFlight = this.#router.inFlight(this.#partition);
    const end = (sent: Sent<Answer> = LOST) => {
      cancelTimer?.();
      if (inFlight.remove(flight)) this.#onSent(sent, to, where);
    };
    const flight = { to, index: 0, abandon: end };
    // Give a retry its own timer. With only the call's timeout, a late attempt could end far beyond
    // the deadline.
    const timeouts = clock.longWork.sharedClock;
    const leftMs = this.#deadlineMs + FORWARD_MARGIN_MS - timeouts.at(this.#sentAtMs);
    const endsEarly = this.#retries > 0 && node.settings.requestTimeoutMs !== undefined;
    const cancelTimer = endsEarly ? timeouts.after(leftMs, end, clock) : undefined;
    inFlight.add(flight);
    void sending.then(end);
  }

  #onSent(sent: Sent<Answer>, to: string, where: PartitionRoute): void {
    const { topology, clock } = this.#router.parts;
    this.#timing?.stop(clock.nowMs());
    switch (sent.kind) {
      case "answer":
        this.#resolve(sent.answer);
        break;
      case "unsent":
        this.#retry(topology.noLeader(where));
        break;
      case "error":
        this.#router.learn(this.#partition, sent.error);
        this.#failed(sent.error);
        break;
      case "lost":
        if (this.#writes) this.#mayBeApplied(writeLost(to, topology.leaderFields(where)));
        else this.#retry(readLost(to, topology.leaderFields(where)));
        break;
    }
  }

  #failed(error: unknown): void {
    if (!(error instanceof KvError)) {
      this.#reject(error);
      return;
    }
    const outcome = outcomeOf(error, this.#writes);
    // If an earlier attempt may have been applied, keep retrying: only a leader that can write a
    // record can make the outcome definite.
    const awaitsRecord = outcome === "unavailable" && this.#doubt !== undefined;
    if (outcome === "final") this.#reject(error);
    else if (outcome === "indeterminate") this.#mayBeApplied(error);
    else if (outcome === "retryable" || awaitsRecord) this.#retry(error);
    else this.#reject(this.#doubt?.error ?? error);
  }

  #mayBeApplied(error: KvError): void {
    if (INJECTED_BUG === "id-freed-in-doubt" && this.#use && !this.#doubt) this.#giveBack(false);
    const earlier = this.#doubt;
    this.#doubt = earlier
      ? { ...earlier, error: withoutVersion(earlier.error) }
      : { sinceMs: this.#sentAtMs, error };
    if (this.#use === undefined) this.#reject(error);
    else this.#retry(error);
  }

  /** Retries after a pause. Fails instead if no time is left, or if only an operator can help. */
  #retry(last: KvError): void {
    const { clock, topology, node } = this.#router.parts;
    this.#router.outages.failed(this.#partition, this.#sentAtMs);
    const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** this.#retries, PAUSE_MS_MAX);
    if (clock.longWork.sharedClock.nowMs() + pauseMs > this.#deadlineMs || node.requiredAction) {
      this.#giveUp(last);
      return;
    }
    this.#lastError = last;
    topology.outdated();
    this.#timing?.start("queue", clock.nowMs());
    const again = () => {
      this.#timing?.stop(clock.nowMs());
      this.#retries += 1;
      this.#attempt(clock.nowMs());
    };
    this.#router
      .pause(this.#partition, pauseMs)
      .then(again)
      .catch((error) => this.#reject(error));
  }

  #giveUp(last: KvError): void {
    // Prefer the indeterminate error of a lost attempt. A later refusal says nothing about that
    // attempt, and would make a client library send the write again.
    this.#reject(INJECTED_BUG === "refused-in-doubt" ? last : (this.#doubt?.error ?? last));
  }

  #resolve(answer: Answer): void {
    this.#router.outages.succeeded(this.#partition);
    if (this.#use) this.#giveBack((this.#call.repeats?.sizeOf(answer) ?? 0) > RELEASED_ABOVE_BYTES);
    this.#outcome?.resolve(answer);
  }

  #reject(error: unknown): void {
    if (this.#use) this.#giveBack(this.#doubt !== undefined);
    this.#outcome?.reject(error);
  }

  #giveBack(releases: boolean): void {
    this.#router.inFlight(this.#partition).retryIds.giveBack(this.#use as RetryIdUse, releases);
  }
}

/**
 * Marks the error as indeterminate and removes its version. If several attempts may have been
 * applied, the version of a single attempt does not identify the write.
 */
function withoutVersion(error: KvError): KvError {
  const { version: _, ...details } = error.details;
  return error.with({ outcome: "indeterminate", details });
}
