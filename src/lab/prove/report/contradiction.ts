/**
 * Why no order explains a key's answers, drawn: a line for each operation that matters, from its
 * call to its answer. Times are in their order, not to scale: what counts is what ended before
 * something else began, and that may be microseconds in a minute.
 */
import { duration } from "../../../base/words.ts";
import type { Violation } from "../../../linearizability/check.ts";
import { endOf, type Operation } from "../../../linearizability/history.ts";
import type { Trial } from "../trial.ts";

/** Operations that stand together, with a letter for them. */
interface Party {
  readonly letter: string;
  readonly operations: readonly Operation[];
}

const LONGEST_SHOWN = 6;
const STUCK_SHOWN = 6;

/** Sentences and figure. */
export function contradictionView(violation: Violation, { fromMs }: Trial): string {
  const { key, apart, longest, stuck } = violation;
  const [one = [], other = []] = apart;
  const parties: readonly Party[] =
    apart.length > 0
      ? [
          { letter: "A", operations: telling(one) },
          { letter: "B", operations: telling(other) },
        ]
      : [
          { letter: "A", operations: longest.slice(-LONGEST_SHOWN) },
          { letter: "B", operations: stuck.slice(0, STUCK_SHOWN) },
        ];
  const rows = parties
    .flatMap(({ letter, operations }) => operations.map((operation) => ({ letter, operation })))
    .sort((a, b) => a.operation.invokedAtMs - b.operation.invokedAtMs);
  const place = placesOf(rows.map(({ operation }) => operation));
  const lines = rows.map(({ letter, operation }) => {
    return `<li class="${letter}"><p><b>${letter}</b> ${textOf(operation, fromMs)}</p>
<div><i style="${place(operation)}"></i></div></li>`;
  });
  return `<p>All of this is about the key <code>${Bun.escapeHTML(key)}</code>.
${reasonOf(violation)}</p>
<ol class="operations">${lines.join("\n")}</ol>
<p class="quiet">From call to answer, from left to right in the order of time, not to scale.</p>`;
}

function reasonOf({ apart }: Violation): string {
  const [, other = []] = apart;
  if (apart.length === 0) {
    return `What is marked A is the end of the longest order that fits. None of those marked B can
come next, and yet one of them has to.`;
  }
  if (other.length === 0) return "The value was read before anybody wrote it.";
  return `A is one value, B another: who wrote it, and who read it. Something of A had its answer
before something of B was asked, so A came first. But something of B had its answer before something
of A was asked, so B came first. Both cannot be.`;
}

/** What a contradiction rests on: the write, what ended first, and what began last. */
function telling(operations: readonly Operation[]): readonly Operation[] {
  const byEnd = [...operations].sort((one, other) => endOf(one) - endOf(other));
  const byStart = [...operations].sort((one, other) => one.invokedAtMs - other.invokedAtMs);
  const writer = operations.filter(({ kind }) => kind !== "read").slice(0, 1);
  return [...new Set([...writer, ...byEnd.slice(0, 1), ...byStart.slice(-1)])];
}

/** Gives each operation's place in percent: every call and answer is one step from the next. */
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
  const took = Number.isFinite(endMs)
    ? `answered after ${duration(endMs - invokedAtMs)}`
    : "no answer";
  const since = `${((invokedAtMs - fromMs) / 1_000).toFixed(4)} s`;
  const where = Bun.escapeHTML(node);
  return `client ${client} ${saw}${what} <small>at ${where}, ${since}, ${took}</small>`;
}
