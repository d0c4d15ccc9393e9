/** The text and chart of a write trace, for each possible outcome. */
import { expect, test } from "bun:test";
import type { ObservedReplica, SeenWrite } from "#core/contracts/api/write-trace.ts";
import { waterfall } from "#server/console/lab/quorum/waterfall.ts";
import { summaryOf } from "#server/console/lab/quorum/write-trace.ts";

const copy = (node: string, delayMs: number, confirmed = true): ObservedReplica => ({
  node,
  delayMs,
  leftMs: delayMs,
  arrivedMs: confirmed ? delayMs + 1 : null,
  heldMs: confirmed ? delayMs + 2 : null,
  confirmedMs: confirmed ? delayMs + 3 : null,
});
const AWAY = { delayMs: null, leftMs: null, arrivedMs: null, heldMs: null, confirmedMs: null };

const WRITE: SeenWrite = {
  key: "k",
  version: "1.2",
  required: 2,
  minDelay: "0ms",
  maxDelay: "40ms",
  storedMs: 1,
  answeredMs: 13,
  releasedBy: "b",
  copies: [copy("c", 30), copy("b", 10), copy("a", 5)],
};

function shown(change: Partial<SeenWrite>): string {
  const write = { ...WRITE, ...change };
  const { title, sentence } = summaryOf(write);
  const rows = waterfall(write, 600).rows.map(({ name, label }) => `${name} ${label}`);
  return [title, sentence, ...rows].join(" ");
}

test("followers are sorted by confirmation time, with the expected k-th delay", () => {
  const text = shown({});
  expect(text).toContain(
    "the last came from b. In theory, the 2nd fastest of 3 delays of 0ms–40ms averages 20",
  );
  expect(text).toContain("a confirmed 8.0 ms b completed the quorum 13 ms c confirmed 33 ms");
});

test("a write without its quorum shows which followers are missing", () => {
  const copies = [copy("a", 5), copy("b", 10, false), { node: "c", ...AWAY }];
  const text = shown({ copies, answeredMs: null, releasedBy: null });
  expect(text).toContain("Not acknowledged. Confirmed by 1 follower so far (2 required).");
  expect(text).toContain("a confirmed 8.0 ms b not yet c was not connected");
});

test("the leader's disk can be the last or the only thing that a write waits for", () => {
  const own = { releasedBy: "leader" };
  expect(shown(own)).toContain("2 followers confirmed it before the leader's own disk");
  expect(shown({ ...own, required: 0 })).toContain("only for the leader's own storage");
});

test("shows no theory without a delay, and marks a follower that caught up later", () => {
  const copies = [
    { ...copy("a", 5), delayMs: null },
    { ...AWAY, node: "b", confirmedMs: 900 },
  ];
  const text = shown({ copies, releasedBy: "a", required: 1 });
  expect(text).toContain("b caught up 900 ms");
  expect(text).not.toContain("theor");
});

test("a very slow follower does not shrink the other bars", () => {
  const copies = [copy("a", 5), copy("b", 10), copy("c", 60_000)];
  const parts = waterfall({ ...WRITE, copies }, 600).rows.flatMap((row) => row.parts);
  const widths = parts.filter(({ kind }) => kind === "delay").map(({ width }) => width);
  expect(widths[0]).toBeGreaterThan(20);
  expect(Math.max(...widths)).toBeLessThan(600);
});

test("a card of zero width has no bars of negative width", () => {
  const { rows, right } = waterfall(WRITE, 0);
  const widths = rows.flatMap(({ parts }) => parts.map(({ width }) => width));
  expect(widths.length).toBeGreaterThan(4);
  expect(Math.min(right, ...widths)).toBeGreaterThan(0);
});
