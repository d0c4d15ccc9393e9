/**
 * One blocking command on its way to its partition's leader. Unlike a RoutedRequest, it may wait
 * for days, can be canceled, and keeps its place among the blocked commands when it moves to a new
 * leader.
 */

import { KvError } from "#base/errors.ts";
import type { SentWait } from "../../contracts/interfaces/forward-port.ts";
import type { RetryIdUse } from "../../contracts/requests/retry-id.ts";
import {
  WAIT_CANCELED,
  type Wait,
  type WaitAnswer,
  type Waiting,
} from "../../contracts/requests/wait.ts";
import type { GroupLeader } from "../../replication/leader/group-leader.ts";
import { requestTimeoutOf } from "../../replication/options.ts";
import { PAUSED } from "../refusals.ts";
import type { NextHop, Router } from "../router.ts";
import type { Topology } from "../topology.ts";

/** A safety margin, added to the longest time that a leader takes to run or refuse an attempt. */
const EVALUATED_MARGIN_MS = 10_000;

/** What a blocking command needs from the object that manages all waits of its partition. */
export interface WaitOwner {
  readonly router: Router;
  readonly partition: number;
  /** Calls `proceed` after a pause, or when there is a new leader. */
  pause(wait: RoutedWait): void;
  ended(wait: RoutedWait, mayBeRecorded: boolean): void;
}

export class RoutedWait implements Waiting {
  readonly use: RetryIdUse;
  readonly #wait: Wait;
  readonly #owner: WaitOwner;
  readonly #answer = Promise.withResolvers<WaitAnswer>();
  readonly answer = this.#answer.promise;
  #deadlineMs: number;
  #attempt: { target: NextHop; cancel(): void; abandon(): void } | undefined;
  #tried = false;
  #resumes = false;
  /** If an attempt may have taken an element, the earliest time at which it did. */
  #doubtSinceMs: number | undefined;
  /** Once the command has timed out, when to stop asking whether a lost attempt took an element. */
  #giveUpAtMs: number | undefined;
  /**
   * How long slow commands had paused the timeout clock in total, as of when the last attempt was
   * sent.
   */
  #skippedMs = 0;
  #canceled = false;
  #ended = false;

  constructor(wait: Wait, use: RetryIdUse, owner: WaitOwner) {
    this.use = use;
    this.#wait = wait;
    this.#owner = owner;
    this.#deadlineMs = this.#nowMs() + wait.timeoutMs;
  }

  cancel(): void {
    if (this.#canceled || this.#ended) return;
    this.#canceled = true;
    this.#interrupt();
  }

  expire(): void {
    if (this.#canceled || this.#ended || this.#deadlineMs <= this.#nowMs()) return;
    this.#deadlineMs = this.#nowMs();
    this.#interrupt();
  }

  #interrupt(): void {
    if (this.#attempt === undefined) this.#endIfOver();
    else this.#attempt.cancel();
  }

  /**
   * Makes an attempt if there is a leader and time is left. No other attempt may be in progress.
   * `isWanted` says that the client has just been found to be still connected.
   */
  proceed(target: NextHop | undefined, isWanted = false): void {
    // However short its timeout is, the command is tried once if there is a leader.
    const isFirst = !this.#tried && target !== undefined;
    if (this.#ended || (!isFirst && this.#endIfOver())) return;
    if (target === undefined) {
      this.#retry();
      return;
    }
    if (!isWanted && this.#waitsForCheck(target)) return;
    this.#tried = true;
    const sentAtMs = this.#nowMs();
    this.#skippedMs = this.#timeouts.skippedMs(sentAtMs);
    const since = this.#doubtSinceMs;
    const wait = {
      ...this.#wait,
      timeoutMs: Math.max(0, this.#deadlineMs - sentAtMs),
      attempt: {
        retryId: this.use.retryId,
        serial: this.use.serial,
        resumes: this.#resumes,
        doubtMs: since === undefined ? undefined : sentAtMs - since,
      },
    };
    if (typeof target === "string") this.#forward(target, wait, sentAtMs);
    else this.#startHere(target, wait, sentAtMs);
  }

  /**
   * Abandons the current attempt unless it is at `target`. The old leader may be frozen or cut off.
   */
  leaveUnless(target: NextHop): void {
    if (this.#attempt !== undefined && this.#attempt.target !== target) this.#attempt.abandon();
  }

  /**
   * After an outage, a command that pops first checks that its client is still connected. Returns
   * true if that check has started, and will resume or cancel the wait.
   */
  #waitsForCheck(target: NextHop): boolean {
    const { router, partition } = this.#owner;
    const { origin, call } = this.#wait;
    const epoch = typeof target === "string" ? undefined : target.epoch;
    const attempt = origin && { origin, partition, epoch };
    if (!attempt || !call.writes || !router.outages.affects(attempt)) return false;
    void router.outages.isWanted(attempt).then((isWanted) => {
      if (isWanted) this.proceed(router.target(partition), true);
      else this.cancel();
    });
    return true;
  }

  #startHere(leader: GroupLeader, wait: Wait, sentAtMs: number): void {
    let waiting: Waiting;
    try {
      waiting = blockHere(leader, wait, this.#owner.router.parts.topology);
    } catch (error) {
      this.#failed(error, sentAtMs);
      return;
    }
    const cancel = () => waiting.cancel();
    this.#attempt = { target: leader, cancel, abandon: cancel };
    waiting.answer.then(
      (answer) => this.#end(answer),
      (error) => this.#failed(error, sentAtMs),
    );
  }

  #forward(to: string, wait: Wait, sentAtMs: number): void {
    const { router } = this.#owner;
    router.forwarded += 1;
    const { answer, cancel, abandon } = router.parts.forward.block(to, wait);
    this.#attempt = { target: to, cancel, abandon };
    void answer.then((sent) => this.#onSent(sent, sentAtMs));
  }

  #onSent(sent: SentWait, sentAtMs: number): void {
    switch (sent.kind) {
      case "answer":
        this.#end(sent.answer);
        break;
      case "error":
        this.#owner.router.learn(this.#owner.partition, sent.error);
        this.#failed(sent.error, sentAtMs);
        break;
      case "lost":
        this.#resumes = true;
        this.#doubt(sentAtMs, sent.heardAtMs);
        this.#retry();
        break;
      case "unsent":
        this.#retry();
        break;
    }
  }

  #failed(error: unknown, sentAtMs: number): void {
    if (!(error instanceof KvError) || !clearsUp(error) || this.#isRefusedByDisk(error)) {
      this.#fail(error);
      return;
    }
    const { wasBlocked, ageMs } = error.details;
    this.#resumes ||= wasBlocked === true;
    if (error.outcome === "indeterminate" || this.#doubtSinceMs !== undefined) {
      this.#doubt(sentAtMs, this.#nowMs() - (typeof ageMs === "number" ? ageMs : 0));
    }
    this.#retry();
  }

  /**
   * Whether a single node has refused the command because its disk failed. Retrying is pointless,
   * since no other leader will follow, and the final timeout would wrongly say that the key is
   * empty.
   */
  #isRefusedByDisk({ outcome }: KvError): boolean {
    const { router, partition } = this.#owner;
    if (outcome !== "refused" || this.#doubtSinceMs !== undefined) return false;
    return router.parts.node.groups.get(partition)?.showsUnstored === true;
  }

  /**
   * Notes the earliest time at which a lost attempt may have taken an element. If the attempt was
   * still unanswered long after it was sent, the leader had blocked it, so nothing had been taken
   * until shortly before `unansweredAtMs`.
   */
  #doubt(sentAtMs: number, unansweredAtMs: number): void {
    if (!this.#wait.call.writes) return;
    const { replicationTimeoutMs } = this.#owner.router.parts.node.settings;
    const longWorkMs = this.#timeouts.skippedMs() - this.#skippedMs;
    const blockedAtMs =
      unansweredAtMs - longWorkMs - 2 * replicationTimeoutMs - EVALUATED_MARGIN_MS;
    this.#doubtSinceMs = blockedAtMs > sentAtMs ? blockedAtMs : (this.#doubtSinceMs ?? sentAtMs);
  }

  #retry(): void {
    this.#attempt = undefined;
    // Do not retry a WAIT that relies on an earlier count of replicas, because that count may be
    // wrong at the next leader. End it instead, so that its caller counts again.
    if (this.#wait.holders?.seen) this.#end(undefined);
    else if (!this.#endIfOver()) this.#owner.pause(this);
  }

  #endIfOver(): boolean {
    if (!this.#canceled && this.#nowMs() < this.#deadlineMs) return false;
    if (this.#doubtSinceMs === undefined) {
      if (this.#canceled) this.#fail(WAIT_CANCELED);
      else this.#end(undefined);
      return true;
    }
    const nowMs = this.#timeouts.nowMs();
    this.#giveUpAtMs ??= nowMs + requestTimeoutOf(this.#owner.router.parts.node.settings);
    if (this.#canceled || nowMs >= this.#giveUpAtMs) this.#fail(IN_DOUBT);
    return this.#ended;
  }

  #end(answer: WaitAnswer): void {
    this.#leave(answer !== undefined && this.#wait.call.writes);
    this.#answer.resolve(answer);
  }

  #fail(error: unknown): void {
    this.#leave(this.#doubtSinceMs !== undefined);
    this.#answer.reject(error);
  }

  #leave(mayBeRecorded: boolean): void {
    this.#ended = true;
    this.#attempt = undefined;
    this.#owner.ended(this, mayBeRecorded);
  }

  get #timeouts() {
    return this.#owner.router.parts.clock.longWork.sharedClock;
  }

  #nowMs(): number {
    return this.#owner.router.parts.clock.nowMs();
  }
}

/** Starts one attempt at this node's leadership. Throws if it is refused. */
export function blockHere(leader: GroupLeader, wait: Wait, topology: Topology): Waiting {
  if (wait.holders !== undefined) return leader.holderWaits.start(wait.holders);
  if (topology.admitWrite() !== undefined) throw PAUSED;
  return leader.engine.block(wait);
}

/** Whether another attempt may succeed, at this leader or the next. */
function clearsUp({ code, status }: KvError): boolean {
  return code === "not_leader" || ((status === 503 || status === 504) && code !== "interrupted");
}

const IN_DOUBT = new KvError({
  code: "forward_lost",
  message:
    "The leader was lost while this command was blocked, and no leader could tell in time " +
    "whether an element was taken for it.",
  outcome: "indeterminate",
});
