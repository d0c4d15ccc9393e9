/**
 * Linearizable reads at a leader. A read returns only a committed value, and only after enough
 * nodes have answered a heartbeat sent after the read arrived, which proves that no other leader
 * has committed a write. All reads of one turn share a heartbeat.
 */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { FLUSH_KEY } from "../../entries/flush-entry.ts";
import { withChunksJoined } from "../../entries/formats/chunks.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { assertRule } from "../assert-rule.ts";
import { tooFewCanConfirm } from "./refusals.ts";
import type { SendingParts } from "./sender.ts";

const FAILURES = {
  quorum_timeout:
    "Too few followers responded in time to confirm this key's committed value; try " +
    "again, or read with level=local, or READONLY on the Redis port.",
  stopping: "This node is stopping; try again when it is back.",
  leader_changed: "This node is no longer the leader; send the request to the new leader.",
};

/** A client that waits at the leader. */
export interface ClientWait {
  readonly deadlineMs: number;
  resolve(): void;
  reject(error: KvError): void;
}

interface RoundWaits {
  readonly round: number;
  waits: ClientWait[];
}

export class Reads {
  readonly #parts: SendingParts;
  readonly #proposer: Pick<Proposer, "showsUnstored">;
  /** The reads that wait for an entry to commit, by its sequence number. */
  readonly #commits = new Map<number, ClientWait[]>();
  /**
   * The reads that wait for a heartbeat, in order of rounds. This is not a `Map`, which leaves
   * long-lived garbage when it is constantly filled and emptied (see sequence-window.ts).
   */
  #rounds: RoundWaits[] = [];

  constructor(parts: SendingParts, proposer: Pick<Proposer, "showsUnstored">) {
    this.#parts = parts;
    this.#proposer = proposer;
  }

  get busy(): boolean {
    return this.#commits.size > 0 || this.#rounds.length > 0;
  }

  /** Resolves to the key's committed value after confirming that this node is still the leader. */
  async read(key: string, deadlineMs: number): Promise<Entry | undefined> {
    await this.confirmed(deadlineMs);
    const { replica } = this.#parts.leadership;
    const stored = replica.get(key);
    const entry = stored && withChunksJoined(stored, replica);
    // A key that a flush (such as FLUSHALL) hides counts as absent only once the flush is
    // committed.
    const sequence = replica.isHidden(key) ? replica.sequenceOf(FLUSH_KEY) : entry?.sequence;
    if (sequence !== undefined && !this.#isReadable(sequence)) {
      await enlist(this.#commits.getOrInsert(sequence, []), deadlineMs);
      assertRule(this.#isReadable(sequence), "a linearizable read sees only commits");
    }
    return entry;
  }

  /** Completes the reads that wait for this sequence number. */
  committed(sequence: number): void {
    const waits = this.#commits.size === 0 ? undefined : this.#commits.get(sequence);
    if (waits !== undefined) {
      this.#commits.delete(sequence);
      resolveAll(waits);
    }
  }

  /**
   * Completes all reads that wait for a commit. Called when a single node's disk has failed, and
   * the node serves reads of the writes that it could not store.
   */
  showUnstored(): void {
    for (const sequence of this.#commits.keys()) this.committed(sequence);
  }

  #isReadable(sequence: number): boolean {
    return this.#parts.leader.isCommitted(sequence) || this.#proposer.showsUnstored;
  }

  /**
   * Completes the reads whose heartbeat is confirmed. Called when a heartbeat is sent or answered.
   */
  confirm(): void {
    const { leader, sender } = this.#parts;
    let over = 0;
    for (const { round, waits } of this.#rounds) {
      const sent = round <= sender.lastRound;
      if (!sent || leader.confirmations(round) < leader.confirmationsNeeded) {
        break;
      }
      over += 1;
      resolveAll(waits);
    }
    if (over > 0) {
      this.#rounds = this.#rounds.slice(over);
    }
  }

  /** Resolves when enough nodes have answered a heartbeat sent after this call. */
  confirmed(deadlineMs: number): Promise<void> {
    if (INJECTED_BUG === "read-unconfirmed") return Promise.resolve();
    const { leader, links, sender } = this.#parts;
    const required = leader.confirmationsNeeded - 1;
    if (leader.presentCount < required) {
      throw tooFewCanConfirm({ leader, links }, required);
    }
    const round = sender.requestHeartbeat();
    assertRule(round > sender.lastRound, "a read waits for a heartbeat that is sent after it");
    let last = this.#rounds[this.#rounds.length - 1];
    if (last?.round !== round) {
      last = { round, waits: [] };
      this.#rounds.push(last);
    }
    return enlist(last.waits, deadlineMs);
  }

  /** Rejects the reads whose deadline has passed by `nowMs`. */
  expire(nowMs: number, code: keyof typeof FAILURES = "quorum_timeout"): void {
    const error = () => new KvError({ code, message: FAILURES[code] });
    for (const [sequence, waits] of this.#commits) {
      const left = stillWaiting(waits, nowMs, error);
      if (left.length === 0) {
        this.#commits.delete(sequence);
      } else {
        this.#commits.set(sequence, left);
      }
    }
    for (const at of this.#rounds) {
      at.waits = stillWaiting(at.waits, nowMs, error);
    }
    this.#rounds = this.#rounds.filter(({ waits }) => waits.length > 0);
  }
}

/** Rejects the reads that have timed out and returns the others. */
function stillWaiting(waits: ClientWait[], nowMs: number, error: () => KvError): ClientWait[] {
  for (const wait of waits) {
    if (wait.deadlineMs <= nowMs) {
      wait.reject(error());
    }
  }
  return waits.filter(({ deadlineMs }) => deadlineMs > nowMs);
}

function enlist(waits: ClientWait[], deadlineMs: number): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  waits.push({ deadlineMs, resolve, reject });
  return promise;
}

function resolveAll(waits: readonly ClientWait[]): void {
  for (const wait of waits) {
    wait.resolve();
  }
}
