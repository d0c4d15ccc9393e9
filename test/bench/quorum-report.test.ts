/** The report of `npm run bench` must be true for any run, not only for the expected one. */

import { describe, expect, test } from "bun:test";
import { explainConsistency } from "../../bench/quorum/explain-consistency.ts";
import { explainLatency } from "../../bench/quorum/explain-latency.ts";
import { estimateChange, sideOf } from "../../bench/quorum/noise.ts";
import type { Results, Run } from "../../bench/quorum/results.ts";
import { summaryMarkdown } from "../../bench/quorum/summary.ts";
import { staleTable } from "../../bench/quorum/tables.ts";
import { terminalReport } from "../../bench/quorum/terminal.ts";
import { at, results, run } from "../support/quorum-results.ts";
import { createSeededRandom } from "../support/seeded-random.ts";

type Case = [name: string, results: Results, says: string[], omits: string[]];

const FEW = { series: "few-clients", clients: 5 } as const;
const TIMED_OUT = { failures: 3, failureKinds: new Map([["504 quorum_timeout", 3]]) };
const BEHIND = { lag: { followers: 2, keys: 7, checkMs: 3 } };
const LONG = { series: "long-delay", clients: 50 } as const;
const RISING = [at(1, 0.6), at(3, 0.85), at(5, 1.1)];

/** Three runs per quorum, whose means are the given one and `spreadMs` above and below it. */
function repeated(meansMs: Record<number, number>, spreadMs = 0.002, fields: Partial<Run> = {}) {
  return Object.entries(meansMs).flatMap(([quorum, meanMs]) =>
    [-1, 0, 1].map((side) => at(Number(quorum), meanMs + side * spreadMs, fields)),
  );
}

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
    results(repeated({ 1: 0.6, 3: 0.85, 5: 1.1 })),
    [
      "rose from 0.60 ms at quorum 1 to 1.10 ms at quorum 5, by 0.50 ms ±",
      ...["with every step", "0.15 ms more", "0.25–0.35 ms above"],
    ],
    ["outweighs", "is queueing", "failed", "inconclusive", "clearer"],
  ],
  [
    "a rise within the noise",
    results(repeated({ 1: 1.5, 3: 1.7, 5: 2 }, 0.3), { repeats: 3 }),
    [
      "inconclusive: the difference of 0.50 ms is within the noise of ± 0.68 ms",
      "--repeats 9",
      "--max-delay 50ms",
    ],
    ["rose", "fell"],
  ],
  [
    "noise in a run with a time limit",
    results(repeated({ 1: 30, 5: 31 }, 5), { seconds: 180, maxDelayMs: 50 }),
    ["inconclusive", "--seconds 540"],
    ["--repeats", "--max-delay"],
  ],
  [
    "single runs",
    results(RISING),
    ["inconclusive: a single run", "--repeats 5"],
    ["rose", "above"],
  ],
  [
    "a clear rise with one step within the noise",
    results(repeated({ 1: 1, 2: 1.05, 5: 2 }, 0.1)),
    ["rose from 1.00 ms", "inconclusive, from quorum 1 to 2.", "rose from quorum 2 to 5."],
    ["every step"],
  ],
  [
    "a clear rise whose steps are all within the noise",
    results(repeated({ 1: 1, 2: 1.2, 3: 1.4 }, 0.1)),
    ["rose from 1.00 ms", "Each single step of the quorum is within the noise", "clearer"],
    [],
  ],
  [
    "a dip within the noise",
    results(repeated({ 1: 0.8, 2: 0.75 }, 0.1)),
    ["inconclusive"],
    ["fell"],
  ],
  ["a dip beyond the noise", results(repeated({ 1: 2, 5: 1 })), ["fell from 2.00 ms"], ["rose"]],
  ["close to theory", results(repeated({ 1: 0.26, 5: 0.86 })), ["within 10% of theory"], ["above"]],
  [
    "close to theory by chance",
    results(repeated({ 1: 0.26, 5: 0.86 }, 0.1)),
    ["from theory is 0.01 ms, which is within the noise, so it is inconclusive"],
    ["within 10%", "above"],
  ],
  ["far from theory", results(repeated({ 1: 9, 5: 12 })), ["8.75–11.2 ms above", "outweighs"], []],
  [
    "an overhead that may be less than the delay",
    results(repeated({ 5: 1.8 }, 0.1)),
    ["0.95 ms above"],
    ["outweighs"],
  ],
  [
    "below theory",
    results(repeated({ 1: 0.1, 5: 1 })),
    ["at quorum 1 is 0.15 ms below theory", "by chance", "at quorum 5 is 0.15 ms above"],
    [],
  ],
  [
    "a smaller gap with few clients",
    results([...repeated({ 1: 1 }), ...repeated({ 1: 0.5 }, 0.002, FEW)]),
    ["the gap is 0.25 ms, so part of it is queueing"],
    [],
  ],
  [
    "a gap with few clients that is smaller only within the noise",
    results([...repeated({ 1: 1 }), ...repeated({ 1: 0.5 }, 0.3, FEW)]),
    ["the part that queueing plays is inconclusive", "clearer"],
    ["is queueing"],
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
    results([...repeated({ 1: 0.3 }), ...repeated({ 5: 0.5 }, 0.002, TIMED_OUT)]),
    [
      "9 of 15 writes failed (9 × 504 quorum_timeout)",
      "quorum 5 is 0.35 ms below theory: writes that",
    ],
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
    [
      "matched the leader in 3 of 3 runs",
      "Only quorum 5 guarantees",
      "inconclusive",
      "--max-delay 50ms",
      "All 6 nodes are equal",
    ],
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
  [
    "lag that only the long delay shows",
    finished(results([at(1, 1), at(1, 170, { ...LONG, ...BEHIND })], { longDelayMs: 1_000 })),
    [
      "0.1–1 ms, right after the last write, every",
      "0–1000 ms, right after the last write, at least one",
      "replication lag",
    ],
    ["--max-delay"],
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

  test("judge the long delay by its own runs and theory", () => {
    const runs = [...repeated({ 1: 1.5, 5: 1.6 }, 0.3), ...repeated({ 1: 170, 5: 835 }, 2, LONG)];
    for (const report of reports(results(runs, { longDelayMs: 1_000 }))) {
      expect(report.replaceAll("\n", " ")).toMatch(
        /1.60 ms at quorum 5. This is inconclusive.*rose from 170 ms.*reaching 833 ms.*within 10%/,
      );
    }
  });

  test("give the long delay only advice that can help it", () => {
    const textsOf = (spreadMs: number) => {
      const three = repeated({ 1: 172, 5: 842 }, spreadMs, LONG);
      const runs = [...repeated({ 1: 0.6, 5: 1.1 }), ...three, ...three];
      const all = reports(results(runs, { longDelayMs: 1_000, seconds: 180 }));
      return all.map((report) => report.replaceAll("\n", " "));
    };
    for (const text of textsOf(20)) {
      expect(text).toContain("so measurement and theory agree.");
      expect(text).not.toContain("For a clearer result");
    }
    for (const text of textsOf(100)) {
      expect(text).toMatch(/it is inconclusive.*--max-delay 1000ms --writes 1000/);
      expect(text).not.toContain("--seconds");
    }
  });

  test("scale the table of stale reads to the delay", () => {
    const staleReads = [{ quorum: 1, sinceMs: 70, stale: true }];
    const { head, rows } = staleTable({ ...results([], { maxDelayMs: 200 }), staleReads });
    expect(head[3]).toBe("60–120 ms");
    expect(String(rows[0]?.[3])).toStartWith("100.0%");
  });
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
