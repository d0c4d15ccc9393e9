/**
 * Draws why a key's history is not linearizable, with a bar from request to response for each
 * relevant operation. Times are in order but not to scale, because what matters is whether one
 * operation ended before another started, and that can be a matter of microseconds.
 */
import { duration } from "../../../base/words.ts";
import type { Violation } from "../../linearizability/check.ts";
import { endOf, type Operation } from "../../linearizability/history.ts";
import type { Trial } from "../trial.ts";

const LONGEST_SHOWN = 6;
const STUCK_SHOWN = 6;

/** Renders the explanation and the diagram. */
export function contradictionView(violation: Violation, { fromMs }: Trial): string {
  const { key, apart, longest, stuck } = violation;
  const [one = [], other = []] = apart;
  const parties =
    apart.length > 0
      ? { A: evidenceOf(one), B: evidenceOf(other) }
      : { A: longest.slice(-LONGEST_SHOWN), B: stuck.slice(0, STUCK_SHOWN) };
  const rows = Object.entries(parties)
    .flatMap(([letter, operations]) => operations.map((operation) => ({ letter, operation })))
    .sort((a, b) => a.operation.invokedAtMs - b.operation.invokedAtMs);
  const place = placesOf(rows.map(({ operation }) => operation));
  const lines = rows.map(({ letter, operation }) => {
    return `<li class="${letter}"><p><b>${letter}</b> ${textOf(operation, fromMs)}</p>
<div><i style="${place(operation)}"></i></div></li>`;
  });
  return `<section><h2>Conflicting operations</h2>
<p>These operations all concern the key <code>${Bun.escapeHTML(key)}</code>.
${reasonOf(violation)}</p>
<ol class="operations">${lines.join("\n")}</ol>
<p class="quiet">Each bar spans request to response. Time runs left to right, not to scale.</p>
</section>`;
}

function reasonOf({ apart }: Violation): string {
  const [, other = []] = apart;
  if (apart.length === 0) {
    return `The operations marked A end the longest valid order. One of those marked B would have
to come next, but none of them can.`;
  }
  if (other.length === 0) return "The value was read before any client wrote it.";
  return `A and B each mark the write and the reads of one value. An operation of A completed
before one of B started, so A came first. But an operation of B also completed before one of A
started, so B came first. Both can't be true.`;
}

/** The operations that prove the conflict: the write, the first to end, and the last to start. */
function evidenceOf(operations: readonly Operation[]): readonly Operation[] {
  const byEnd = [...operations].sort((one, other) => endOf(one) - endOf(other));
  const byStart = [...operations].sort((one, other) => one.invokedAtMs - other.invokedAtMs);
  const writer = operations.filter(({ kind }) => kind !== "read").slice(0, 1);
  return [...new Set([...writer, ...byEnd.slice(0, 1), ...byStart.slice(-1)])];
}

/** Positions each operation in percent, with all requests and responses evenly spaced. */
function placesOf(operations: readonly Operation[]): (operation: Operation) => string {
  const times = operations.flatMap((each) => [each.invokedAtMs, endOf(each)]);
  const steps = [...new Set(times)].sort((one, other) => one - other);
  const share = (ms: number) => (steps.indexOf(ms) / Math.max(1, steps.length - 1)) * 100;
  return (operation) => {
    const left = share(operation.invokedAtMs);
    return `left:${left.toFixed(2)}%;width:${(share(endOf(operation)) - left).toFixed(2)}%`;
  };
}

function textOf(operation: Operation, fromMs: number): string {
  const { client, kind, node = "?", value, invokedAtMs } = operation;
  const saw = kind === "read" ? "read" : kind === "write" ? "wrote" : "deleted it";
  const what = kind === "delete" ? "" : ` <code>${Bun.escapeHTML(value ?? "(absent)")}</code>`;
  const endMs = endOf(operation);
  const took = Number.isFinite(endMs) ? `took ${duration(endMs - invokedAtMs)}` : "no response";
  const since = `${((invokedAtMs - fromMs) / 1_000).toFixed(4)} s`;
  const where = Bun.escapeHTML(node);
  return `client ${client} ${saw}${what} <small>at ${where}, ${since}, ${took}</small>`;
}
