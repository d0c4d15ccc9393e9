/** `GET /backup?follow=true` over HTTP. test/unit/core/watching has the rules for its marks. */
import { afterAll, expect, test } from "bun:test";
import { linesOf } from "#base/net/lines.ts";
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const cluster = await startHttpWorkers({ workers: 1, partitions: 2 });
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

/** Reads the stream up to its first mark. */
async function untilMark(url: string, query = "") {
  const { body } = await fetch(`${url}/backup?follow=true${query}`);
  const read: unknown[] = [];
  for await (const lines of linesOf(body ?? [])) {
    for (const line of lines.filter((it) => it !== "")) {
      if (isMarkLine(line)) return { lines: read, mark: JSON.parse(line) as Mark };
      read.push(JSON.parse(line));
    }
  }
  throw new Error("the stream ended without a mark");
}

test("a follower forwards the stream, which starts with a base and resumes without", async () => {
  const { url } = group.leader;
  const follower = group.followers[0]!.url;
  const { groupId } = (await call("GET", `${url}/status`)).body;
  const head = { kvnode: "changes", format: 1, group: groupId };
  const first = await call("PUT", `${url}/kv/a`, { value: 1 });
  const { lines, mark } = await untilMark(follower);
  const { version } = first.body;
  expect(lines).toEqual([head, { reset: true }, { key: "a", value: 1, version }]);

  await call("DELETE", `${url}/kv/a`);
  await call("PUT", `${url}/kv/b`, { value: 2, ttl: "1h" });
  const resumed = await untilMark(follower, `&after=${mark.position}&at=${mark.at}`);
  const expiry = { unixMs: expect.any(Number), ends: expect.any(Number) };
  const b = { key: "b", value: 2, ...expiry, version: expect.any(String) };
  expect(resumed.lines).toEqual([head, { key: "a" }, b]);
  expect(resumed.mark.late).toBeTrue();
});

test("a partitioned cluster refuses to be followed", async () => {
  const { status, body } = await call("GET", `${cluster.workers[0]!.url}/backup?follow=true`);
  expect([status, body.message]).toEqual([400, expect.stringContaining("partitioned cluster")]);
});

test.each([
  ["follow=true&level=local", "level"],
  ["follow=true&after=abc.1", "at"],
  ["follow=true&at=5", "after"],
  ["follow=true&after=nonsense&at=5", "after"],
  ["after=abc.1&at=5", "after"],
])("?%s is refused for its %s", async (query, field) => {
  const { status, body } = await call("GET", `${group.leader.url}/backup?${query}`);
  expect([status, body.field]).toEqual([400, field]);
});
