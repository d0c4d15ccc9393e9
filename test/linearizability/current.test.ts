import { expect, test } from "bun:test";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { findStaleReads } from "./current.ts";

function at(startMs: number, kind: Operation["kind"], value?: string, more = {}): Operation {
  const times = { invokedAtMs: startMs, returnedAtMs: startMs + 5 };
  return { client: 0, key: "a", kind, value, outcome: "ok", ...times, ...more };
}

const FIRST = at(0, "write", "1");

test.each([
  ["an overwritten value", [at(10, "write", "2"), at(20, "read", "1")], 1],
  ["a deleted value", [at(10, "delete"), at(20, "read", "1")], 1],
  ["nothing after a write", [at(20, "read")], 1],
  ["a refused value", [at(10, "write", "2", { outcome: "refused" }), at(20, "read", "2")], 1],
  ["the old value during a write", [at(10, "write", "2"), at(12, "read", "1")], 0],
  ["nothing after a delete", [at(10, "delete"), at(20, "read")], 0],
  ["a value in doubt", [at(10, "write", "2", { outcome: "unknown" }), at(20, "read", "2")], 0],
])("a read of %s is judged correctly", (_, rest, stale) => {
  expect(findStaleReads([FIRST, ...rest])).toHaveLength(stale);
});
