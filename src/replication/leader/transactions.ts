/**
 * Runs transactions in order of arrival. A transaction is evaluated only when everything it reads
 * is committed, so neither its response nor its writes depend on a write that an election could
 * discard.
 *
 * While it waits, it locks its keys. Later writes to them queue behind it, so that a busy key
 * cannot starve it. If none of its keys has a write in progress, it is evaluated immediately.
 */
import { KvError, refusal } from "../../base/errors.ts";
import type { Decided, Evaluation } from "./evaluation.ts";
import { type Acknowledged, QuorumRace } from "./quorum-race.ts";
import type { Reads } from "./reads.ts";
import type { SendingParts } from "./sender.ts";

/** A request that is waiting to be evaluated. */
export interface Plan {
  /** The keys that it reads or writes. */
  readonly keys: readonly string[];
  /** The keys that must be committed before it is evaluated. */
  readonly reads: readonly string[];
  /**
   * Evaluates the request against the current state. Throws a refusal if it must not be applied.
   */
  decide(): Evaluation;
}

interface Ticket {
  readonly plan: Plan;
  readonly keys: ReadonlySet<string>;
  readonly reads: ReadonlySet<string>;
  readonly deadlineMs: number;
  readonly result: PromiseWithResolvers<Decided>;
}

export interface TransactionsParts extends SendingParts {
  readonly reads: Reads;
  /** The reason why writes are rejected right now, if they are. */
  refusal(): KvError | undefined;
  /** Reports that one more write is waiting for its quorum. */
  accepted(): void;
}

export class Transactions {
  readonly #parts: TransactionsParts;
  /** In order of arrival. */
  #tickets: Ticket[] = [];
  /** How many tickets have locked each key. */
  readonly #held = new Map<string, number>();

  constructor(parts: TransactionsParts) {
    this.#parts = parts;
  }

  /** Whether any transaction is waiting for its reads to commit. */
  get busy(): boolean {
    return this.#tickets.length > 0;
  }

  /** Whether a write to this key must be queued. */
  holds(key: string): boolean {
    return this.#held.size > 0 && this.#held.has(key);
  }

  /** Evaluates the plan as soon as its reads are committed. Rejects if nothing was applied. */
  run(plan: Plan, deadlineMs: number): Promise<Decided> {
    const ticket: Ticket = {
      plan,
      keys: new Set(plan.keys),
      reads: new Set(plan.reads),
      deadlineMs,
      result: Promise.withResolvers<Decided>(),
    };
    // Check only the new ticket: scanning all of them would make a burst quadratic.
    if (!plan.keys.some((key) => this.holds(key)) && this.#isReadable(ticket)) {
      this.#decide(ticket);
    } else {
      this.#tickets.push(ticket);
      this.#hold(ticket, 1);
    }
    return ticket.result.promise;
  }

  /** Evaluates the waiting transactions that a commit has unblocked. */
  advance(): void {
    if (this.#tickets.length === 0) {
      return;
    }
    const before = new Set<string>();
    const left: Ticket[] = [];
    for (const ticket of this.#tickets) {
      const free = ![...ticket.keys].some((key) => before.has(key));
      if (free && this.#isReadable(ticket)) {
        this.#hold(ticket, -1);
        this.#decide(ticket);
      } else {
        left.push(ticket);
        for (const key of ticket.keys) {
          before.add(key);
        }
      }
    }
    this.#tickets = left;
  }

  /** Rejects the transactions that have timed out. None of their writes were applied. */
  expire(nowMs: number): void {
    this.#reject(({ deadlineMs }) => deadlineMs <= nowMs, undecided);
  }

  /** Rejects all waiting transactions. None of their writes were applied. */
  fail(error: () => KvError): void {
    this.#reject(() => true, error);
  }

  #reject(matches: (ticket: Ticket) => boolean, error: () => KvError): void {
    const over = this.#tickets.filter(matches);
    if (over.length > 0) {
      this.#tickets = this.#tickets.filter((ticket) => !matches(ticket));
      for (const ticket of over) {
        this.#hold(ticket, -1);
        ticket.result.reject(error());
      }
      this.advance();
    }
  }

  #hold({ keys }: Ticket, change: 1 | -1): void {
    for (const key of keys) {
      const count = (this.#held.get(key) ?? 0) + change;
      if (count === 0) {
        this.#held.delete(key);
      } else {
        this.#held.set(key, count);
      }
    }
  }

  #isReadable({ reads }: Ticket): boolean {
    const { leader, leadership } = this.#parts;
    for (const key of reads) {
      const entry = leadership.replica.get(key);
      if (entry !== undefined && !leader.isCommitted(entry)) {
        return false;
      }
    }
    return true;
  }

  #decide({ plan, result, deadlineMs }: Ticket): void {
    try {
      const evaluation = plan.decide();
      const { writes } = evaluation;
      if (writes.size === 0) {
        this.#confirm(deadlineMs).then(
          () => result.resolve({ written: undefined, evaluation }),
          result.reject,
        );
        return;
      }
      const refused = this.#parts.refusal();
      if (refused !== undefined) {
        throw refused;
      }
      this.#write(writes).then((written) => result.resolve({ written, evaluation }), result.reject);
    } catch (error) {
      if (!(error instanceof KvError) || error.status >= 500) {
        result.reject(error);
        return;
      }
      // The error reveals the current state, so confirm first that this node is still the leader.
      this.#confirm(deadlineMs).then(() => result.reject(error), result.reject);
    }
  }

  #write(writes: ReadonlyMap<string, string | undefined>): Promise<Acknowledged> {
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    const race = new QuorumRace();
    const entries = leader.acceptBatch({ writes, nowMs, waiter: race });
    const [first] = entries;
    if (first !== undefined) {
      race.entry = first;
      sender.trace(first, nowMs);
    }
    this.#parts.accepted();
    sender.sendBatch(entries, nowMs);
    return race.result;
  }

  /**
   * Resolves once this node is confirmed as leader. Its errors are refusals, because nothing was
   * applied.
   */
  async #confirm(deadlineMs: number): Promise<void> {
    try {
      await this.#parts.reads.confirmed(deadlineMs);
    } catch (error) {
      throw error instanceof KvError ? refusal(error.code, error.message, error.details) : error;
    }
  }
}

function undecided(): KvError {
  return refusal(
    "quorum_timeout",
    "Too few followers confirmed the current values of these keys in time, so the " +
      "conditions could not be checked. Nothing was changed; try again.",
  );
}
