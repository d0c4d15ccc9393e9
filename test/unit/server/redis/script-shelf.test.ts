import { expect, test } from "bun:test";
import { ScriptShelf } from "#server/redis/scripts/shelf.ts";

test("a million different scripts stay within the limits, and evict none that is in use", () => {
  const shelf = new ScriptShelf({ scripts: 100, bytes: 10_000 });
  shelf.add({ sha: "busy", source: "return 1" });
  for (let index = 0; index < 1_000_000; index++) {
    if (index % 50 === 0 && shelf.get("busy") === undefined) break;
    shelf.add({ sha: String(index), source: "return 2" });
  }
  expect(shelf.get("busy")).toBeDefined();
  expect(shelf.get("999999")).toBeDefined();
  expect([shelf.size, shelf.bytes]).toEqual([100, 800]);
  shelf.add({ sha: "large", source: "x".repeat(9_990) });
  expect([shelf.size, shelf.bytes]).toEqual([2, 9_998]);
});

test.each([10, 900])("a flood of scripts of %d bytes evicts none of another owner", (bytes) => {
  const shelf = new ScriptShelf({ scripts: 100, bytes: 10_000 });
  shelf.add({ sha: "rare", source: "return 1" }, "shop/");
  for (let index = 0; index < 1_000; index++) {
    shelf.add({ sha: String(index), source: "x".repeat(bytes) }, "blog/");
  }
  expect(shelf.get("rare")).toBeDefined();
  expect(shelf.bytes).toBeLessThanOrEqual(10_000);
});
