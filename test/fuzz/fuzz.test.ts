/** A short run of `npm run fuzz` with a new seed each time, and tests of the fuzzer's own parts. */
import { describe, expect, test } from "bun:test";
import { UsageError } from "../support/runner/script.ts";
import { SEED } from "../support/runner/seed.ts";
import { hasGrown, MemoryRecord } from "./memory-trend.ts";
import { readOptions } from "./options.ts";
import { parseAnswers } from "./raw-answers.ts";
import { fuzz } from "./run.ts";

/** Limited by time rather than count, because the machine may be busy. */
const SHORT = {
  requests: 1_500,
  frames: 6_000,
  settings: 500,
  files: 500,
  payloads: 500,
  minutes: 4 / 60,
  laps: 1,
  shrinkMsMax: 15_000,
};

test("nodes survive arbitrary input, refuse it with a message and keep their data", async () => {
  const seed = SEED;
  const result = await fuzz({ ...SHORT, seed }, { progress: () => {} });
  expect({ seed, failures: result.failures }).toEqual({ seed, failures: [] });
  expect(result.outcomes.get("500")).toBeUndefined();
  // However short the run, something was sent and something was refused.
  expect(result.requests).toBeGreaterThan(0);
  expect(result.frames).toBeGreaterThan(0);
  expect(result.outcomes.get("400")).toBeGreaterThan(0);
});

describe("memory tracking", () => {
  const record = (...sizes: readonly number[]) => {
    const memory = new MemoryRecord();
    sizes.forEach((rss, lap) => {
      for (const noise of [0.9, 1, 1.1]) {
        memory.add(lap, new Map([["leader", { rss: rss * noise * 1024 ** 2, heap: 0 }]]));
      }
    });
    return memory.trends().filter(hasGrown);
  };

  test("does not count the warm-up", () => {
    expect(record(50, 300, 290, 310)).toEqual([]);
  });

  test("detects continuous growth", () => {
    expect(record(100, 200, 400, 800)).toMatchObject([{ node: "leader", what: "rss" }]);
  });
});

describe("responses on a raw connection", () => {
  const parse = (text: string, head = false) =>
    parseAnswers(Buffer.from(text), head).map(({ status, body }) => [status, body]);

  test("are parsed one by one, skipping interim responses", () => {
    const chunked =
      "HTTP/1.1 404 No\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
    const sized = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
    expect(parse(`HTTP/1.1 100 Continue\r\n\r\n${sized}${chunked}${sized}`)).toEqual([
      [200, "{}"],
      [404, "abc"],
      [200, "{}"],
    ]);
  });

  test("count only when they are complete", () => {
    expect(parse("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}")).toEqual([]);
    expect(parse("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n")).toEqual(
      [],
    );
    expect(parse("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n", true)).toEqual([[200, ""]]);
  });
});

describe("the options", () => {
  test("are parsed strictly", () => {
    expect(readOptions(["--requests", "10", "--seed", "3"])).toMatchObject({
      requests: 10,
      seed: 3,
    });
    for (const wrong of [["--frames", "-1"], ["--requests", "many"], ["--seeds", "1"], ["x"]]) {
      expect(() => readOptions(wrong)).toThrow(UsageError);
    }
  });
});
