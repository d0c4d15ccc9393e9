/**
 * Makes one transaction of the small Redis writes that several clients send in one turn. It runs at
 * this node's leader, or is forwarded. See "Shared writes" in DESIGN.md.
 */

import { refusal } from "#base/errors.ts";
import { minOf } from "#base/structures/arrays.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { CallSender } from "../contracts/interfaces/forward-port.ts";
import type { Operation } from "../contracts/requests/operations.ts";
import { Timing } from "../contracts/requests/timing.ts";
import {
  kindOf,
  mayPassAlone,
  type Transaction,
  type TransactionAnswer,
} from "../contracts/requests/transaction.ts";
import { mayWrite } from "../engine/operations/table.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import { type LeaderCall, RoutedRequest } from "./routed-request.ts";
import type { Router } from "./router.ts";

/**
 * The most operations in a shared transaction. All scripts in the transaction share one time
 * budget, so this matches the limit on scripts in a Redis pipeline (SCRIPTS_MAX in pipeline.ts).
 */
const OPERATIONS_MAX = 40;
/** The limits on a write that is shared. A forwarded one must be small enough to be recorded. */
const SMALL = { operations: 8, bytesHere: 16 * 1024, bytesForwarded: 2 * 1024 };
/**
 * A script or command joins forwarded transactions only once its writes have been fast for `forMs`.
 * Fast means that each succeeded within `withinMs`. Slow writes in one transaction would block the
 * leader for their total time.
 */
const QUICK = { withinMs: 50, forMs: 250, kindsMax: 256 };

type Execute = LeaderCall<Transaction, TransactionAnswer>;
type Member = { transaction: Transaction; request: RoutedRequest<Transaction, TransactionAnswer> };
/** The writes of one shared transaction. */
interface Share {
  readonly partition: number;
  /** This node's leader. Undefined if the writes are forwarded. */
  readonly leader: GroupLeader | undefined;
  /**
   * The script or command of all forwarded writes, so that the leader can attribute the running
   * time to it.
   */
  readonly kind: string;
  readonly members: Member[];
  readonly operations: Operation[];
}

export class SharedWrites {
  readonly #router: Router;
  readonly #execute: Execute;
  /** For each script or command, the time since which none of its writes was slow or failed. */
  readonly #quickSinceMs = new Map<string, number>();
  /** The shares that will be forwarded, and those that will run here. */
  readonly #there: Share[] = [];
  readonly #here: Share[] = [];
  #isFlushDue = false;

  constructor(router: Router, execute: Execute) {
    this.#router = router;
    this.#execute = execute;
  }

  /** Returns undefined if the transaction must be routed in the usual way. */
  add(partition: number, transaction: Transaction, timing: Timing | undefined) {
    const leader = this.#router.parts.node.groups.get(partition)?.leader;
    if (!mayShare(transaction, leader)) return;
    const request = new RoutedRequest(this.#router, partition, this.#execute, transaction);
    const answer = request.hold(timing, leader);
    if (answer === undefined) return;
    const { operations } = transaction;
    const shares = leader ? this.#here : this.#there;
    const kind = leader ? "" : kindOf(operations);
    let share = shares.findLast((it) => it.kind === kind && it.partition === partition);
    if (share === undefined || share.operations.length + operations.length > OPERATIONS_MAX) {
      // Run a full share now, so that its time counts toward the slice of this turn.
      if (share?.leader) this.runHeld();
      share = { partition, leader, kind, members: [], operations: [] };
      shares.push(share);
      if (leader === undefined) this.#observe(kind, answer);
      // The listener runs the commands of all its connections before this microtask.
      if (!this.#isFlushDue) void Promise.resolve().then(this.#flush);
      this.#isFlushDue = true;
    }
    share.members.push({ transaction, request });
    for (const operation of operations) share.operations.push(operation);
    return answer;
  }

  /**
   * Runs the writes that are held for this node's leaders. It must precede any other request, or
   * the last write of a client that has reconnected could undo its next one.
   */
  runHeld(): void {
    if (this.#here.length === 0) return;
    for (const share of this.#here.splice(0)) this.#runHere(share);
  }

  #observe(kind: string, answer: Promise<unknown>): void {
    const { clock } = this.#router.parts;
    const quick = this.#quickSinceMs;
    const sentAtMs = clock.nowMs();
    const forget = () => quick.delete(kind);
    answer.then(() => {
      if (quick.size > QUICK.kindsMax) quick.clear();
      if (clock.nowMs() - sentAtMs > QUICK.withinMs) forget();
      else quick.getOrInsert(kind, sentAtMs);
    }, forget);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    this.runHeld();
    if (this.#there.length === 0) return;
    const { clock, node } = this.#router.parts;
    const nowMs = clock.nowMs();
    const forMs = node.settings.shareAfterMs ?? QUICK.forMs;
    for (const share of this.#there.splice(0)) {
      const isQuick = nowMs - (this.#quickSinceMs.get(share.kind) ?? nowMs) >= forMs;
      if (isQuick && share.members.length > 1) void this.#forward(share);
      else for (const { request } of share.members) request.sendAlone(0);
    }
  };

  #runHere({ partition, leader, members, operations }: Share): void {
    // A command of the same turn may have ended the leadership.
    if (leader === undefined || leader !== this.#router.parts.node.groups.get(partition)?.leader) {
      for (const { request } of members) request.sendAlone(0);
      return;
    }
    const timing = new Timing();
    const answer = members.length > 1 ? this.#startHere(leader, operations, timing) : undefined;
    if (answer === undefined) {
      for (const { request } of members) request.serveAlone(leader);
      return;
    }
    answer.then(
      (all) => divide(all, members, timing),
      (error) => {
        for (const { request } of members) request.failTogether(error, timing);
      },
    );
  }

  /** Returns undefined, and has no effect, unless the leader accepts all the writes at once. */
  #startHere(leader: GroupLeader, operations: readonly Operation[], timing: Timing) {
    try {
      if (this.#router.parts.topology.admitWrite() !== undefined) return undefined;
    } catch {
      // Each write gets this refusal when it is served alone.
      return undefined;
    }
    const all = { conditions: [], operations, unversioned: true };
    return leader.engine.executeAtOnce(all, timing);
  }

  async #forward({ partition, kind, members, operations }: Share): Promise<void> {
    const { here, there } = this.#execute;
    // Only the first attempt writes. Retries only ask for its outcome (`probeOf`), because some of
    // the clients may have left during an outage.
    let isFirst = true;
    const next = (it: Transaction) => (isFirst ? it : probeOf(it));
    const clients: CallSender = {
      withdraws: () => members.some(({ request }) => request.withdraws()),
      isUnwanted: (nowMs) => members.every(({ request }) => request.isUnwanted(nowMs)),
    };
    const call: Execute = {
      ...this.#execute,
      here: (leader, it, timing, recovery) => here(leader, next(it), timing, recovery),
      there: (port, to, it, sender) => there(port, to, next(it), isFirst ? clients : sender),
    };
    const bytesMax = minOf(members.map((it) => it.transaction.bytesMax as number));
    const all = { conditions: [], operations, unversioned: true, shared: true, bytesMax };
    this.#router.forwarded += members.length - 1;
    try {
      const sending = new RoutedRequest(this.#router, partition, call, all).start();
      isFirst = false;
      divide(await sending, members);
    } catch (error) {
      this.#quickSinceMs.delete(kind);
      for (const { request } of members) {
        if (mayPassAlone(error)) request.sendAlone(1);
        else request.release().reject(error);
      }
    }
  }
}

/** Gives each client its own results. `timing` has the waits of a transaction that ran here. */
function divide(answer: TransactionAnswer, members: readonly Member[], timing?: Timing): void {
  let end = 0;
  for (const { transaction, request } of members) {
    const start = end;
    end += transaction.operations.length;
    request.release(timing).resolve({ ...answer, results: answer.results.slice(start, end) });
  }
}

/**
 * Whether the transaction is a small Redis write. At its leader, it must be brief. Elsewhere it
 * must have no `get`, which may return a large string that the leader omits when it records the
 * reply for retries.
 */
function mayShare(transaction: Transaction, leader: GroupLeader | undefined): boolean {
  const { conditions, operations, unversioned, once, bytesMax, client } = transaction;
  if (!unversioned || once || client || bytesMax === undefined || conditions.length > 0)
    return false;
  if (operations.length === 0 || operations.length > SMALL.operations) return false;
  if (!operations.some(mayWrite)) return false;
  let bytes = 0;
  for (const it of operations) {
    if (it.key === "" || it.do === "get" || it.do === "load") return false;
    if (leader?.engine.isBrief(it) === false) return false;
    if (it.do !== "call") bytes += it.key.length + ("value" in it ? it.value.length : 0);
    else if (it.script?.sendsSource) return false;
    else for (const arg of it.args) bytes += arg.length;
  }
  return bytes <= (leader ? SMALL.bytesHere : SMALL.bytesForwarded);
}

/**
 * Builds a retry that writes nothing. If the leader recorded the lost attempt's outcome, the retry
 * gets that outcome. Otherwise it fails on a precondition, chosen so that the error quotes no
 * value. Throws if the earlier attempts certainly had no effect.
 */
function probeOf(shared: Transaction): Transaction {
  const isInDoubt = shared.attempt?.doubtMs !== undefined && INJECTED_BUG !== "probe-skipped";
  if (!isInDoubt) throw refusal("condition_failed", "Send each alone.");
  const operations = shared.operations.map(({ key }) => ({ do: "watch", key }) as const);
  const key = operations[0]?.key ?? "";
  return { ...shared, operations, conditions: [{ key, version: "", unchangedSince: 0 }] };
}
