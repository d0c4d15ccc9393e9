/** The sequence of requests in a workload, and their targets. */
import { describe, expect, onTestFinished, test } from "bun:test";
import type { Operation, Protocol } from "../../bench/load/protocol.ts";
import { kvnode } from "../../bench/load/protocols/kvnode.ts";
import { runRoutedLoop } from "../../bench/load/routed-loop.ts";
import { keyOf, valueFor, Workload } from "../../bench/load/workload.ts";

const KVNODE = kvnode();

/** Encodes each operation as JSON, so that the tests can read it back. */
const PLAIN: Protocol = {
  encode: (operation: Operation) => Buffer.from(JSON.stringify(operation)),
  codec: () => KVNODE.codec(),
};

const operationAt = (workload: Workload, index: number) =>
  JSON.parse(Buffer.from(workload.request(index)).toString()) as Operation;

const FIRST = Array.from({ length: 20_000 }, (_, index) => index);

describe("a workload", () => {
  test("has keys and values of fixed length", () => {
    expect(new Set([0, 9, 12_345].map((number) => keyOf(number).length)).size).toBe(1);
    expect([1, 16, 1024].map((bytes) => valueFor(123, bytes).length)).toEqual([1, 16, 1024]);
  });

  test("fills with each key once, in order", () => {
    const spec = { keys: 50, valueBytes: 10, fill: true, readShare: 1 };
    const workload = new Workload(spec, { protocol: PLAIN, targets: 3 });
    const operations = FIRST.slice(0, 50).map((index) => operationAt(workload, index));
    expect(operations.map(({ key }) => key)).toEqual(operations.map((_, index) => keyOf(index)));
    expect(operations.every(({ kind }) => kind === "put")).toBe(true);
  });

  test("has the configured share of reads and uses all keys evenly", () => {
    const spec = { keys: 100, valueBytes: 10, readShare: 0.9 };
    const workload = new Workload(spec, { protocol: PLAIN, targets: 1 });
    const reads = FIRST.filter((index) => workload.reads(index));
    // The standard deviation of the share is 0.002 for this many requests.
    expect(Math.abs(reads.length / FIRST.length - 0.9)).toBeLessThan(0.01);
    const counts = new Map<string, number>();
    for (const index of FIRST) {
      const { kind, key } = operationAt(workload, index);
      expect(kind === "get").toBe(workload.reads(index));
      counts.set(key, (counts.get(key) ?? 0) + 1);
    }
    // The expected count per key is 200, with a standard deviation of 14.
    expect(counts.size).toBe(100);
    expect(Math.min(...counts.values())).toBeGreaterThan(130);
    expect(Math.max(...counts.values())).toBeLessThan(270);
  });

  test("sends writes to the first target, and can spread reads over all targets", () => {
    for (const reads of ["first", "spread"] as const) {
      const spec = { keys: 100, valueBytes: 10, readShare: 0.5, reads };
      const workload = new Workload(spec, { protocol: PLAIN, targets: 3 });
      const ofReads = [0, 0, 0];
      for (const index of FIRST) {
        const target = workload.target(index);
        if (workload.reads(index)) ofReads[target] = (ofReads[target] ?? 0) + 1;
        else expect(target).toBe(0);
      }
      const least = Math.min(...ofReads);
      if (reads === "first") expect(least).toBe(0);
      else expect(least).toBeGreaterThan(3_000);
    }
  });
});

describe("the loop over several targets", () => {
  function serve(seen: string[]): { hostname: string; port: number } {
    const server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch(request) {
        seen.push(request.method);
        return Response.json({});
      },
    });
    onTestFinished(() => void server.stop(true));
    return { hostname: "127.0.0.1", port: server.port ?? 0 };
  }

  test("sends each request to its target", async () => {
    const seen: string[][] = [[], [], []];
    const spec = { keys: 20, valueBytes: 10, readShare: 0.8, reads: "spread" } as const;
    const workload = new Workload(spec, { protocol: KVNODE, targets: 3 });
    const record = await runRoutedLoop({
      targets: seen.map(serve),
      clients: 5,
      requests: 600,
      codec: () => KVNODE.codec(),
      request: (index) => workload.request(index),
      route: (index) => workload.target(index),
    });
    expect(record.requests).toBe(600);
    const writes = FIRST.slice(0, 600).filter((index) => !workload.reads(index));
    expect(seen[0]?.filter((method) => method === "PUT")).toHaveLength(writes.length);
    expect([...(seen[1] ?? []), ...(seen[2] ?? [])].every((method) => method === "GET")).toBe(true);
    expect(seen.flat()).toHaveLength(600);
    expect(Math.min(...seen.map((of) => of.length))).toBeGreaterThan(100);
  });
});
