/**
 * Evaluates a transaction: the records of earlier attempts, its preconditions, and then its
 * operations.
 */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Recovery } from "../contracts/interfaces/engine.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Operation } from "../contracts/requests/operations.ts";
import { RecordedRefusal, type RetryIdAttempt } from "../contracts/requests/retry-id.ts";
import type { Timing } from "../contracts/requests/timing.ts";
import {
  keysIn,
  type Transaction,
  type TransactionAnswer,
  UnstoredWrite,
} from "../contracts/requests/transaction.ts";
import { type Entry, versionOf } from "../entries/formats/entry.ts";
import { isCollection, isText } from "../entries/formats/value.ts";
import { checkEarly } from "./bug-effects.ts";
import { checkConditions } from "./conditions.ts";
import { decodeOutcome, encodeError, encodeResults, notKept } from "./once/recorded-outcome.ts";
import { completeRenewals, forRecord, fromRecord } from "./once/renewals.ts";
import {
  type Earlier,
  findEarlier,
  mayBeForgotten,
  recordKeysOf,
  remember,
} from "./once/request-record.ts";
import { forgotten } from "./once/retention.ts";
import {
  OUTDATED,
  putRetryRecord,
  recordedReply,
  retryKeyOf,
  storedSerial,
} from "./once/retry-record.ts";
import { mayWrite, readsKey, runRequest } from "./operations/table.ts";
import type { KeyFilter, Request, RequestOutcome } from "./request.ts";
import { assignVersion, type DraftResult } from "./results.ts";
import { type View, wrongType } from "./view.ts";

const NO_RESULTS: readonly DraftResult[] = [];
const NO_KEYS: readonly string[] = [];

function allPass(keys: readonly string[], test: KeyFilter): boolean {
  return keys.every((key) => test.passes(key));
}

function isExpensive({ operations, silent }: Transaction): boolean {
  // A `silent` transaction is background work, such as one step of a prefix delete. The scheduler
  // must not treat it as a client's expensive request.
  if (silent) return false;
  // Do not count a leading condition: a conditional write, such as taking a lock, is as cheap as
  // an unconditional one.
  const first = operations[0]?.do;
  const count = operations.length - Number(first === "test" || first === "compare");
  return count > 1 || operations.at(-1)?.do === "call";
}

export class TransactionRequest implements Request {
  readonly timing: Timing | undefined;
  readonly versioned: boolean;
  readonly isSilent: boolean;
  readonly isInDoubt: boolean;
  expensive: readonly Operation[] | undefined;
  isImmediate = false;
  readonly #transaction: Transaction;
  readonly #leader: Proposer;
  readonly #recovery: Recovery<TransactionAnswer> | undefined;
  readonly #answer = Promise.withResolvers<TransactionAnswer>();
  /** The last sequence number that was readable when the request ran. */
  #from = 0;
  /** The key of the retry record. Empty unless the transaction was forwarded. */
  readonly #retryKey: string;
  /**
   * The undeclared keys that earlier, discarded runs have used. The request queues for them too.
   */
  #discovered = NO_KEYS;
  #results = NO_RESULTS;
  #effects: View["effects"];
  /** Whether the transaction wrote a key that clients can see. */
  #wrote = false;
  /** The original outcome, if an earlier attempt has already applied the transaction. */
  #earlier: Earlier | undefined;

  constructor(
    transaction: Transaction,
    leader: Proposer,
    recovery?: Recovery<TransactionAnswer>,
    timing?: Timing,
  ) {
    this.timing = timing;
    this.versioned = transaction.unversioned !== true;
    this.isSilent = transaction.silent === true;
    this.isInDoubt = transaction.attempt?.doubtMs !== undefined;
    this.expensive = isExpensive(transaction) ? transaction.operations : undefined;
    this.#transaction = transaction;
    this.#leader = leader;
    this.#recovery = recovery;
    this.#retryKey = transaction.attempt ? retryKeyOf(transaction.attempt) : "";
  }

  get answer(): Promise<TransactionAnswer> {
    return this.#answer.promise;
  }

  keys(): readonly string[] {
    const { once } = this.#transaction;
    const keys = keysIn(this.#transaction);
    for (const key of this.#discovered) keys.push(key);
    // A request without keys still needs a queue to wait in. No client can use the empty key.
    if (keys.length === 0) keys.push("");
    return once === undefined ? keys : [...keys, ...recordKeysOf(once)];
  }

  /** For the writes of several clients, each of which the scheduler has admitted already. */
  makeImmediate(): void {
    this.isImmediate = true;
    this.expensive = undefined;
  }

  readsAlso(keys: Iterable<string>): void {
    this.#discovered = [...new Set([...this.#discovered, ...keys])];
  }

  get isRepeated(): boolean {
    return this.#discovered !== NO_KEYS;
  }

  readsOnly(test: KeyFilter): boolean {
    const { conditions, operations, once } = this.#transaction;
    if (once !== undefined && !allPass(recordKeysOf(once), test)) return false;
    if (this.isInDoubt && INJECTED_BUG !== "record-uncommitted" && !test.passes(this.#retryKey)) {
      return false;
    }
    if (INJECTED_BUG === "decided-on-uncommitted") return true;
    for (const { key } of conditions) {
      if (!test.passes(key)) return false;
    }
    if (INJECTED_BUG === "read-in-batch") return true;
    for (const operation of operations) {
      if (operation.do !== "call") {
        if (readsKey(operation) && !test.passes(operation.key)) return false;
      } else if (!allPass(operation.keys, test)) return false;
    }
    return this.#discovered === NO_KEYS || allPass(this.#discovered, test);
  }

  /**
   * Three kinds of request must not see the uncommitted writes of a batch, because they would
   * report wrong versions. A failed precondition reports the key's version. An idempotency record
   * stores the versions that it saw. A request that reads a key and then writes it would report the
   * batch's version for both values.
   */
  get mayJoin(): boolean {
    const { conditions, operations, once } = this.#transaction;
    if (INJECTED_BUG === "checked-in-batch" && conditions.length > 0) return once === undefined;
    if (conditions.length > 0 || once !== undefined) return false;
    if (!this.versioned || operations.length === 1) return true;
    return new Set(this.keys()).size === operations.length;
  }

  isPlain(): boolean {
    const { operations, attempt } = this.#transaction;
    if (attempt !== undefined) return false;
    const only = operations.length === 1 && this.mayJoin ? operations[0] : undefined;
    if (only?.do !== "put") return only?.do === "delete";
    return only.ttlMs == null && !only.keepsTtl && isText(only);
  }

  evaluate(view: View, leader: Proposer): void {
    const { conditions, operations, once, bytesMax, valuesOnly, attempt } = this.#transaction;
    this.#from = leader.showsUnstored ? leader.sequence : leader.commitWatermark;
    if (INJECTED_BUG === "record-after-conditions") checkEarly(this.#transaction, view, leader);
    // Look for an earlier attempt's outcome before checking the preconditions, which that attempt's
    // own writes may have made false.
    if (attempt !== undefined && this.#replays(attempt, view)) return;
    this.#earlier = once && findEarlier(once, leader.replica);
    if (this.#earlier !== undefined) {
      this.#results = fromRecord(this.#earlier.results, this.#transaction, view);
      return;
    }
    // The idempotency record may be the only trace of an earlier attempt. If that record may have
    // been deleted since, the outcome is unknown.
    if (once !== undefined && this.isInDoubt && mayBeForgotten(attempt?.doubtMs, leader)) {
      throw forgotten();
    }
    if (conditions.length > 0) checkConditions(conditions, view, leader.replica);
    if (this.isImmediate) view.work.keepBrief();
    else if (bytesMax !== undefined) view.work.limitTouched(bytesMax);
    view.client = this.#transaction.client;
    view.holdsAll = this.isRepeated;
    view.inspectsAsUse = !this.#transaction.unversioned;
    const results = runRequest(operations, view);
    const collection = valuesOnly && results.find(({ type }) => isCollection(type));
    if (collection) throw wrongType(collection.key);
    completeRenewals(results, this.#transaction, view);
    this.#results = results;
    this.#effects = view.effects;
    this.#wrote = view.writes.items.length > 0;
    if (once !== undefined) remember({ once, ...this.#toRecord(view) }, view, leader);
    if (INJECTED_BUG === "no-op-unrecorded" && !this.#wrote) return;
    // After a lost attempt, even a request that wrote nothing needs a record. The record keeps the
    // lost attempt from being applied if it still arrives.
    if (attempt !== undefined && (this.isInDoubt || (this.#wrote && once === undefined))) {
      this.#record(encodeResults(this.#toRecord(view), this.#transaction), view);
    }
  }

  recordRefusal(error: KvError, view: View): KvError {
    if (!this.isInDoubt || error instanceof RecordedRefusal) return error;
    if (INJECTED_BUG !== "failure-unrecorded") this.#record(encodeError(error), view);
    return new RecordedRefusal(error);
  }

  get mayAwaitRoom(): boolean {
    return true;
  }

  get isRead(): boolean {
    const { operations, once } = this.#transaction;
    const isScript = (it: Operation) => it.do === "call" && it.script !== undefined;
    return once === undefined && operations.every((it) => !mayWrite(it) || isScript(it));
  }

  #toRecord(view: View) {
    return { results: forRecord(this.#results, this.#transaction, view), wrote: this.#wrote };
  }

  #record(reply: string, view: View): void {
    const { serial } = this.#transaction.attempt as RetryIdAttempt;
    putRetryRecord(this.#retryKey, { serial, reply }, view, this.#leader);
  }

  /**
   * Adopts the recorded outcome of an earlier attempt, and returns whether there was one. If that
   * outcome was an error, throws it.
   */
  #replays(attempt: RetryIdAttempt, view: View): boolean {
    if (INJECTED_BUG === "record-ignored") return false;
    const { replica } = this.#leader;
    const isInBatch = view.written(this.#retryKey) !== undefined;
    const isUsual = !this.isInDoubt && !isInBatch;
    if (isUsual && (storedSerial(replica, this.#retryKey) ?? 0) < attempt.serial) return false;
    const reply = recordedReply(attempt, view, this.#leader);
    if (reply === undefined) return false;
    if (!this.isInDoubt) throw OUTDATED;
    const { operations } = this.#transaction;
    const { results: recorded, wrote } = decodeOutcome(reply, operations);
    const results = fromRecord(recorded, this.#transaction, view);
    const isLost = ({ version, value }: DraftResult) => version !== null && value === undefined;
    if (results.some((it, at) => operations[at]?.do === "get" && isLost(it))) throw notKept();
    this.#results = results;
    this.#wrote = wrote;
    if (wrote && !isInBatch) {
      const version = versionOf(replica.header(this.#retryKey) as Entry);
      this.#earlier = { results, version, required: this.#leader.writeQuorum };
    }
    return true;
  }

  resolve(outcome: RequestOutcome): void {
    this.timing?.stop(this.#leader.monotonicMs());
    if (this.#effects) for (const effect of this.#effects.values()) effect();
    const results = this.#results;
    const earlier = this.#earlier;
    assignVersion(results, earlier === undefined ? outcome.version : earlier.version);
    if (earlier !== undefined) {
      const { version, required } = earlier;
      this.#answer.resolve({ version, results, acks: required, required, replayed: true });
    } else if (this.#wrote) {
      const { version, acks, required } = outcome;
      const answer = { version, results, acks, required };
      // Followers may acknowledge this write before earlier ones, but WAIT counts only followers
      // that have the earlier writes too. `followsGap` says that `acks` is too high for WAIT.
      const followsGap = !this.versioned && this.#leader.holdersOf(version?.sequence ?? 0) < acks;
      this.#answer.resolve(followsGap ? { ...answer, followsGap } : answer);
    } else {
      this.#answer.resolve(this.#unwritten(outcome));
    }
  }

  reject(cause: unknown): void {
    this.timing?.stop(this.#leader.monotonicMs());
    const isUnstored =
      cause instanceof KvError && cause.outcome === "indeterminate" && this.#leader.showsUnstored;
    const error = isUnstored ? new UnstoredWrite(cause, this.#results) : cause;
    if (this.#recovery === undefined) this.#answer.reject(error);
    else this.#answer.resolve(this.#recovery.recover(error));
  }

  #unwritten({ acks, required }: RequestOutcome): TransactionAnswer {
    const leader = this.#leader;
    return {
      version: null,
      results: this.#results,
      acks,
      required,
      span: { from: this.#from, to: { epoch: leader.epoch, sequence: leader.sequence } },
    };
  }
}
