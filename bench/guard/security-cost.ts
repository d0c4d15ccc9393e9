/** What TLS, tokens and the secret cost: writes of one build with them, beside those without. */
import { createSecurity } from "../cluster/security.ts";
import { factLines, markdownTable, terminalTable } from "../runner/tables.ts";
import type { Build, Builds } from "./builds.ts";
import { compare, pairRows, type Results, ratioRows } from "./comparison.ts";
import { describePoint } from "./point.ts";

/** Of the plain throughput, at least. */
const WANTED = 0.8;

const HEAD = ["load", "plain /s", "secured /s", "ratio", "95 % interval", `${WANTED} or more`];
const EXPLANATION =
  "Secured: TLS to clients and between nodes, a token with each write, and PEER_SECRET. " +
  "Connections are kept. The driver encrypts on the same machine.";

/** The same build twice: `current` is secured and `other` is plain. */
export function securedAndPlain(build: Build, directory: string): Builds {
  const security = createSecurity(directory);
  return { current: { ...build, name: `${build.name}, secured`, security }, other: build };
}

/** Its part of the report; `missed` where a whole interval lies below what is wanted. */
export function reportSecurityCost(results: Results) {
  const lines = compare(results).filter(({ measure }) => measure === "perSecond");
  const rows = lines.map(({ point, other, current, seen: { ratio, low, high } }) => [
    ...[describePoint(point), other.toFixed(0), current.toFixed(0), ratio.toFixed(3)],
    `${low.toFixed(3)} – ${high.toFixed(3)}`,
    low >= WANTED ? "yes" : high < WANTED ? "no" : "not decided",
  ]);
  const { disk, pairs, sliceMs } = results.options;
  const sides = ["left", "right", "right", "right", "left", "left"] as const;
  return {
    csv: { "security-pairs": pairRows(results), "security-ratios": ratioRows(results) },
    text: `${terminalTable(HEAD, rows, sides)}\n${EXPLANATION}`,
    summary: [
      ...["# What does security cost?", "", ...markdownTable(HEAD, rows), "", EXPLANATION, ""],
      `- \`${results.builds.other.name}\`, 1 leader, 5 followers, write quorum 3, ` +
        `${disk === undefined ? "in memory" : "on disk"}; ${pairs} pairs of ${sliceMs} ms slices`,
      ...[...factLines(results.environment), ""],
    ].join("\n"),
    missed: lines.some(({ seen }) => seen.high < WANTED),
  };
}
