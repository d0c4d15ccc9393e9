/**
 * Records the requests for collections as they reach an engine, and checks their replies against
 * the model. As with hot keys, they take effect in order of arrival.
 */

import { KvError } from "#base/errors.ts";
import type { Engine } from "#core/contracts/interfaces/engine.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import {
  keysIn,
  type Transaction,
  type TransactionAnswer,
} from "#core/contracts/requests/transaction.ts";
import { readsKey } from "#core/engine/operations/table.ts";
import type { ForgottenLeaders } from "../invariants/forgotten-leaders.ts";
import { replayInOrder } from "../invariants/replay-in-order.ts";
import { ABORTED, applyOperation, FAILED, type Keys, pairsOf, setField } from "./model.ts";

interface Arrival {
  readonly epoch: number;
  readonly operations: readonly Operation[];
  /** The same for all attempts of a forwarded write, and otherwise undefined. */
  readonly id: string | undefined;
  /** Undefined while its outcome is indeterminate. */
  end: "refused" | { readonly results: string; readonly wrote: boolean } | undefined;
  /** See ReplayModel.forgottenAt. */
  forgotten?: readonly number[];
}

interface State {
  readonly keys: Keys;
  /** This leader's last write to these was lost, so it cannot have let anything read them. */
  readonly lost: readonly string[];
  /** The results of the requests that have run, and of which another attempt follows. */
  readonly ran: Readonly<Record<string, string>>;
}

export class History {
  readonly keys: readonly string[];
  #arrivals: Arrival[] = [];
  #initial: Keys = {};
  readonly #forgotten: ForgottenLeaders;

  constructor(keys: readonly string[], forgotten: ForgottenLeaders) {
    this.keys = keys;
    this.#forgotten = forgotten;
  }

  get isEmpty(): boolean {
    return this.#arrivals.length === 0;
  }

  /** Forgets the requests so far. After a loss, the model goes on from this state. */
  restart(keys: Keys): void {
    this.#arrivals = [];
    this.#initial = keys;
  }

  /** Intercepts the requests of a new leader. A dead process answers none. */
  observe(engine: Engine, epoch: number, process: { readonly alive: boolean }): void {
    const execute = engine.execute.bind(engine);
    engine.execute = (transaction, timing, recovery) => {
      if (!this.#concerns(transaction)) return execute(transaction, timing, recovery);
      const { operations, attempt } = transaction;
      const id = attempt && `${attempt.retryId} ${attempt.serial}`;
      const arrival: Arrival = { epoch, operations, id, end: undefined };
      this.#arrivals.push(arrival);
      const answered = (answer: TransactionAnswer) => {
        const results = operations.map((each, at) => resultText(each, answer, at)).join(", ");
        if (process.alive) arrival.end = { results, wrote: answer.version?.epoch === epoch };
        arrival.forgotten = this.#forgotten.epochs;
        return answer;
      };
      const failed = (error: unknown) => {
        const isRefusal = error instanceof KvError && error.outcome === "refused";
        if (isRefusal && process.alive) arrival.end = "refused";
        if (recovery === undefined) throw error;
        return recovery.recover(error);
      };
      try {
        return execute(transaction, timing).then(answered, failed);
      } catch (error) {
        arrival.end = "refused";
        throw error;
      }
    };
  }

  /** Returns a description of the first violation, "undecided", or undefined if there is none. */
  judge(): string | undefined {
    const arrivals = this.#arrivals.filter(({ end }) => end !== "refused");
    const last = new Map(arrivals.toSorted((a, b) => a.epoch - b.epoch).map((it) => [it.id, it]));
    return replayInOrder<State, Arrival>(arrivals, {
      initial: { keys: this.#initial, lost: [], ran: {} },
      statesAfter: (state, it) => statesAfterAttempt(state, it, last.get(it.id) === it),
      forNextLeader: (state) => ({ ...state, lost: [] }),
      wrote: ({ end }) => typeof end === "object" && end.wrote,
      forgottenAt: ({ forgotten = [] }) => forgotten,
      stateText: (state) => this.#stateText(state),
      describe,
    });
  }

  #concerns(transaction: Transaction): boolean {
    return this.keys.includes(transaction.operations[0]?.key ?? "");
  }

  #stateText({ keys, lost, ran }: State): string {
    const texts = this.keys.map((key) => {
      const held = keys[key];
      const group = held?.group ? ` and the group ${JSON.stringify(held.group)}` : "";
      const timed = held?.timed?.length ? ` with TTLs for ${held.timed}` : "";
      const value =
        held && `${held.type} [${held.items}]${timed}${group}${held.hasTtl ? " with a TTL" : ""}`;
      return `${key} = ${value ?? "absent"}${lost.includes(key) ? " after a lost write" : ""}`;
    });
    return [...texts, ...Object.entries(ran).map((each) => each.join(" returned "))].join(", ");
  }
}

/**
 * A repeated attempt may get the results of an earlier one. It may also run, because the model does
 * not know exactly which commands write nothing; forwarded/ledger.ts finds double applications.
 */
function statesAfterAttempt(state: State, arrival: Arrival, isLast: boolean): State[] {
  const { id, end } = arrival;
  const states = statesAfter(state, arrival);
  if (id === undefined) return states;
  if (typeof end !== "object" || end.results === state.ran[id]) states.push(state);
  return isLast
    ? states.map(({ ran: { [id]: _, ...ran }, ...rest }) => ({ ...rest, ran }))
    : states;
}

function statesAfter(state: State, { operations, id, end }: Arrival): State[] {
  const used = keysIn({ conditions: [], operations });
  const read = keysIn({ conditions: [], operations: operations.filter(readsKey) });
  if (read.some((key) => state.lost.includes(key))) return end === undefined ? [state] : [];
  return viewsOf(state.keys, read).flatMap((view) => {
    const changed = { ...view };
    const results = operations.map((each) => applyOperation(each, changed)).join(", ");
    if (results.includes(ABORTED)) return end === undefined ? [state] : [];

    const written = used.filter((key) => changed[key] !== view[key]);
    const keys = { ...state.keys };
    for (const key of written) keys[key] = changed[key] && { ...changed[key], expired: undefined };
    const ran = id === undefined ? state.ran : { ...state.ran, [id]: results };
    const after = { keys, ran, lost: state.lost.filter((key) => !written.includes(key)) };
    if (typeof end === "object") return results === end.results ? [after] : [];
    return [after, { ...state, lost: [...state.lost, ...written] }];
  });
}

/**
 * A key with a TTL may have expired, and may be back under the next leader, whose clock can be
 * behind. So may a field, which is hidden first and removed later. The timing of expiry is checked
 * in transactions/expiring-keys.ts.
 */
function viewsOf(keys: Keys, read: readonly string[]): Keys[] {
  let views = [keys];
  for (const key of new Set(read.filter((each) => keys[each]?.hasTtl))) {
    views = views.flatMap((view) => [view, { ...view, [key]: undefined }]);
  }
  for (const key of new Set(read)) {
    for (const name of keys[key]?.timed ?? []) {
      views = views.flatMap((view) => [view, ...withoutField(view, key, name)]);
    }
  }
  return views;
}

function withoutField(view: Keys, key: string, name: string): Keys[] {
  const held = view[key];
  if (held === undefined) return [];
  const removed = { ...view };
  setField(removed, key, { name });
  return [{ ...view, [key]: { ...held, expired: [...(held.expired ?? []), name] } }, removed];
}

/** A Redis reply is written on one line, without the lengths of its strings. */
function resultText(operation: Operation, { results }: TransactionAnswer, at: number): string {
  if (operation.do !== "call") return operation.do === "delete" ? `${results[at]?.existed}` : "";
  const reply = results[at]?.value ?? "";
  const line = reply.replace(/\$\d+\r\n/g, "").replaceAll("\r\n", " ");
  return reply.startsWith("-") ? FAILED : sortedByName(line.slice(0, -1), operation.args[0]);
}

/** The order of a hash or set depends on its form and on expiry times, which the model lacks. */
function sortedByName(line: string, command: string | undefined): string {
  if (command !== "HGETALL" && command !== "SMEMBERS") return line;
  const [count, ...words] = line.split(" ");
  const members = command === "HGETALL" ? pairsOf(words).map((pair) => pair.join(" ")) : words;
  return [count, ...members.sort()].join(" ");
}

function describe({ epoch, operations, end }: Arrival): string {
  const texts = operations.map((each) =>
    each.do === "call" ? each.args.join(" ") : `${each.do} ${each.key}`,
  );
  const outcome = typeof end === "object" ? end.results : "indeterminate";
  return `  in epoch ${epoch}: ${texts.join("; ")} → ${outcome}`;
}
