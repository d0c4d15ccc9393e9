/**
 * `POST /settle`, which determines a request's final outcome. If there is no record of the request,
 * it is recorded as void, so that it can never be applied.
 */

import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Timing } from "../../contracts/requests/timing.ts";
import type { InDoubtRequest, Settlement } from "../../contracts/requests/transaction.ts";
import type { KeyFilter, Request } from "../request.ts";
import type { View } from "../view.ts";
import { findRecord, mayBeForgotten, putRecord, recordKeysOf } from "./request-record.ts";

export class SettleRequest implements Request {
  readonly mayJoin = false;
  readonly versioned = true;
  readonly timing: Timing | undefined;
  readonly #leader: Proposer;
  readonly #request: InDoubtRequest;
  readonly #answer = Promise.withResolvers<Settlement>();
  readonly answer = this.#answer.promise;
  #settled: Settlement = { outcome: "unknown" };

  constructor(request: InDoubtRequest, leader: Proposer, timing?: Timing) {
    this.timing = timing;
    this.#leader = leader;
    this.#request = request;
  }

  keys(): readonly string[] {
    return recordKeysOf(this.#request);
  }

  readsOnly(test: KeyFilter): boolean {
    return this.keys().every((key) => test.passes(key));
  }

  isPlain(): boolean {
    return false;
  }

  evaluate(view: View, leader: Proposer): void {
    const request = this.#request;
    const found = findRecord(request, leader.replica);
    if (found !== undefined) {
      const { record, version } = found;
      this.#settled = "void" in record ? { outcome: "void" } : { outcome: "applied", version };
      return;
    }
    if (!mayBeForgotten(request.ageMs, leader)) {
      putRecord(request, { void: true }, view, leader);
      this.#settled = { outcome: "void" };
    }
  }

  resolve(): void {
    this.timing?.stop(this.#leader.monotonicMs());
    this.#answer.resolve(this.#settled);
  }

  reject(error: unknown): void {
    this.timing?.stop(this.#leader.monotonicMs());
    this.#answer.reject(error);
  }
}
