/** The console's routes, permissions, traffic rates and layout. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { axisTop } from "#server/console/parts/scale.ts";
import { layOut } from "#server/console/picture/layout.ts";
import { denialOf } from "#server/console/shell/permissions.ts";
import { hrefOf, routeOf } from "#server/console/shell/route.ts";
import { TrafficHistory } from "#server/console/shell/traffic.ts";

describe("a route", () => {
  test("carries any key, and keeps delimiters readable", async () => {
    expect(hrefOf("keys", { key: "user/1:a", prefix: undefined })).toBe("#/keys?key=user/1:a");
    await fc.assert(
      fc.property(fc.string({ unit: "binary" }), (key) => {
        const { hash } = new URL(hrefOf("keys", { key }), "http://node");
        expect(routeOf(hash, "lab")).toEqual({ view: "keys", parameters: { key } });
      }),
    );
  });

  test.each(["", "#", "#/", "#/nothing?a=1", "#%zz"])("%p leads to the first view", (hash) => {
    expect(routeOf(hash, "lab").view).toBe("lab");
  });
});

test.each([
  ["read", "", "status"],
  ["write", "", "status write"],
  ["admin", "", "status write admin"],
  ["write", "app/", "write"],
] as const)("the role %s with the prefix %p allows: %s", (role, prefix, allowed) => {
  const all = ["status", "write", "admin"] as const;
  const token = { name: "t", role, prefix };
  expect(all.filter((needs) => !denialOf(token, needs)).join(" ")).toBe(allowed);
});

describe("the traffic history", () => {
  const node = (name: string, requests: number) => {
    const reads = { hits: requests / 4, misses: requests / 10 };
    const traffic = { requests, writes: requests / 2, writeMs: requests, ...reads };
    return { name, traffic, evictedKeys: requests / 20 };
  };

  test("adds up the nodes, except those that are new, silent or restarted", () => {
    const history = new TrafficHistory();
    history.add([node("a", 100), node("b", 100), node("c", 100), node("d", 100)], 0);
    const silent = { name: "d", traffic: null, evictedKeys: null };
    history.add([node("a", 300), node("b", 300), node("c", 4), silent, node("e", 900)], 2_000);
    const cache = { hitsPerSecond: 50, missesPerSecond: 20, evictionsPerSecond: 10 };
    expect(history.rates).toEqual([
      { atMs: 2_000, requestsPerSecond: 200, writesPerSecond: 100, writeMs: 2, ...cache },
    ]);
  });

  test("keeps two minutes, and has no latency without writes", () => {
    const history = new TrafficHistory();
    for (let second = 0; second < 500; second++) history.add([node("a", 2)], second * 1_000);
    expect(history.rates).toHaveLength(121);
    expect(history.rates.at(-1)?.writeMs).toBeUndefined();
  });

  test("has round axes", () => {
    expect([1, 1.1, 37, 500, 5_001].map(axisTop)).toEqual([1, 2, 50, 500, 10_000]);
  });
});

test("the boxes of a picture stay inside it and never overlap", () => {
  const faults: string[] = [];
  for (const width of [288, 332, 559, 560, 700, 802, 1_366]) {
    for (let nodes = 1; nodes <= 40; nodes++) {
      const { centers, box, height } = layOut(nodes, width, 92);
      const isOutside = centers.some(
        ({ x, y }) =>
          Math.abs(x - width / 2) > (width - box.width) / 2 + 1 ||
          Math.abs(y - height / 2) > (height - box.height) / 2 + 1,
      );
      const overlaps = centers.some((one, at) =>
        centers
          .slice(at + 1)
          .some(({ x, y }) => Math.abs(x - one.x) < box.width && Math.abs(y - one.y) < box.height),
      );
      if (isOutside || overlaps) faults.push(`${nodes} nodes in ${width} px`);
    }
  }
  expect(faults).toEqual([]);
});
