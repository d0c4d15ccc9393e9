/** The partition map: geometry, kinds of replicas, and screen reader labels. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { PartitionView } from "#core/contracts/api/status.ts";
import {
  describeReplicas,
  indexReplicas,
  layoutStrip,
  partitionAt,
  squares,
} from "#server/console/overview/partition-map.ts";

const DESKTOP = 816;
const PHONE = 315;

function member(id: string, role: string, state = "synced") {
  return { id, address: `http://${id}`, role, state, lagEntries: 0 };
}

describe("the layout of a strip", () => {
  test.each([
    [64, DESKTOP, 64, 1],
    [64, PHONE, 32, 2],
    [1_024, DESKTOP, 128, 8],
    [1_024, PHONE, 48, 22],
    [1, PHONE, 1, 1],
    [12, PHONE, 12, 1],
  ])("%p partitions in %p pixels: %p in a row, %p rows", (partitions, width, columns, rows) => {
    const layout = layoutStrip(partitions, width);
    expect(layout.columns).toBe(columns);
    expect(layout.height / layout.cell).toBe(rows);
  });

  test("stays within its width, and gives every partition its own cell", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 5_000 }),
        fc.integer({ min: 200, max: 2_000 }),
        (many, width) => {
          const layout = layoutStrip(many, width);
          const { cell, columns } = layout;
          expect(layout.width).toBeLessThanOrEqual(width);
          for (const partition of [0, Math.floor(many / 2), many - 1]) {
            const x = ((partition % columns) + 0.5) * cell;
            const y = (Math.floor(partition / columns) + 0.5) * cell;
            expect(partitionAt(layout, x, y)).toBe(partition);
          }
        },
      ),
    );
  });

  test("has no partition outside the strip", () => {
    const layout = layoutStrip(10, PHONE);
    expect(partitionAt(layout, -1, 1)).toBeUndefined();
    expect(partitionAt(layout, layout.width + 1, 1)).toBeUndefined();
    expect(partitionAt(layout, 1, layout.height + 1)).toBeUndefined();
  });

  test("stays compact with the maximum number of partitions", () => {
    expect(layoutStrip(65_536, DESKTOP).height).toBeLessThan(600);
  });
});

describe("a strip", () => {
  const partitions = [
    {
      partition: 0,
      state: "ok",
      members: [member("a", "primary"), member("b", "replica")],
    },
    {
      partition: 1,
      state: "taking over",
      members: [member("b", "primary"), member("a", "replica", "down")],
    },
    { partition: 2, state: "moving", members: [member("a", "learner", "catching up")] },
    { partition: 3, state: "ok", members: [member("a", "away", "unknown")] },
  ] as unknown as PartitionView[];
  const copies = indexReplicas({ partitions });
  const layout = layoutStrip(4, PHONE);

  test.each([
    ["a", "primary: 1 partition, catching up: 1 partition, away or down: 2 partitions"],
    ["b", "primary, taking over: 1 partition, replica: 1 partition"],
    ["c", "no replicas"],
  ])("for worker %p has a screen reader label", (worker, label) => {
    expect(describeReplicas(copies.get(worker) ?? new Map())).toBe(label);
  });

  test("has a square for each replica of a kind", () => {
    expect(squares(layout, "gone", copies.get("a")?.get("gone") ?? []).match(/M/g)).toHaveLength(2);
  });
});
