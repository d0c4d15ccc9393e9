/**
 * Changes with conditions, in the order in which they came. A transaction is decided only when all
 * that it reads is committed. So no answer, and nothing that it writes, rests on a write that may
 * vanish with a takeover.
 *
 * Until then it holds its keys: later writes to them wait behind it, so that a busy key can't keep
 * it waiting for ever. Where nothing else is under way at its keys it is decided at once.
 */
import { KvError, refusal } from "../../base/errors.ts";
import type { Decided, Evaluation } from "./evaluation.ts";
import { type Acknowledged, QuorumRace } from "./quorum-race.ts";
import type { Reads } from "./reads.ts";
import type { SendingParts } from "./sender.ts";

/** What waits to be decided. */
export interface Plan {
  /** The keys that it reads or writes. */
  readonly keys: readonly string[];
  /** Those that must be committed before it is decided. */
  readonly reads: readonly string[];
  /** Decides it from what stands; throws a refusal where nothing may be applied. */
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
  /** Why no write is accepted now. */
  refusal(): KvError | undefined;
  /** One more write waits for its quorum. */
  accepted(): void;
}

export class Transactions {
  readonly #parts: TransactionsParts;
  /** In the order in which they came. */
  #tickets: Ticket[] = [];
  /** How many tickets hold each key. */
  readonly #held = new Map<string, number>();

  constructor(parts: TransactionsParts) {
    this.#parts = parts;
  }

  /** Some transaction waits for what it reads. */
  get busy(): boolean {
    return this.#tickets.length > 0;
  }

  /** A write to this key has to wait its turn. */
  holds(key: string): boolean {
    return this.#held.size > 0 && this.#held.has(key);
  }

  /** Decides it as soon as what it reads is committed. Rejects where nothing was applied. */
  run(plan: Plan, deadlineMs: number): Promise<Decided> {
    const ticket: Ticket = {
      plan,
      keys: new Set(plan.keys),
      reads: new Set(plan.reads),
      deadlineMs,
      result: Promise.withResolvers<Decided>(),
    };
    // Only the new ticket is examined: a pass over all of them would make a burst quadratic.
    if (!plan.keys.some((key) => this.holds(key)) && this.#isReadable(ticket)) {
      this.#decide(ticket);
    } else {
      this.#tickets.push(ticket);
      this.#hold(ticket, 1);
    }
    return ticket.result.promise;
  }

  /** Something was committed: who waited for it goes on. */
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

  /** Rejects those whose time is over; nothing of them was applied. */
  expire(nowMs: number): void {
    this.#reject(({ deadlineMs }) => deadlineMs <= nowMs, undecided);
  }

  /** Rejects all of them; nothing of them was applied. */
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
      // What a client is told of the present state must be true: somebody else may lead by now.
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

  /** Resolves when this node is known to have led at this moment; nothing was applied. */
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
    "Too few followers confirmed in time what stands at these keys, so the conditions could not " +
      "be decided; nothing was changed, try again.",
  );
}
