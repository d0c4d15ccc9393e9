/** Whom to start, where partitions can't be written. */
import { expect, test } from "bun:test";
import { adviceOn } from "../../../src/controller/advice.ts";

const workers = (...down: readonly string[]) =>
  ["w1", "w2", "w3", "w4"].map((id) => {
    return { id, status: down.includes(id) ? ("down" as const) : ("up" as const) };
  });
const stuck = (needed: number, ...missing: readonly string[]) => ({ needed, missing });

test.each([
  ["nobody is needed", [stuck(0, "w1"), stuck(0)], workers("w1"), undefined],
  ["one is enough", [stuck(1, "w2", "w3")], workers("w2", "w3"), "Start any one of w2 and w3 with"],
  [
    "partitions miss different ones",
    [stuck(1, "w1", "w2"), stuck(1, "w2", "w3")],
    workers("w1", "w2", "w3"),
    "Start any 2 of w1, w2 and w3 with",
  ],
  ["one is back without its data", [stuck(1, "w2", "w3")], workers("w3"), "Start w3 with"],
  ["all are", [stuck(1, "w2", "w3")], workers(), "w2 and w3 lost their data:"],
])("where %s", (_, partitions, all, said) => {
  const advice = adviceOn(partitions, all);
  if (said === undefined) expect(advice).toBeUndefined();
  else expect(advice).toStartWith(said);
});
