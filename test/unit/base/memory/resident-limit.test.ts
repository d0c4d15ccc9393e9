import { expect, test } from "bun:test";
import { ResidentLimit } from "#base/memory/resident-limit.ts";

/** A process with a limit of 100 bytes, whose collections leave `liveBytes`. */
function processWith(liveBytes: number) {
  const state = { residentBytes: 0, collections: 0 };
  const limit = new ResidentLimit({
    limitBytes: 100,
    residentBytes: () => state.residentBytes,
    collect() {
      state.residentBytes = liveBytes;
      state.collections += 1;
    },
  });
  const growTo = (residentBytes: number, droppedBytes = 0) => {
    state.residentBytes = residentBytes;
    limit.check(droppedBytes);
    return state.collections;
  };
  return growTo;
}

test("memory is collected each time it is well above the limit", () => {
  const growTo = processWith(90);
  expect([growTo(105), growTo(115), growTo(115)]).toEqual([0, 1, 2]);
});

test("a futile collection is repeated only when memory has grown or was dropped", () => {
  const growTo = processWith(200);
  expect([growTo(210), growTo(210), growTo(220)]).toEqual([1, 1, 2]);
  expect([growTo(200), growTo(200, 50)]).toEqual([2, 3]);
});

test("the limit applies again once memory has fallen", () => {
  const growTo = processWith(200);
  expect([growTo(210), growTo(90), growTo(115)]).toEqual([1, 1, 2]);
});
