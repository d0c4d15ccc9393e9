import { expect, test } from "bun:test";
import type { Sample } from "#server/contracts/top/sample.ts";
import { linesOf, problemsOf } from "#tools/cli/top/lines.ts";
import { reportOf } from "#tools/cli/top/report.ts";

function load(requests: number, bytesIn = requests, meanMs = 1) {
  return { requests, bytesIn, bytesOut: 0, totalMs: requests * meanMs, maxMs: meanMs };
}

function nodeWith(node: string, ...parts: Partial<Sample>[]) {
  const empty = {
    node,
    ms: 1_000,
    total: load(0),
    keys: [],
    prefixes: [],
    commands: [],
    clients: [],
  };
  return { node, address: `http://${node}`, samples: parts.map((part) => ({ ...empty, ...part })) };
}

const many = <T>(make: (at: number) => T) => Array.from({ length: 50 }, (_, at) => make(at));
const client = (name: string) => ({ protocol: "redis" as const, address: "::1", name, user: "" });

const BUSY = nodeWith("a", {
  keys: [
    { key: "hot", db: 0, ...load(999) },
    ...many((at) => ({ key: `k${at}`, db: 0, ...load(9) })),
  ],
  commands: [
    { command: "EVAL", ...load(1, 1, 80) },
    ...many((at) => ({ command: `C${at}`, ...load(9) })),
  ],
  clients: [
    { ...client("large"), ...load(1, 1e6) },
    ...many((at) => ({ ...client(`c${at}`), ...load(9) })),
  ],
});

test("each node's rate counts for its own time, and only equal rows are merged", () => {
  const keys = [{ key: "k", db: 0, ...load(10) }];
  const report = reportOf(
    [
      nodeWith("a", { keys }, {}),
      nodeWith("b", { ms: 500, keys: [...keys, { key: "k", db: 1, ...load(1) }] }),
    ],
    10,
  );
  expect(report.keys).toMatchObject([
    { db: 0, requests: 20, requestsPerSecond: 5 + 20, meanMs: 1 },
    { db: 1, requests: 1, requestsPerSecond: 2 },
  ]);
});

test("a small terminal still names the hot key, the slow command and the large client", () => {
  const text = linesOf(reportOf([BUSY], 100), { columns: 40, rows: 14 }).join("\n");
  for (const name of ["hot", "EVAL", "large"]) expect(text).toContain(`\n${name} `);
});

test("lines fit the terminal, and names can't control it", () => {
  const evil = `\x1b[2J\x9b\n\t\r\u202e${"長😀".repeat(80)}`;
  const node = nodeWith(evil, {
    keys: [{ key: evil, db: 2, hash: "1", ...load(1e7, 1e12) }],
    prefixes: [{ prefix: evil, db: 0, ...load(1) }],
    clients: [{ ...client(evil), user: evil, ...load(1e4) }],
  });
  const report = reportOf([node, BUSY, { ...nodeWith("down"), problem: evil }], 100);
  for (let columns = 24; columns <= 130; columns++) {
    const rows = 1 + (columns % 40);
    const lines = linesOf(report, { columns, rows }, problemsOf(report));
    // biome-ignore lint/suspicious/noControlCharactersInRegex: removes the screen's own colors
    const plain = lines.map((line) => line.replace(/\x1b\[\d+m/g, ""));
    expect(lines.length).toBeLessThanOrEqual(rows);
    expect(plain.filter((line) => Bun.stringWidth(line) > columns)).toEqual([]);
    expect(plain.join("")).not.toMatch(/[\p{Cc}\u202e]/u);
  }
});
