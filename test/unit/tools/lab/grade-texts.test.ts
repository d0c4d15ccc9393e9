/** The verdict and the advice of `kvnode grade`, and how it reads a reply. */
import { expect, test } from "bun:test";
import { outcomeOf } from "#tools/lab/grade/exchange.ts";
import { Findings, type Grade, verdictOf } from "#tools/lab/grade/findings.ts";
import { noteOnLatency } from "#tools/lab/grade/latency.ts";

test.each([
  ["pass", "pass", "kept", "All required checks pass."],
  ["pass", "fail", "kept", "All required checks pass. Optional checks that fail: keys."],
  ["pass", "undecided", "kept", "All required checks pass."],
  ["undecided", "pass", "open", "No required check fails. Undecided: quorum."],
  ["fail", "pass", "broken", "Not passed. Required checks that fail: quorum."],
] as const)(
  "the verdict for a required %s and an optional %s",
  (required, optional, tone, text) => {
    const checks = [
      { name: "quorum", required: true, result: required, summary: "", evidence: [] },
      { name: "keys", required: false, result: optional, summary: "", evidence: [] },
    ];
    const grade: Grade = { checks, assumptions: [], notes: [], latency: [] };
    expect(verdictOf(grade)).toEqual({ tone, text });
  },
);

test("only a mean latency that is far from the theory gets a note", () => {
  const noteFor = (meanMs: number) =>
    noteOnLatency([{ quorum: 3, writes: 100, meanMs, theoryMs: 500 }], 1_000);
  expect(noteFor(540)).toBeUndefined();
  expect(noteFor(1_200)).toMatch(/^At quorum 3, .* predicts 500 ms\. Sends may be queuing/);
  expect(noteFor(4)).toContain("check that each send is delayed");
});

test("an undecided check asks only for the faults that are not available", () => {
  const findings = new Findings();
  expect(findings.summaryOf("quorum")).toContain("--freeze");
  findings.faults = ["freeze"];
  const { checks } = findings.toGrade("");
  const asking = checks.filter(({ summary }) => /--freeze|--kill/.test(summary));
  expect(asking.map(({ name }) => name)).toEqual(["catch-up"]);
});

test.each(["status", "message", "detail"])("a reply's %s may be any object", (field) => {
  const text = JSON.stringify({ [field]: { toString: 1 } });
  expect(outcomeOf({ status: 200, text, tookMs: 1, shown: "" })).toBe("ok");
});

test("a grader that starts over keeps no conclusion about the followers", () => {
  const findings = new Findings();
  findings.hidesWrites = true;
  findings.hasTriedDeadFollowers = true;
  findings.startOver();
  expect(findings).toMatchObject({ hidesWrites: false, hasTriedDeadFollowers: false });
});
