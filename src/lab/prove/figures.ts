/** Statistics of a history. */
import type { Operation, OperationOutcome } from "../linearizability/history.ts";

/** The outcomes and latency of one kind of operation. */
export interface KindFigures {
  readonly kind: "write" | "read" | "delete";
  readonly outcomes: Readonly<Record<OperationOutcome, number>>;
  /** The latency of successful operations in ms. Undefined if there were none. */
  readonly latency:
    | { readonly half: number; readonly most: number; readonly all: number }
    | undefined;
}

/** An interval in which no write was acknowledged. */
export interface Gap {
  readonly fromMs: number;
  readonly untilMs: number;
}

const KINDS = ["write", "read", "delete"] as const;

/** Returns the statistics for writes, reads and deletes. */
export function figuresOf(history: readonly Operation[]): readonly KindFigures[] {
  return KINDS.map((kind) => {
    const operations = history.filter((each) => each.kind === kind);
    const amount = (outcome: OperationOutcome) => {
      return operations.filter((each) => each.outcome === outcome).length;
    };
    const outcomes = { ok: amount("ok"), refused: amount("refused"), unknown: amount("unknown") };
    return { kind, outcomes, latency: latencyOf(operations) };
  });
}

/** Finds the longest gap between `fromMs` and `untilMs`, on the history's clock. */
export function longestGap(history: readonly Operation[], { fromMs, untilMs }: Gap): Gap {
  const moments = [...acknowledgedAt(history), untilMs].sort((one, other) => one - other);
  let longest = { fromMs, untilMs: fromMs };
  let last = fromMs;
  for (const moment of moments) {
    if (moment > untilMs) break;
    if (moment - last > longest.untilMs - longest.fromMs)
      longest = { fromMs: last, untilMs: moment };
    last = moment;
  }
  return longest;
}

/** The times at which writes were acknowledged. */
export function acknowledgedAt(history: readonly Operation[]): readonly number[] {
  return history.flatMap(({ kind, outcome, returnedAtMs }) => {
    return kind === "write" && outcome === "ok" && returnedAtMs !== undefined ? [returnedAtMs] : [];
  });
}

function latencyOf(operations: readonly Operation[]): KindFigures["latency"] {
  const times = operations
    .filter(({ outcome }) => outcome === "ok")
    .map(({ invokedAtMs, returnedAtMs = invokedAtMs }) => returnedAtMs - invokedAtMs)
    .sort((one, other) => one - other);
  const at = (share: number) => times[Math.ceil(share * times.length) - 1] ?? 0;
  return times.length === 0 ? undefined : { half: at(0.5), most: at(0.99), all: at(1) };
}
