/**
 * The requests that are waiting, in one queue per key. A request may run when it is first in the
 * queues of all its keys. So requests for a key run in order of arrival, a busy key cannot starve
 * one of them, and the cost of a step does not depend on how many are waiting.
 */
import { madeProgress } from "#base/progress.ts";
import type { Request } from "./request.ts";

export interface Ticket {
  readonly request: Request;
  readonly keys: string[];
  readonly deadlineMs: number;
  readonly queuedAtMs: number;
  /** In how many queues it is not first. */
  behind: number;
}

export class KeyQueues {
  readonly #queues = new Map<string, Ticket[]>();

  get empty(): boolean {
    return this.#queues.size === 0;
  }

  has(key: string): boolean {
    madeProgress();
    return this.#queues.has(key);
  }

  add(request: Request, deadlineMs: number, queuedAtMs: number): Ticket {
    const ticket: Ticket = { request, keys: [], deadlineMs, queuedAtMs, behind: 0 };
    for (const key of request.keys()) {
      madeProgress();
      const queue = this.#queues.get(key);
      if (queue?.at(-1) === ticket) continue;
      ticket.keys.push(key);
      if (queue === undefined) {
        this.#queues.set(key, [ticket]);
      } else {
        queue.push(ticket);
        ticket.behind += 1;
      }
    }
    return ticket;
  }

  /** Removes a ticket that is first everywhere, and adds those that now are to `first`. */
  remove({ keys }: Ticket, first: Ticket[]): void {
    for (const key of keys) {
      madeProgress();
      const queue = this.#queues.get(key) as Ticket[];
      queue.shift();
      const next = queue[0];
      if (next === undefined) this.#queues.delete(key);
      else if (--next.behind === 0) first.push(next);
    }
  }

  clear(): ReadonlySet<Ticket> {
    const all = new Set([...this.#queues.values()].flat());
    this.#queues.clear();
    return all;
  }
}
