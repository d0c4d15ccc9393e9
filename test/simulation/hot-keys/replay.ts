/** Checks the history of the hot keys. Requests for a key run in order of arrival. */
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { readsKey } from "#core/engine/operations/table.ts";
import { replayInOrder } from "../invariants/replay-in-order.ts";
import { applyOperation, type Held, heldText, valueText } from "./model.ts";
import { HOT_KEYS } from "./workload.ts";

/** A request that reached a leader. */
export interface Arrival {
  readonly id: number;
  readonly epoch: number;
  readonly transaction: Transaction;
  /** The value that the version in its precondition names. */
  readonly expected: string | undefined;
  readonly arrivedAtMs: number;
  /** `World.wrongClockTrustedAtMs` at that time. If it changes, earlier TTLs may end early. */
  readonly trustedAtMs: number;
  /** Undefined while its outcome is indeterminate. */
  end: End | undefined;
}

export type End =
  | { readonly is: "refused" }
  /** The precondition was false, and the key had this value. */
  | { readonly is: "failed"; readonly found: string; readonly atMs: number }
  | {
      readonly is: "ok";
      readonly results: readonly string[];
      readonly written: readonly string[];
      /** See ReplayModel.forgottenAt. */
      readonly forgotten: readonly number[];
      readonly atMs: number;
    };

interface KeyState {
  readonly held: Held;
  /** This leader's last write to the key was lost, so it cannot have let anything read the key. */
  readonly isLost: boolean;
  /** `trustedAtMs` of the request that set the key's TTL, if it has one. */
  readonly trustedAtMs?: number | undefined;
}

type State = Readonly<Record<string, KeyState>>;

const ABSENT: KeyState = { held: undefined, isLost: false };

/** Returns a description of the first violation, "undecided", or undefined if there is none. */
export function replay(arrivals: readonly Arrival[]): string | undefined {
  const applied = arrivals.filter(({ end }) => end?.is !== "refused");
  const model = { initial: {}, statesAfter, forNextLeader, wrote, stateText, describe };
  return replayInOrder<State, Arrival>(applied, { ...model, forgottenAt });
}

/** Describes an answer that was given earlier than the order of the replay allows. */
export function findEarlyAnswer(arrivals: readonly Arrival[]): string | undefined {
  const lastWriters = new Map<string, Arrival>();
  const writers = arrivals.filter(wrote);
  for (const arrival of arrivals) {
    const { epoch, transaction, end } = arrival;
    if (end === undefined || end.is === "refused") continue;
    const read = keysRead(transaction).flatMap((key) => lastWriters.get(`${epoch} ${key}`) ?? []);
    const pending = read.find((writer) => answeredAtMs(writer) > end.atMs);
    if (pending !== undefined) {
      return `${describe(arrival)}\nwas answered before the write it read:\n${describe(pending)}`;
    }
    const newer = writers.find((each) => {
      return each.epoch > epoch && answeredAtMs(each) < arrival.arrivedAtMs;
    });
    if (newer !== undefined) {
      return `${describe(arrival)}\nwas answered by a deposed leader after:\n${describe(newer)}`;
    }
    for (const key of end.is === "ok" ? end.written : []) {
      lastWriters.set(`${epoch} ${key}`, arrival);
    }
  }
  return undefined;
}

function statesAfter(state: State, arrival: Arrival): State[] {
  let views = [state];
  for (const key of HOT_KEYS) {
    const mayHaveExpired = (state[key]?.trustedAtMs ?? arrival.trustedAtMs) < arrival.trustedAtMs;
    if (mayHaveExpired) views = views.flatMap((view) => [view, { ...view, [key]: ABSENT }]);
  }
  return views.flatMap((view) => outcomesOf(view, arrival));
}

function outcomesOf(state: State, arrival: Arrival): State[] {
  const { transaction, expected, end } = arrival;
  const [condition] = transaction.conditions;
  const found = condition && valueText(state[condition.key]?.held);
  const mayRun = !keysRead(transaction).some((key) => state[key]?.isLost);
  if (end?.is === "failed") {
    return mayRun && found === end.found ? [state] : [];
  }
  const mayApply = mayRun && found === expected;
  const { after, results } = evaluate(state, arrival);
  if (end?.is === "ok") {
    return mayApply && results.join("\n") === end.results.join("\n") ? [after] : [];
  }
  // Equal values may have different versions, so a precondition may also have been false.
  const ends = condition === undefined ? [withoutWrites(state, after)] : [state];
  return mayApply ? [after, ...ends] : ends;
}

function evaluate(state: State, arrival: Arrival) {
  const after = { ...state };
  const results = arrival.transaction.operations.map((operation) => {
    const before = after[operation.key] ?? ABSENT;
    const { held, result } = applyOperation(operation, before.held);
    const { trustedAtMs } = "ttlMs" in operation ? arrival : held?.hasTtl ? before : ABSENT;
    if (held !== before.held) after[operation.key] = { held, isLost: false, trustedAtMs };
    return result;
  });
  return { after, results };
}

/** The state if the writes that led to `after` were lost. */
function withoutWrites(state: State, after: State): State {
  return mapKeys(state, (known, key) => {
    return after[key] === state[key] ? known : { ...known, isLost: true };
  });
}

function forNextLeader(state: State): State {
  return mapKeys(state, (known) => ({ ...known, isLost: false }));
}

function mapKeys(state: State, change: (known: KeyState, key: string) => KeyState): State {
  return Object.fromEntries(HOT_KEYS.map((key) => [key, change(state[key] ?? ABSENT, key)]));
}

/** The keys whose earlier values it depends on. */
function keysRead({ conditions, operations }: Transaction): string[] {
  return [...conditions, ...operations.filter(readsKey)].map(({ key }) => key);
}

function wrote({ end }: Arrival): boolean {
  return end?.is === "ok" && end.written.length > 0;
}

function forgottenAt({ end }: Arrival): readonly number[] {
  return end?.is === "ok" ? end.forgotten : [];
}

function answeredAtMs({ end }: Arrival): number {
  return end?.is === "ok" ? end.atMs : Number.POSITIVE_INFINITY;
}

function stateText(state: State): string {
  return HOT_KEYS.map((key) => {
    const { held, isLost, trustedAtMs = 0 } = state[key] ?? ABSENT;
    const since = trustedAtMs > 0 ? ` set after ${trustedAtMs} ms` : "";
    return `${key} = ${heldText(held)}${since}${isLost ? " after a lost write" : ""}`;
  }).join(", ");
}

function describe({ id, epoch, transaction, arrivedAtMs, end }: Arrival): string {
  const outcome = JSON.stringify(end) ?? "indeterminate";
  const when = `in epoch ${epoch} at ${arrivedAtMs.toFixed(3)} ms`;
  return `  #${id} ${when}: ${JSON.stringify(transaction)} → ${outcome}`;
}
