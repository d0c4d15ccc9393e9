/** How a checkpoint sorts rows into B-tree order, a few at a time. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { CheckpointBacklog } from "#core/storage/log/checkpoint-backlog.ts";
import {
  type CheckpointStep,
  checkpointSteps,
  checkpointWeight,
} from "#core/storage/log/checkpoint-steps.ts";
import { forAll } from "../../../support/runner/for-all.ts";

function backlogOf(groups: ReadonlyMap<number, Iterable<string>>): CheckpointBacklog {
  const backlog = new CheckpointBacklog();
  for (const [group, keys] of groups) {
    backlog.add([{ group, entries: [], record: undefined, forgotten: [...keys] }]);
  }
  return backlog;
}

function keysOf(steps: readonly CheckpointStep[], group: number): string[] {
  return steps.filter((step) => step.group === group).flatMap(({ keys }) => keys);
}

test("every key of every group appears once and in order, with the estimated work", async () => {
  const keys = fc.uniqueArray(fc.string({ maxLength: 4 }), { maxLength: 700, size: "max" });
  await forAll(50, [keys, keys], (one, two) => {
    const groups = new Map([one, two].map((group, index) => [index + 3, group]));
    const backlog = backlogOf(groups);
    const steps = [...checkpointSteps(backlog.rows)];
    for (const [group, expected] of groups) {
      expect(keysOf(steps, group)).toEqual([...expected].sort());
    }
    const weight = steps.reduce((sum, step) => sum + step.weight, 0);
    expect(weight).toBe(checkpointWeight(backlog));
  });
});

test("no step does much more than its share, whatever the order of the keys", () => {
  const count = 128 * 160;
  const inOrder = Array.from({ length: count }, (_, index) => String(index).padStart(6, "0"));
  const scattered = inOrder.map((_, index) => Bun.hash(String(index)).toString(16));
  const prefixed = scattered.map((key) => key.padStart(200, "prefix:"));
  const byTurns = inOrder.map((key, index) => `user${index % 64}-${key}`);
  for (const keys of [inOrder, inOrder.toReversed(), scattered, prefixed, byTurns]) {
    const steps = [...checkpointSteps(backlogOf(new Map([[1, keys]])).rows)];
    expect(Math.max(...steps.map((step) => step.keys.length))).toBeLessThanOrEqual(256);
    // A commit would take all steps without a weight at once.
    expect(steps.filter(({ weight }) => weight === 0)).toEqual([]);
    // There are also not many more steps than necessary.
    expect(steps.filter((step) => step.keys.length > 0).length).toBeLessThan(2 * 160);
    expect(keysOf(steps, 1)).toEqual([...keys].sort());
  }
});

test("no step has much more data than one large value", () => {
  const backlog = new CheckpointBacklog();
  const entries = Array.from({ length: 300 }, (_, index) => ({
    key: `key${index}`,
    value: "x".repeat(50_000),
    epoch: 1,
    sequence: index + 1,
  }));
  backlog.add([{ group: 0, forgotten: [], entries, record: undefined }]);
  const steps = [...checkpointSteps(backlog.rows)];
  expect(Math.max(...steps.map((step) => step.keys.length))).toBe(3);
  expect(keysOf(steps, 0)).toHaveLength(300);
});
