/** Number and list formats shared by the tables, plots and explanations. */
import { sum } from "simple-statistics";
import { count, describeDelay, plural } from "../runner/words.ts";
import type { QuorumRow, Results, Run, Setting } from "./results.ts";

export const LIST = new Intl.ListFormat("en-GB");

/** `0.98 ms`, `12.3 ms` or `1,250 ms`. */
export function milliseconds(value: number): string {
  if (value >= 100) return `${count(value)} ms`;
  return value === 0 ? "0 ms" : `${value.toFixed(value >= 10 ? 1 : 2)} ms`;
}

/** `0.60–0.73 ms`, or a single value if the smallest and the largest round to the same. */
export function millisecondRange(values: readonly number[]): string {
  const [low, high] = [milliseconds(Math.min(...values)), milliseconds(Math.max(...values))];
  return low === high ? low : `${low.replace(" ms", "")}–${high}`;
}

/** `quorum 2` or `quorums 1, 2 and 4`. */
export function nameQuorums(rows: readonly { readonly quorum: number }[]): string {
  const numbers = LIST.format(rows.map(({ quorum }) => String(quorum)));
  return `${rows.length === 1 ? "quorum" : "quorums"} ${numbers}`;
}

/** `3 × 504 quorum_timeout, 1 × no response (closed)`; empty if no write failed. */
export function describeFailures(runs: readonly Run[]): string {
  const kinds = new Map<string, number>();
  for (const run of runs) {
    for (const [kind, times] of run.failureKinds) kinds.set(kind, (kinds.get(kind) ?? 0) + times);
  }
  return [...kinds].map(([kind, times]) => `${count(times)} × ${kind}`).join(", ");
}

/** `1 leader, 5 followers, simulated delay 0.1–1 ms` */
export function describeCluster(setting: Setting): string {
  const delay =
    setting.maxDelayMs === 0 ? "no simulated delay" : `simulated delay ${describeDelay(setting)}`;
  return `1 leader, ${plural(setting.followers, "follower")}, ${delay}`;
}

/** The load behind these rows. Counts what was sent, since time may cut runs short. */
export function describeLoad(setting: Setting, rows: readonly QuorumRow[]): string {
  const runs = countRange(
    rows.map((row) => row.repeats),
    "run",
  );
  const writes = countRange(
    rows.flatMap((row) => row.writes),
    "write",
  );
  const keys = countRange(
    rows.flatMap((row) => row.keys),
    "key",
  );
  return `${runs} of ${writes} per quorum, ${keys}, ${plural(setting.clients, "client")}`;
}

/** How many writes were measured, and whether the time limit made the main runs shorter. */
export function describeWrites({ setting, runs }: Results): string {
  const sent = (run: Run) => run.success + run.failures;
  const measured = sum(runs.map(sent));
  const total = `Measured ${plural(measured, "write")} in ${plural(runs.length, "run")}.`;
  const main = runs.filter(({ series }) => series === "quorum").map(sent);
  const shortened = main.filter((writes) => writes < setting.writes);
  if (shortened.length === 0 || setting.seconds === Infinity) return total;
  return (
    `${total} The time limit of ${setting.seconds} s ended ${count(shortened.length)} of ` +
    `${plural(main.length, "main run")} after ${countRange(shortened, "write")} instead of ` +
    `${count(setting.writes)}. For complete runs, use --writes ${setting.writes} without --seconds.`
  );
}

/** `1 run` or `4–5 runs`. */
export function countRange(values: readonly number[], word: string): string {
  const [fewest, most] = [Math.min(...values), Math.max(...values)];
  return `${fewest === most ? "" : `${count(fewest)}–`}${plural(most, word)}`;
}
