/**
 * The writes that wait for memory or disk space which is being reclaimed, in order of arrival. They
 * are in no key's queue, so that reads and deletes of their keys pass them.
 */
import { type KvError, refusal } from "#base/errors.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Request } from "./request.ts";

/** Discards a request's evaluation. The request runs again once `isOver` returns true. */
export class AwaitsRoom extends Error {
  readonly isOver: () => boolean;

  constructor(isOver: () => boolean) {
    super("The request waits for room.");
    this.isOver = isOver;
  }
}

/**
 * Called before a request is refused for lack of room. Writes that share a transaction then run
 * again one by one, so that each is judged by its own growth, and each refusal counts once.
 */
export function requireOwnTransaction({ isImmediate }: Request): void {
  if (isImmediate) throw new AwaitsRoom(() => true);
}

interface Parts {
  readonly leader: Proposer;
  submit(request: Request): void;
  /** Makes reclaiming run at full speed for a moment. */
  hurry(): void;
}

export class RoomWaits {
  readonly #parts: Parts;
  readonly #waits = new Map<Request, AwaitsRoom>();
  /** A request that has to wait again keeps its deadline. */
  readonly #deadlines = new WeakMap<Request, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /**
   * Whether a new request must queue behind the waiting ones. Otherwise small writes would starve a
   * large one.
   */
  isBehindOthers(request: Request): boolean {
    return !this.isEmpty && !this.#deadlines.has(request);
  }

  add(request: Request, wait: AwaitsRoom): void {
    const { leader, hurry } = this.#parts;
    this.#deadlines.getOrInsert(request, leader.deadlineMs());
    this.#waits.set(request, wait);
    request.timing?.start("queue", leader.monotonicMs());
    if (this.#waits.size === 1) hurry();
  }

  /** Ends the waits that are over. Deadlines up to `expiredMs` have passed. */
  review(expiredMs: number): void {
    if (this.isEmpty) return;
    const { leader, submit, hurry } = this.#parts;
    let isFirst = true;
    for (const [request, wait] of [...this.#waits]) {
      const error = this.#whyEnded(request, expiredMs);
      isFirst &&= error !== undefined || wait.isOver();
      if (error === undefined && !isFirst) continue;
      this.#waits.delete(request);
      request.timing?.stop(leader.monotonicMs());
      if (error === undefined) submit(request);
      else request.reject(error);
    }
    if (!this.isEmpty) hurry();
  }

  end(error: () => KvError): void {
    for (const request of this.#waits.keys()) request.reject(error());
    this.#waits.clear();
  }

  #whyEnded(request: Request, expiredMs: number): KvError | undefined {
    const { leader } = this.#parts;
    // Reclaiming needs to write, so waiting is pointless while writes are refused.
    const refused = leader.refusal;
    if (refused !== undefined) return refused;
    const isLate = !leader.isSingle && (this.#deadlines.get(request) as number) <= expiredMs;
    return isLate || request.timing?.isUnwanted(leader.monotonicMs()) ? stillFreeing() : undefined;
  }
}

function stillFreeing(): KvError {
  return refusal(
    "overloaded",
    "The leader is still freeing memory or disk space, so this write did not run; try again.",
  );
}
