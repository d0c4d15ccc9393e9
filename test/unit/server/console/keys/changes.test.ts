/** How the Keys view follows a watch through gaps, pauses and floods. */
import { afterEach, beforeEach, expect, jest, test } from "bun:test";
import { BUDGET, Changes, ROWS_MAX } from "#server/console/keys/changes.ts";
import type { StreamHandlers } from "#server/console/net/requests.ts";

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

function watching() {
  const open = new Map<string, StreamHandlers>();
  const changes = new Changes((path, _types, handlers) => {
    open.set(path, handlers);
    return () => open.delete(path);
  }, "");
  const told: (string | undefined)[] = [];
  changes.subscribe((key) => told.push(key));
  const send = (type: string, id: string, data = "{}") => {
    for (const { onEvent } of [...open.values()]) onEvent({ type, id, data });
  };
  const put = (number: number, value = "") =>
    send("put", `life.${number}`, JSON.stringify({ key: `k${number}`, value, version: "1.1" }));
  changes.start("k");
  send("caught-up", "life.0");
  return { changes, open, told, send, put, paths: () => [...open.keys()] };
}

test("catching-up adds no row, keeps the position, and marks changes as missed", () => {
  const { changes, send, put, paths } = watching();
  send("catching-up", "");
  expect(changes.state).toBe("catching up");
  put(2);
  send("caught-up", "life.2");
  expect(changes.state).toBe("live");
  expect(changes.rows.map(({ at }) => at)).toEqual([undefined]);

  send("catching-up", "");
  changes.stop();
  changes.start("k");
  expect(paths()).toEqual(["/watch?prefix=k&after=life.2"]);
});

test("a broken stream resumes at its last event", () => {
  const { changes, open, put, paths } = watching();
  put(7);
  for (const { onError } of [...open.values()]) onError();
  expect(changes.state).toBe("lost");
  jest.advanceTimersByTime(1_000);
  expect(paths()).toEqual(["/watch?prefix=k&after=life.7"]);
});

test("a batch is one row, and reports all its keys", () => {
  const { changes, told, send } = watching();
  const keys = [..."abcdefg"];
  send(
    "batch",
    "life.1",
    JSON.stringify({ changes: keys.map((key) => ({ key, version: "1.1" })) }),
  );
  expect(changes.rows.map((row) => [row.changes.length, row.count])).toEqual([[5, 7]]);
  expect(told).toEqual([undefined, ...keys]);
});

test("a reset does not download all keys", () => {
  const { send, paths } = watching();
  send("reset", "life.0");
  expect(paths()).toEqual([]);
  jest.advanceTimersByTime(1_000);
  expect(paths()).toEqual(["/watch?prefix=k&after=now"]);
});

test.each([
  ["many writes", 20_000, ""],
  ["large values", 20, "x".repeat(1024 * 1024)],
])("a flood of %s is sampled, and then everything is read again", (_what, writes, value) => {
  const { changes, told, send, put, paths } = watching();
  for (let number = 1; number <= writes; number++) put(number, value);
  expect(changes.state).toBe("sampling");
  expect(told.length).toBeLessThan(Math.min(writes, 2 * BUDGET));
  expect(changes.rows.length).toBeLessThanOrEqual(ROWS_MAX);
  expect(changes.rows.at(-1)?.count).toBe(0);
  jest.advanceTimersByTime(1_000);
  expect(paths()).toEqual(["/watch?prefix=k&after=now"]);
  send("caught-up", "life.30000");
  expect(told.at(-1)).toBeUndefined();
  jest.advanceTimersByTime(2_000);
  expect(changes.state).toBe("live");
});
