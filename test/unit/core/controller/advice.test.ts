/** The advice on which workers to start when partitions are not writable. */
import { expect, test } from "bun:test";
import { adviceOn } from "#core/controller/partition-status.ts";

const workers = (...down: readonly string[]) =>
  ["w1", "w2", "w3", "w4"].map((id) => {
    return { id, status: down.includes(id) ? ("down" as const) : ("up" as const) };
  });
const stuck = (needed: number, ...missing: readonly string[]) => ({ needed, missing });

test.each([
  ["no worker is needed", [stuck(0, "w1"), stuck(0)], workers("w1"), undefined],
  [
    "one worker is enough",
    [stuck(1, "w2", "w3")],
    workers("w2", "w3"),
    "Start any one of w2 and w3 with",
  ],
  [
    "partitions are missing different workers",
    [stuck(1, "w1", "w2"), stuck(1, "w2", "w3")],
    workers("w1", "w2", "w3"),
    "Start any 2 of w1, w2 and w3 with",
  ],
  ["one worker is back without its data", [stuck(1, "w2", "w3")], workers("w3"), "Start w3 with"],
  [
    "all workers are back without their data",
    [stuck(1, "w2", "w3")],
    workers(),
    "w2 and w3 lost their data:",
  ],
])("where %s", (_, partitions, all, reported) => {
  const advice = adviceOn(partitions, all);
  if (reported === undefined) expect(advice).toBeUndefined();
  else expect(advice).toStartWith(reported);
});
