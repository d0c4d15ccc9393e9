/** What the page says and draws of one write, for every way that it can go. */
import { expect, test } from "bun:test";
import type { SeenCopy, SeenWrite } from "../../../src/api/write-trace.ts";
import { findAll, textOf } from "../../../src/ui/tree.ts";
import { WriteTracePoller } from "../../../src/ui/write-trace.ts";
import { writeTraceCard } from "../../../src/ui/write-trace-view.ts";

const copy = (node: string, delayMs: number, confirmed = true): SeenCopy => ({
  ...{ node, delayMs, leftMs: delayMs },
  arrivedMs: confirmed ? delayMs + 1 : null,
  heldMs: confirmed ? delayMs + 2 : null,
  confirmedMs: confirmed ? delayMs + 3 : null,
});
const AWAY = { delayMs: null, leftMs: null, arrivedMs: null, heldMs: null, confirmedMs: null };

const WRITE: SeenWrite = {
  ...{ key: "k", version: "1.2", required: 2, minDelay: "0ms", maxDelay: "40ms" },
  ...{ storedMs: 1, answeredMs: 13, releasedBy: "b" },
  copies: [copy("c", 30), copy("b", 10), copy("a", 5)],
};

async function shown(change: Partial<SeenWrite>): Promise<string> {
  const body = { write: { ...WRITE, ...change } };
  const ask = async () => ({ status: 200, ok: true, text: "", body, ms: 1 });
  const microscope = new WriteTracePoller({ ask, redraw() {} });
  await microscope.observe();
  return textOf(writeTraceCard(microscope, 600));
}

test("copies stand in the order of their confirmations, with theory for the k-th", async () => {
  const text = await shown({});
  expect(text).toContain(
    "the last of them was b's. In theory the 2nd of 3 delays of 0ms–40ms is 20",
  );
  expect(text).toContain("a confirmed 8.0 ms b releases the answer 13 ms c confirmed 33 ms");
});

test("a write without its quorum says who is missing", async () => {
  const copies = [copy("a", 5), copy("b", 10, false), { node: "c", ...AWAY }];
  const text = await shown({ copies, answeredMs: null, releasedBy: null });
  expect(text).toContain("Not answered. 1 follower confirmed it so far, and 2 must.");
  expect(text).toContain("a confirmed 8.0 ms b not yet c was not connected");
});

test("the leader's own disk may be the last, or all that is waited for", async () => {
  const own = { releasedBy: "leader" };
  expect(await shown(own)).toContain("2 followers had confirmed it before the leader's own disk");
  expect(await shown({ ...own, required: 0 })).toContain("only for the leader's own storage");
});

test("without a simulated delay there is no theory, and who came back has caught up", async () => {
  const copies = [
    { ...copy("a", 5), delayMs: null },
    { ...AWAY, node: "b", confirmedMs: 900 },
  ];
  const text = await shown({ copies, releasedBy: "a", required: 1 });
  expect(text).toContain("b caught up 900 ms");
  expect(text).not.toContain("theory");
});

test("one that takes very long does not make all others too small to see", async () => {
  const microscope = new WriteTracePoller({
    ask: async () => {
      const write = { ...WRITE, copies: [copy("a", 5), copy("b", 10), copy("c", 60_000)] };
      return { status: 200, ok: true, text: "", body: { write }, ms: 1 };
    },
    redraw() {},
  });
  await microscope.observe();
  const bars = findAll(writeTraceCard(microscope, 600), ({ attributes }) => {
    return attributes.class === "part-delay";
  });
  const widths = bars.map(({ attributes }) => Number(attributes.width));
  expect(widths[0]).toBeGreaterThan(20);
  expect(Math.max(...widths)).toBeLessThan(600);
});

test("a card without any width yet has no bar of a negative one", async () => {
  const body = { write: WRITE };
  const ask = async () => ({ status: 200, ok: true, text: "", body, ms: 1 });
  const microscope = new WriteTracePoller({ ask, redraw() {} });
  await microscope.observe();
  const bars = findAll(writeTraceCard(microscope, 0), ({ tag }) => tag === "rect");
  const widths = bars.map(({ attributes }) => Number(attributes.width));
  expect(widths.length).toBeGreaterThan(4);
  expect(Math.min(...widths)).toBeGreaterThan(0);
});
