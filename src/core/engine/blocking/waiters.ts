/** The blocked requests of one leadership, in order of arrival for each key. */

import type { KvError } from "#base/errors.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Wait, Waiting } from "../../contracts/requests/wait.ts";
import type { Write } from "../../entries/formats/entry.ts";
import { isCollection } from "../../entries/formats/value.ts";
import type { Request } from "../request.ts";
import { type WaitLists, WaitRequest } from "./wait-request.ts";

/** A key that was written while requests waited for it. No other request may use it yet. */
export interface ReadyKey {
  readonly key: string;
  readonly type: Write["type"];
  /** The requests that have not been tried since the write, apart from `next`. */
  readonly untried: Iterator<WaitRequest, undefined>;
  /** The request to serve next, if it had to wait for a commit. */
  next: WaitRequest | undefined;
  /** The consumer groups that have no new entries. Their remaining waiters are skipped. */
  drained?: Set<string>;
}

export class Waiters implements WaitLists {
  /** The keys whose waiters have yet to be served, in the order of the writes. */
  readonly ready = new Map<string, ReadyKey>();
  readonly submit: (request: Request) => void;
  readonly #leader: Proposer;
  /** The blocked requests, by awaited key. */
  readonly #lists = new Map<string, Set<WaitRequest>>();
  /** The latest request of each retry ID, until that request ends. */
  readonly #byRetryId = new Map<string, WaitRequest>();

  constructor(leader: Proposer, submit: (request: Request) => void) {
    this.#leader = leader;
    this.submit = submit;
  }

  get isEmpty(): boolean {
    return this.#lists.size === 0;
  }

  get awaitedKeys(): string[] {
    return [...this.#lists.keys()];
  }

  isAwaited(key: string): boolean {
    return this.#lists.has(key);
  }

  start(wait: Wait): Waiting {
    const request = new WaitRequest(wait, this.#leader, this);
    const { attempt } = wait;
    const rival = attempt && this.#byRetryId.get(attempt.retryId);
    if (attempt !== undefined && (rival?.wait.attempt?.serial ?? 0) > attempt.serial) {
      request.cancel();
      return request;
    }
    // The forwarding node has given up on the retry ID's earlier attempt, even if that attempt's
    // link still looks alive from here.
    rival?.cancel();
    if (attempt !== undefined) this.#byRetryId.set(attempt.retryId, request);
    this.submit(request);
    return request;
  }

  /** Called with the writes of each request, and with the keys that expire or are evicted. */
  written(writes: readonly Write[]): void {
    if (this.#lists.size === 0) return;
    for (const { key, type } of writes) {
      const list = this.#lists.get(key);
      if (list === undefined) continue;
      // Serving a waiter also writes the key. That write must not restart the pass over the list.
      const ready = this.ready.get(key);
      const mayBePop = ready?.type !== "stream" && !isCollection(type);
      if (ready !== undefined && (ready.type === type || mayBePop)) continue;
      this.ready.set(key, { key, type, untried: list.values(), next: undefined });
    }
  }

  end(error: () => KvError): void {
    this.ready.clear();
    if (this.#lists.size === 0) return;
    const refused = error();
    for (const list of this.#lists.values()) for (const request of list) request.reject(refused);
  }

  park(request: WaitRequest): void {
    for (const key of request.wait.awaited) {
      this.#lists.getOrInsertComputed(key, () => new Set()).add(request);
    }
  }

  unpark(request: WaitRequest): void {
    for (const key of request.wait.awaited) {
      const list = this.#lists.get(key);
      list?.delete(request);
      if (list?.size === 0) this.#lists.delete(key);
    }
  }

  ended(request: WaitRequest): void {
    const retryId = request.wait.attempt?.retryId;
    if (retryId !== undefined && this.#byRetryId.get(retryId) === request)
      this.#byRetryId.delete(retryId);
  }
}
