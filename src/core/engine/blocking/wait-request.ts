/** One attempt of a blocking command at this leader, from its arrival to its answer. */

import type { Cancel } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { UncheckedKey } from "../../contracts/requests/keys.ts";
import { TOUCHED_BYTES_MAX } from "../../contracts/requests/transaction.ts";
import {
  type Attempt,
  WAIT_CANCELED,
  type Wait,
  type WaitAnswer,
  type Waiting,
} from "../../contracts/requests/wait.ts";
import { putRetryRecord, recordedReply, retryKeyOf, storedSerial } from "../once/retry-record.ts";
import { type KeyFilter, type Request, type RequestOutcome, UNWRITTEN } from "../request.ts";
import { absent } from "../results.ts";
import type { View } from "../view.ts";

/** The operations that a blocked request needs on the lists of waiting requests. */
export interface WaitLists {
  park(request: WaitRequest): void;
  unpark(request: WaitRequest): void;
  /** Queues the request like a new one. */
  submit(request: WaitRequest): void;
  ended(request: WaitRequest): void;
}

/** XREADGROUP fails when its stream is deleted. Other blocked commands keep waiting. */
function readsGroup({ type, call }: Wait): boolean {
  return type === "stream" && call.writes;
}

export class WaitRequest implements Request, Waiting {
  readonly timing = undefined;
  readonly mayJoin = true;
  readonly versioned = false;
  readonly wait: Wait;
  /** The key from which the request is being served. As in Redis, its other keys are ignored. */
  readyKey: string | undefined;
  /** The consumer group in which the last XREADGROUP found no new entries. */
  group: string | undefined;
  leavesWrites = false;
  readonly #leader: Proposer;
  readonly #lists: WaitLists;
  readonly #answer = Promise.withResolvers<WaitAnswer>();
  readonly answer = this.#answer.promise;
  /**
   * The key of the record that lets a retry repeat this reply. Undefined if the command only reads,
   * or has no retry ID.
   */
  readonly #recordKey: string | undefined;
  readonly #from: number;
  readonly #deadlineMs: number;
  /** In the state `deciding`, the reply is fixed and waits for a commit. */
  #state: "queued" | "parked" | "deciding" | "ended" = "queued";
  #wasParked = false;
  #timedOut: boolean;
  /** The encoded reply. Empty if the wait timed out. */
  #reply = "";
  #decidedAtMs = 0;
  #cancelTimer: Cancel | undefined;

  constructor(wait: Wait, leader: Proposer, lists: WaitLists) {
    this.wait = wait;
    this.#leader = leader;
    this.#lists = lists;
    this.#recordKey = wait.attempt && wait.call.writes ? retryKeyOf(wait.attempt) : undefined;
    this.#from = leader.commitWatermark;
    this.#deadlineMs = leader.monotonicMs() + wait.timeoutMs;
    this.#timedOut = wait.timeoutMs === 0;
  }

  get isParked(): boolean {
    return this.#state === "parked";
  }

  get isRead(): boolean {
    return !this.wait.call.writes;
  }

  get staysOut(): boolean {
    return this.#state === "parked" || this.#state === "ended";
  }

  keys(): readonly string[] {
    const { keys } = this.wait.call;
    const used = this.readyKey === undefined ? keys : keys.filter((key) => !this.#isIgnored(key));
    return this.#recordKey === undefined ? used : [...used, this.#recordKey];
  }

  readsOnly(test: KeyFilter): boolean {
    const passes = (key: string) => test.passes(key) || this.#isOlderRecord(key);
    return this.#state === "ended" || this.keys().every(passes);
  }

  isPlain(): boolean {
    return false;
  }

  evaluate(view: View): void {
    this.leavesWrites = false;
    if (this.#state === "ended") return;
    view.work.limitTouched(TOUCHED_BYTES_MAX);
    try {
      this.#evaluate(view);
    } catch (error) {
      // The error may have to wait for a commit. Leave the wait lists now, so that no element is
      // popped for this request meanwhile.
      this.#decide("");
      throw error;
    }
  }

  #evaluate(view: View): void {
    const earlier = this.#wasParked ? undefined : this.#recorded(view);
    const reply = earlier ?? (this.#wasParked && this.#timedOut ? "" : this.#try(view));
    if (reply === undefined && !this.#timedOut) {
      // Keep the writes of the first try only, which may create a consumer. Keeping those of a
      // later try would recreate a consumer that XGROUP DELCONSUMER has just deleted.
      this.leavesWrites = !this.#wasParked && view.writes.items.length > 0;
      this.#park();
      return;
    }
    this.#decide(reply ?? "");
    if (INJECTED_BUG === "delivery-unconfirmed" && readsGroup(this.wait)) this.resolve(UNWRITTEN);
    // Record the outcome, so that a delayed earlier attempt cannot pop another element.
    if (earlier === undefined && (view.writes.items.length > 0 || this.#isInDoubt)) {
      this.#record(view);
    }
  }

  resolve({ version, acks, required }: RequestOutcome): void {
    if (!this.#end()) return;
    if (this.#reply === "") {
      this.#answer.resolve(undefined);
      return;
    }
    const { epoch, sequence } = this.#leader;
    const result = absent(this.wait.call.key);
    result.value = this.#reply;
    result.type = "string";
    const span = version === null ? { from: this.#from, to: { epoch, sequence } } : undefined;
    this.#answer.resolve({ version, results: [result], acks, required, span });
  }

  reject(error: unknown): void {
    if (!this.#end()) return;
    if (!(error instanceof KvError) || error.status <= 500) {
      this.#answer.reject(error);
      return;
    }
    // The router needs `wasBlocked` and `ageMs` for the next attempt.
    const { outcome } = error;
    const ageMs = outcome === "indeterminate" ? this.#leader.monotonicMs() - this.#decidedAtMs : 0;
    const details = { ...error.details, wasBlocked: this.#wasParked, ageMs };
    this.#answer.reject(error.with({ details }));
  }

  cancel(): void {
    if (this.#state === "queued" || this.#state === "parked") this.reject(WAIT_CANCELED);
  }

  get #isInDoubt(): boolean {
    return this.#recordKey !== undefined && this.wait.attempt?.doubtMs !== undefined;
  }

  /**
   * Whether the key is the retry record and belongs to an earlier request. Serial numbers
   * only rise, so this request need not wait for that record's commit.
   */
  #isOlderRecord(key: string): boolean {
    const stored = key === this.#recordKey ? storedSerial(this.#leader.replica, key) : undefined;
    return stored !== undefined && stored < (this.wait.attempt as Attempt).serial;
  }

  #isIgnored(key: string): boolean {
    const { awaited } = this.wait;
    return key !== this.readyKey && awaited.includes(key);
  }

  /** Returns the reply that an earlier attempt got. Throws if that can't be known. */
  #recorded(view: View): string | undefined {
    if (this.#recordKey === undefined) return undefined;
    return recordedReply(this.wait.attempt as Attempt, view, this.#leader);
  }

  /** Runs the command. Returns undefined if it found nothing. */
  #try(view: View): string | undefined {
    const { call, awaited, type, attempt } = this.wait;
    view.checked.reset(call.keys);
    if (this.readyKey !== undefined) {
      if (awaited.length > 1) view.hide(awaited.filter((key) => key !== this.readyKey));
    } else if (attempt?.resumes && !readsGroup(this.wait)) {
      view.hide(awaited.filter((key) => view.live(view.header(key))?.type !== type));
    }
    const { reply, isNil, group } = view.interpreter.run(call, view);
    // A blocked command must declare all its keys. Unlike a transaction, it cannot be run again
    // after waiting for the commit of an undeclared key.
    if (view.discovered !== undefined) throw new UncheckedKey();
    this.group = group;
    view.work.touched(reply.length);
    return isNil ? undefined : reply;
  }

  #record(view: View): void {
    if (this.#recordKey === undefined) return;
    const { serial } = this.wait.attempt as Attempt;
    putRetryRecord(this.#recordKey, { serial, reply: this.#reply }, view, this.#leader);
  }

  #decide(reply: string): void {
    if (this.#state === "parked") this.#lists.unpark(this);
    this.#state = "deciding";
    this.#reply = reply;
    this.#decidedAtMs = this.#leader.monotonicMs();
  }

  #park(): void {
    if (this.#wasParked) return;
    this.#state = "parked";
    this.#wasParked = true;
    this.#lists.park(this);
    this.wait.onBlocked?.();
    if (Number.isFinite(this.#deadlineMs)) this.#startTimer();
  }

  #startTimer(): void {
    const leftMs = Math.max(0, Math.ceil(this.#deadlineMs - this.#leader.monotonicMs()));
    this.#cancelTimer = this.#leader.after(leftMs, () => this.#timeOut());
  }

  #timeOut(): void {
    if (this.#state !== "parked") return;
    if (!this.#isInDoubt) {
      this.resolve(UNWRITTEN);
      return;
    }
    this.#lists.unpark(this);
    this.#state = "queued";
    this.#timedOut = true;
    this.readyKey = undefined;
    this.#lists.submit(this);
  }

  /** Ends the request. Returns false if it had ended already. */
  #end(): boolean {
    if (this.#state === "ended") return false;
    if (this.#state === "parked") this.#lists.unpark(this);
    this.#state = "ended";
    this.#cancelTimer?.();
    this.#lists.ended(this);
    return true;
  }
}
