/** A history in numbers. */
import type { Operation, OperationOutcome } from "../../linearizability/history.ts";

/** What clients were answered for one kind of operation. */
export interface KindFigures {
  readonly kind: "write" | "read" | "delete";
  readonly outcomes: Readonly<Record<OperationOutcome, number>>;
  /** Of those that were done, in ms; undefined where none was. */
  readonly latency:
    | { readonly half: number; readonly most: number; readonly all: number }
    | undefined;
}

/** The longest time in which no write was acknowledged. */
export interface Gap {
  readonly fromMs: number;
  readonly untilMs: number;
}

const KINDS = ["write", "read", "delete"] as const;

/** Each kind that occurs. */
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

/** Between `fromMs` and `untilMs`, on the history's clock. */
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

/** When writes were acknowledged. */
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
