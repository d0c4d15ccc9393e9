/** The report of `npm run bench` must be true for any run, not only for the expected one. */

import { expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { explainLatency, explainQueueing } from "../../bench/quorum/explain-latency.ts";
import { estimateChange, sideOf } from "../../bench/quorum/noise.ts";
import type { Results, Run } from "../../bench/quorum/results.ts";
import { summaryMarkdown } from "../../bench/quorum/summary.ts";
import { terminalReport } from "../../bench/quorum/terminal.ts";
import { at, results, run } from "../support/data/quorum-results.ts";

const TIMED_OUT = { failures: 3, failureKinds: new Map([["504 quorum_timeout", 3]]) };

/** Three runs per quorum, whose means are the given one and `spreadMs` above and below it. */
function repeated(meansMs: Record<number, number>, spreadMs: number): Run[] {
  return Object.entries(meansMs).flatMap(([quorum, meanMs]) =>
    [-1, 0, 1].map((side) => at(Number(quorum), meanMs + side * spreadMs)),
  );
}

test.each([
  ["rose", repeated({ 1: 0.6, 5: 1.1 }, 0.002)],
  ["fell", repeated({ 1: 2, 5: 1 }, 0.002)],
  ["inconclusive", repeated({ 1: 1.5, 5: 2 }, 0.3)],
  ["inconclusive", [at(1, 0.6), at(5, 1.1)]],
])("only a change beyond the noise is reported: %s", (verdict, runs) => {
  expect(/rose|fell|inconclusive/.exec(explainLatency(results(runs)))?.[0]).toBe(verdict);
});

test("queueing is reported only if many clients are slower than one beyond the noise", () => {
  const alone = repeated({ 1: 0.55, 5: 1.25 }, 0.002).map(
    (each): Run => ({ ...each, series: "one-client", clients: 1 }),
  );
  const explain = (many: Run[]) => explainQueueing(results([...alone, ...many]));
  expect(explain(repeated({ 1: 2, 5: 2.5 }, 0.002))).toMatch(
    /0\.30–0\.40 ms above theory.* 1\.25–1\.45 ms longer\. That is queueing/,
  );
  expect(explain(repeated({ 1: 0.6, 5: 1.3 }, 0.3))).toContain("shows no queueing");
});

test.each([
  ["no runs", results([])],
  ["no followers", results([at(0, 1)], { followers: 0 })],
  ["no delay", results([at(1, 0.5), at(5, 0.4)], { minDelayMs: 0, maxDelayMs: 0 })],
  ["nothing but failures", results([run({ quorum: 5, latencies: [], ...TIMED_OUT })])],
  ["an unreadable node", results([at(1, 1, { lag: undefined })])],
])("the reports of %s contain only real numbers", (_, given) => {
  expect(terminalReport(given) + summaryMarkdown(given, [])).not.toMatch(/NaN|undefined|Infinity/);
});

test("the reports count the writes, and say if the time limit shortened the runs", () => {
  const runs = [run({ quorum: 1 }), run({ quorum: 5, ...TIMED_OUT })];
  const reportsOf = (given: Results) =>
    [terminalReport(given), summaryMarkdown(given, [])].map((text) => text.replaceAll("\n", " "));
  for (const report of reportsOf(results(runs, { writes: 10_000, seconds: 10 }))) {
    expect(report).toContain("Measured 11 writes in 2 runs.");
    expect(report).toContain("after 4–7 writes instead of 10,000");
    expect(report).toContain("--writes 10000");
    expect(report).toContain("4 keys, 15 clients");
  }
  for (const report of reportsOf(results(runs))) expect(report).not.toContain("time limit");
});

test("the reports name the keys in which a follower differs", () => {
  const differences = { missing: ["lost-key"], extra: [], stale: [] };
  const consistency = { keys: 100, followers: [{ follower: "follower1", differences }] };
  const given = { ...results([at(1, 1, { equal: false })]), consistency };
  for (const report of [terminalReport(given), summaryMarkdown(given, [])]) {
    expect(report).toContain("lost-key");
    expect(report).not.toContain("are equal");
  }
});

test("equal quorums are called different in about one benchmark of twenty, or fewer", () => {
  const random = createSeededRandom(1);
  const draw = (runs: number, width: number) =>
    Array.from({ length: runs }, () => width * (random.next() + random.next() - 1));
  for (const [runs, width] of [
    [2, 1],
    [5, 1],
    [5, 4],
    [20, 1],
  ] as const) {
    const sides = Array.from({ length: 1_000 }, () =>
      sideOf(estimateChange(draw(runs, 1), draw(runs, width))),
    );
    const wrong = sides.filter((side) => side !== "open").length;
    expect(wrong).toBeWithin(1, 75);
  }
});
