/**
 * The waiting requests, in one queue per key. A request may run when it is first in the queues of
 * all its keys. So requests for a key run in order of arrival, a busy key cannot starve a request,
 * and the cost of a step does not depend on how many requests are waiting.
 *
 * A *repeated* request runs again because its first run used undeclared keys. Repeated requests are
 * queued next to each other, until the first of them runs. If writes were queued between them, each
 * repeated request would have to wait for a separate commit, and so would the writes behind it.
 */
import { madeProgress } from "#base/work/progress.ts";
import type { Request } from "./request.ts";

export interface Ticket {
  readonly request: Request;
  readonly keys: string[];
  readonly deadlineMs: number;
  readonly queuedAtMs: number;
  /** The ticket's position in all queues. One common order rules out deadlocks between tickets. */
  readonly place: number;
  /** The number of queues in which the ticket is not first. */
  behind: number;
}

export class KeyQueues {
  #queues = new Map<string, Ticket[]>();
  #places = 0;
  #firstRepeated: Ticket | undefined;

  get empty(): boolean {
    return this.#queues.size === 0;
  }

  has(key: string): boolean {
    madeProgress();
    return this.#queues.has(key);
  }

  add(request: Request, deadlineMs: number, queuedAtMs: number): Ticket {
    const place = (request.isRepeated && this.#firstRepeated?.place) || ++this.#places;
    const ticket: Ticket = { request, keys: [], deadlineMs, queuedAtMs, place, behind: 0 };
    if (request.isRepeated) this.#firstRepeated ??= ticket;
    for (const key of request.keys()) {
      madeProgress();
      const queue = this.#queues.get(key);
      if (queue === undefined) this.#queues.set(key, [ticket]);
      else if (!insert(ticket, queue)) continue;
      ticket.keys.push(key);
    }
    return ticket;
  }

  /**
   * Removes a ticket that is first in all its queues. Appends to `first` each ticket that has
   * thereby become first in all of its own.
   */
  remove(ticket: Ticket, first: Ticket[]): void {
    if (ticket === this.#firstRepeated) this.#firstRepeated = undefined;
    for (const key of ticket.keys) {
      madeProgress();
      const queue = this.#queues.get(key) as Ticket[];
      queue.shift();
      const next = queue[0];
      if (next === undefined) this.#queues.delete(key);
      else if (--next.behind === 0) first.push(next);
    }
    // An old Map keeps deleted keys alive until a full collection, and each key its client's input.
    if (this.#queues.size === 0) this.#queues = new Map();
  }

  clear(): ReadonlySet<Ticket> {
    const all = new Set([...this.#queues.values()].flat());
    this.#queues.clear();
    return all;
  }
}

/**
 * Inserts the ticket by its `place`, but never before a ticket that is first in all its queues.
 * Returns false if the ticket is in this queue already.
 */
function insert(ticket: Ticket, queue: Ticket[]): boolean {
  const before = queue.findLastIndex(({ place, behind }) => place <= ticket.place || behind === 0);
  if (queue[before] === ticket) return false;
  (before < 0 ? (queue[0] as Ticket) : ticket).behind += 1;
  if (before === queue.length - 1) queue.push(ticket);
  else queue.splice(before + 1, 0, ticket);
  return true;
}
