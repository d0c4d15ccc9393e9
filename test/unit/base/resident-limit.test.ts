import { expect, test } from "bun:test";
import { ResidentLimit } from "../../../src/base/resident-limit.ts";

/** A process with a limit of 100 bytes, whose collections take 10 ms and leave `liveBytes`. */
function processWith(liveBytes: number) {
  const state = { nowMs: 0, residentBytes: 0, collections: 0 };
  const limit = new ResidentLimit({
    limitBytes: 100,
    clock: { nowMs: () => state.nowMs },
    residentBytes: () => state.residentBytes,
    collect() {
      state.nowMs += 10;
      state.residentBytes = liveBytes;
      state.collections += 1;
    },
  });
  const growTo = (residentBytes: number, afterMs = 0) => {
    Object.assign(state, { residentBytes, nowMs: state.nowMs + afterMs });
    limit.check();
    return state.collections;
  };
  return growTo;
}

test("memory is collected each time it is well above the limit", () => {
  const growTo = processWith(90);
  expect([growTo(105), growTo(115), growTo(115)]).toEqual([0, 1, 2]);
});

test("a collection that frees too little is repeated after a short pause", () => {
  const growTo = processWith(112);
  expect([growTo(115), growTo(120, 20), growTo(120, 20)]).toEqual([1, 1, 2]);
});

test("a process whose data exceeds the limit collects only rarely", () => {
  const growTo = processWith(200);
  for (let attempt = 1; attempt <= 10; attempt++) expect(growTo(210, 50)).toBe(attempt);
  expect([growTo(220, 500), growTo(220, 500)]).toEqual([10, 11]);
});
