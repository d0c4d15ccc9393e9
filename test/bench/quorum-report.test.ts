/** The report of `npm run bench` must be true for any run, not only for the expected one. */
import { describe, expect, test } from "bun:test";
import { explainConsistency } from "../../bench/quorum/explain-consistency.ts";
import { explainLatency } from "../../bench/quorum/explain-latency.ts";
import type { Results } from "../../bench/quorum/results.ts";
import { summaryMarkdown } from "../../bench/quorum/summary.ts";
import { staleTable } from "../../bench/quorum/tables.ts";
import { terminalReport } from "../../bench/quorum/terminal.ts";
import { at, results, run } from "../support/quorum-results.ts";

type Case = [name: string, results: Results, says: string[], omits: string[]];

const FEW = { series: "few-clients", clients: 5 } as const;
const TIMED_OUT = { failures: 3, failureKinds: new Map([["504 quorum_timeout", 3]]) };
const BEHIND = { lag: { followers: 2, keys: 7, checkMs: 3 } };
const RISING = [at(1, 0.6), at(3, 0.85), at(5, 1.1)];

/** Adds a final check in which the first follower lacks these keys. */
function finished(partial: Results, missing: string[] = []): Results {
  const followers = Array.from({ length: partial.setting.followers }, (_, index) => ({
    follower: `follower${index + 1}`,
    differences: { missing: index === 0 ? missing : [], extra: [], stale: [] },
  }));
  return { ...partial, consistency: { keys: 100, followers } };
}

const LATENCY: Case[] = [
  [
    "the expected result",
    results(RISING),
    ["rose from 0.60 ms at quorum 1 to 1.10 ms at quorum 5.", "0.15 ms more", "0.25–0.35 ms above"],
    ["outweighs", "is queueing", "failed"],
  ],
  ["close to theory", results([at(1, 0.26), at(5, 0.86)]), ["within 10% of theory"], ["above"]],
  ["far from theory", results([at(1, 9), at(5, 12)]), ["8.75–11.2 ms above", "outweighs"], []],
  ["below theory", results([at(1, 0.1), at(5, 1)]), ["below theory at quorum 1", "by chance"], []],
  [
    "a smaller gap with few clients",
    results([at(1, 1), at(1, 0.5, FEW)]),
    ["the gap is 0.25 ms, so part of it is queueing"],
    [],
  ],
  ["the same gap with few clients", results([at(1, 1), at(1, 1, FEW)]), ["above"], ["is queueing"]],
  [
    "a dip in a single run",
    results([at(1, 0.7), at(2, 0.6), at(5, 1.1)]),
    ["did not rise at quorum 2", "--repeats"],
    [],
  ],
  [
    "a dip within the noise",
    results([at(1, 0.6), at(1, 1), at(2, 0.7), at(2, 0.8)]),
    ["within the variation"],
    ["rose"],
  ],
  [
    "a dip beyond the noise",
    results([at(1, 2), at(1, 2.1), at(5, 1), at(5, 1.1)]),
    ["larger than the variation"],
    ["rose"],
  ],
  ["one quorum", results([at(3, 0.9)]), ["was 0.90 ms at quorum 3", "0.55 ms"], ["rose", "each a"]],
  ["quorum 0 alone", results([at(0, 0.2)]), ["waits for no follower", "All of"], ["fastest"]],
  [
    "no delay",
    results([at(1, 0.5), at(5, 0.4)], { minDelayMs: 0, maxDelayMs: 0 }),
    ["no simulated delay", "All of the measured time"],
    ["slower follower", "dip"],
  ],
  [
    "a constant delay",
    results([at(1, 5.2), at(5, 5.3)], { minDelayMs: 5, maxDelayMs: 5 }),
    ["same delay", "5.00 ms"],
    ["slower follower"],
  ],
  [
    "two followers",
    results([at(1, 1), at(2, 2)], { followers: 2 }),
    ["its 2 followers", "0.30 ms more", "0.70 ms at quorum 2"],
    [],
  ],
  ["one follower", results([at(0, 1), at(1, 2)], { followers: 1 }), ["one follower"], ["fastest"]],
  [
    "timeouts that hide the slowest writes",
    results([at(1, 0.3), at(5, 0.5, TIMED_OUT)]),
    ["3 of 5 writes failed (3 × 504 quorum_timeout)", "below theory at quorum 5: writes that"],
    ["by chance"],
  ],
  [
    "nothing but failures",
    results([run({ quorum: 5, latencies: [], ...TIMED_OUT })]),
    ["No write was acknowledged at quorum 5"],
    ["Mean write"],
  ],
  ["no runs", results([]), ["stopped before"], []],
  [
    "failures outside the main series",
    results([at(1, 1), at(1, 1, { ...FEW, ...TIMED_OUT })]),
    ["additional runs in series.csv (3 × 504 quorum_timeout)"],
    ["writes failed"],
  ],
];

const CONSISTENCY: Case[] = [
  [
    "no lag",
    finished(results(RISING)),
    ["matched the leader in 3 of 3 runs", "Only quorum 5 guarantees", "All 6 nodes are equal"],
    ["differ"],
  ],
  [
    "only the full quorum",
    finished(results([at(5, 1)])),
    ["every follower has it"],
    ["lower quorum"],
  ],
  [
    "lag that goes away",
    finished(results([at(1, 1, BEHIND), at(5, 1)])),
    ["1 of 2 runs (quorum 1), by up to 7 keys", "replication lag", "All 6 nodes are equal"],
    ["unexpected"],
  ],
  ["lag at the full quorum", results([at(5, 1, BEHIND)]), ["unexpected"], ["replication lag"]],
  [
    "lag after failed writes",
    results([at(5, 1, { ...BEHIND, ...TIMED_OUT })]),
    ["the failed writes"],
    ["unexpected"],
  ],
  [
    "a lasting mismatch",
    finished(results([at(1, 1, { ...BEHIND, equal: false })]), ["a", "b"]),
    ["still differed 20 s later", "1 of 5 followers did not match the leader, by up to 2 keys"],
    ["replication lag", "are equal", "every follower matched"],
  ],
  [
    "a mismatch after an additional run",
    finished(results([at(1, 1), at(1, 1, { ...FEW, equal: false })])),
    ["After 1 of 2 runs", "are equal at the end"],
    ["after every run"],
  ],
  ["an unreadable node", results([at(1, 1, { lag: undefined })]), ["not be read"], ["Right after"]],
  ["an early stop", results(RISING), ["stopped before the final"], ["are equal"]],
  ["no followers", finished(results([at(0, 1)], { followers: 0 })), ["no followers"], ["equal"]],
];

for (const [title, explain, cases] of [
  ["the latency paragraph", explainLatency, LATENCY],
  ["the consistency paragraph", explainConsistency, CONSISTENCY],
] as const) {
  describe(title, () => {
    for (const [name, given, says, omits] of cases) {
      test(`describes ${name}`, () => {
        const paragraph = explain(given);
        for (const text of says) expect(paragraph).toContain(text);
        for (const text of omits) expect(paragraph).not.toContain(text);
        for (const report of reports(given)) {
          expect(report).not.toMatch(/NaN|undefined|Infinity|∞/);
        }
      });
    }
  });
}

function reports(given: Results): string[] {
  const plots = ["latency", "percentiles"];
  return [terminalReport(given), summaryMarkdown(given, plots)];
}

describe("the terminal output and the summary page", () => {
  test("name the keys that differ", () => {
    for (const report of reports(finished(results(RISING), [..."abcdefg"]))) {
      expect(report).toContain("follower1 missing: a, b, c, d, e and 2 more");
    }
  });

  test("scale the table of stale reads to the delay", () => {
    const staleReads = [{ quorum: 1, sinceMs: 70, stale: true }];
    const { head, rows } = staleTable({ ...results([], { maxDelayMs: 200 }), staleReads });
    expect(head[3]).toBe("60–120 ms");
    expect(String(rows[0]?.[3])).toStartWith("100.0%");
  });
});
