/**
 * Handles client requests at a leader (writes, linearizable reads and quorum changes) and completes
 * or fails them. One periodic sweep finds all requests that have timed out.
 */

import type { RemoveAnswer } from "../../api/service.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../../api/transaction.ts";
import type { Cancel } from "../../base/clock.ts";
import type { KvError } from "../../base/errors.ts";
import { METADATA_KEY } from "../../entries/group-metadata.ts";
import { isStable } from "../../entries/quorum-entry.ts";
import { type ReadEntry, readAt } from "../../entries/sealed-value.ts";
import { Handover } from "../election/handover.ts";
import { answerOf } from "./evaluation.ts";
import { Expiry } from "./expiry.ts";
import type { PendingWrite, ReleasedWrite } from "./pending-writes.ts";
import { type PlanParts, planSettling, planTransaction, planWrite } from "./plans.ts";
import { QuorumChange } from "./quorum-change.ts";
import { type Acknowledged, type IndeterminateReason, QuorumRace } from "./quorum-race.ts";
import { Reads } from "./reads.ts";
import {
  handingOver,
  leaderChanged,
  overloaded,
  stopping,
  storageFailed,
  tooFewForWrites,
  upgradeFirst,
} from "./refusals.ts";
import type { SendingParts } from "./sender.ts";
import { Transactions } from "./transactions.ts";

/** The interval of the sweep while any request is waiting. */
const SWEEP_EVERY_MS = 20;

export class Clients {
  readonly reads: Reads;
  readonly #parts: SendingParts;
  readonly #quorumChange: QuorumChange;
  readonly #transactions: Transactions;
  readonly #expiry: Expiry;
  readonly #planParts: PlanParts;
  readonly #handover: Handover;
  /** How many writes are waiting for their outcome. */
  #writes = 0;
  #sweeping = false;
  #cancelSweep: Cancel = () => {};

  constructor(parts: SendingParts) {
    this.#parts = parts;
    const { leader, clock, host, leadership } = parts;
    const clockMs = () => host.clockMs();
    this.reads = new Reads(parts);
    this.#transactions = new Transactions({
      ...parts,
      reads: this.reads,
      refusal: () => this.refusal,
      accepted: () => {
        this.#writes += 1;
      },
    });
    this.#expiry = new Expiry({
      ...parts,
      clockMs,
      open: () => this.refusal === undefined,
      holds: (key) => this.#transactions.holds(key),
    });
    const { replica } = leadership;
    this.#planParts = {
      begunAt: leader.sequence,
      replica,
      clockMs,
      required: () => leader.writeQuorum,
      checkUpgraded: () => this.#checkUpgraded(),
    };
    this.#quorumChange = new QuorumChange(parts);
    this.#handover = new Handover({ clock, busy: () => leader.pendingCount > 0 });
  }

  /** Whether any write or linearizable read is waiting for its outcome. */
  get busy(): boolean {
    return this.#writes > 0 || this.reads.busy || this.#transactions.busy;
  }

  /** Whether writes are rejected because of a handover. */
  get handsOver(): boolean {
    return this.#handover.underWay;
  }

  /** See GroupLeader. */
  write(key: string, value: string | undefined): Promise<Acknowledged> {
    const { refusal } = this;
    if (refusal !== undefined) {
      throw refusal;
    }
    if (this.#transactions.holds(key)) {
      return this.#writeInTurn(key, value);
    }
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    const race = new QuorumRace();
    const entry = leader.accept({ key, value, nowMs, waiter: race });
    race.entry = entry;
    this.#writes += 1;
    sender.trace(entry, nowMs);
    sender.send(entry, nowMs);
    this.#scheduleSweep();
    return race.result;
  }

  /** See GroupLeader. */
  async remove(key: string): Promise<RemoveAnswer> {
    const { replica, clockMs } = this.#planParts;
    let existed = false;
    const checkExistence = () => {
      existed = readAt(replica.get(key), clockMs)?.value !== undefined;
    };
    const { refusal } = this;
    if (refusal !== undefined) {
      throw refusal;
    }
    checkExistence();
    // A transaction that is queued before this delete may still create or delete the key.
    const written = await (this.#transactions.holds(key)
      ? this.#writeInTurn(key, undefined, checkExistence)
      : this.write(key, undefined));
    return { existed, ...written };
  }

  /** See GroupLeader. */
  async transact(transaction: Transaction): Promise<TransactionAnswer> {
    this.#scheduleSweep();
    const plan = planTransaction(transaction, this.#planParts);
    const { leader } = this.#parts;
    const from = leader.commitWatermark;
    const answer = answerOf(await this.#transactions.run(plan, this.#deadlineMs()));
    const { lenient, holdersOf } = transaction;
    if (!lenient) {
      return answer;
    }
    const acks = holdersOf === undefined ? answer.acks : leader.holdersOf(holdersOf);
    const to = { epoch: leader.epoch, sequence: leader.sequence };
    return { ...answer, acks, span: { from, to } };
  }

  /** See GroupLeader. */
  async settle(request: InDoubtRequest): Promise<Settled> {
    this.#scheduleSweep();
    const plan = planSettling(request, this.#planParts);
    await this.#transactions.run(plan, this.#deadlineMs());
    return plan.outcome();
  }

  /** Called periodically to remove expired keys. */
  tick(): void {
    this.#expiry.sweep();
  }

  /** See GroupLeader. */
  async readLinearizable(key: string): Promise<ReadEntry | undefined> {
    this.#scheduleSweep();
    const entry = await this.reads.read(key, this.#deadlineMs());
    return readAt(entry, this.#planParts.clockMs);
  }

  /** See GroupLeader. */
  changeQuorum(target: number, force: boolean): Promise<void> {
    this.#scheduleSweep();
    return this.#quorumChange.ask({ target, force, deadlineMs: this.#deadlineMs() });
  }

  /** The reason why writes are rejected right now, if they are. */
  get refusal(): KvError | undefined {
    const { host, leader, links, pendingBytes } = this.#parts;
    const failure = host.storageFailure;
    if (failure !== undefined) {
      return storageFailed(failure);
    }
    if (this.#handover.underWay) {
      return handingOver();
    }
    if (leader.availableCount < leader.writeQuorum) {
      return tooFewForWrites({ leader, links });
    }
    if (leader.pendingBytes >= pendingBytes) {
      return overloaded("Too many writes are waiting for followers", "PENDING_BYTES");
    }
    return undefined;
  }

  /** Rejects new writes for a while, and calls back when the pending ones commit or time out. */
  handOver(drained: () => void): void {
    this.#handover.begin(drained);
  }

  /** Completes the writes that an acknowledgement or the leader's own disk has just committed. */
  committed(writes: readonly PendingWrite<QuorumRace>[]): void {
    for (const write of writes) {
      if (write.waiter !== undefined) {
        this.#writes -= 1;
        write.waiter.acknowledged(write.acks, write.required);
      }
      this.reads.committed(write.sequence);
    }
    if (this.#transactions.busy) {
      this.#transactions.advance();
    }
    this.#parts.host.committed();
    this.#parts.sender.committed();
    if (!isStable(this.#parts.leader.quorum) || this.#quorumChange.busy) {
      this.#quorumChange.advance();
    }
    this.#handover.check();
  }

  /** Fails the writes that can no longer reach their quorum after a follower was lost. */
  unreachable(released: readonly ReleasedWrite<QuorumRace>[]): void {
    this.#markIndeterminate(released, "followers lost");
  }

  /** Fails all waiting writes as indeterminate because this node's disk has failed. */
  storageFailed(): void {
    this.#markIndeterminate(this.#parts.leader.expired(Number.POSITIVE_INFINITY), "storage failed");
  }

  /** Fails all waiting requests because this node is stopping or is no longer leader. */
  end(why: "stops" | "deposed"): void {
    this.#cancelSweep();
    this.reads.fail(why === "stops" ? stopping : leaderChanged);
    this.#transactions.fail(handingOver);
    this.#quorumChange.end();
    this.#markIndeterminate(this.#parts.leader.expired(Number.POSITIVE_INFINITY), why);
  }

  /** Queues a write behind an earlier transaction that reads or writes the same key. */
  async #writeInTurn(
    key: string,
    value: string | undefined,
    beforeWrite?: () => void,
  ): Promise<Acknowledged> {
    this.#scheduleSweep();
    const plan = planWrite(key, value, beforeWrite);
    const { written } = await this.#transactions.run(plan, this.#deadlineMs());
    return written as Acknowledged;
  }

  /** Throws `upgrade_first` unless every member is known to support batches and sealed values. */
  #checkUpgraded(): void {
    const { links, leader, leadership } = this.#parts;
    // The metadata entry proves that all members were upgraded, so an offline one must not block
    // writes.
    const wereNew = leadership.replica.get(METADATA_KEY)?.value !== undefined;
    const old = links.peers.filter(({ address }, index) => {
      const mayBeOld = wereNew ? links.builds.isOld(address) : !links.builds.isNew(address);
      return leader.followers[index]?.removed === false && mayBeOld;
    });
    if (old.length > 0) {
      throw upgradeFirst(old, links.builds);
    }
  }

  #deadlineMs(): number {
    return this.#parts.clock.nowMs() + this.#parts.replicationTimeoutMs;
  }

  /** Tells the clients of these writes that the outcome is indeterminate, and why. */
  #markIndeterminate(
    released: readonly ReleasedWrite<QuorumRace>[],
    why: IndeterminateReason,
  ): void {
    this.#writes -= released.length;
    for (const { write, waiter } of released) {
      waiter.markIndeterminate(why, write, this.#parts.replicationTimeoutMs);
    }
  }

  #scheduleSweep(): void {
    if (!this.#sweeping) {
      this.#sweeping = true;
      this.#cancelSweep = this.#parts.clock.after(SWEEP_EVERY_MS, () => this.#sweep());
    }
  }

  #sweep(): void {
    this.#sweeping = false;
    const { clock, leader, replicationTimeoutMs } = this.#parts;
    const nowMs = clock.nowMs();
    this.#markIndeterminate(leader.expired(nowMs - replicationTimeoutMs), "timed out");
    this.reads.expire(nowMs);
    this.#transactions.expire(nowMs);
    this.#quorumChange.expire(nowMs);
    if (this.busy || this.#quorumChange.busy) {
      this.#scheduleSweep();
    }
  }
}
