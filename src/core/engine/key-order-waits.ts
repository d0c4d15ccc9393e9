/**
 * The requests that list keys, and wait for the key order to be built (entries/DESIGN.md). They are
 * in no key's queue, so that other requests pass them.
 */
import { type KvError, refusal } from "#base/errors.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Request } from "./request.ts";

export class KeyOrderWaits {
  readonly #leader: Proposer;
  readonly #submit: (request: Request) => void;
  readonly #requests: Request[] = [];

  constructor(leader: Proposer, submit: (request: Request) => void) {
    this.#leader = leader;
    this.#submit = submit;
  }

  get isEmpty(): boolean {
    return this.#requests.length === 0;
  }

  add(request: Request): void {
    const leader = this.#leader;
    this.#requests.push(request);
    request.timing?.start("queue", leader.monotonicMs());
    leader.replica.indexes.whenBuilt("keyOrder", leader.pacer, this.#resume);
  }

  end(error: () => KvError): void {
    for (const request of this.#requests.splice(0)) request.reject(error());
  }

  readonly #resume = (): void => {
    for (const request of this.#requests.splice(0)) {
      const nowMs = this.#leader.monotonicMs();
      request.timing?.stop(nowMs);
      if (request.timing?.isUnwanted(nowMs)) request.reject(stillSorting());
      else this.#submit(request);
    }
  };
}

function stillSorting(): KvError {
  return refusal(
    "overloaded",
    "The leader had to sort its keys first, so this request did not run in time; try again.",
  );
}
