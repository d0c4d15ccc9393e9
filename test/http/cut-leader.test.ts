/** On a leader that was just cut off, every failed write reports its outcome. */
import { beforeEach, describe, expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { createApp } from "#server/http/app.ts";
import { type MemoryCluster, startMemoryCluster } from "../support/in-process/memory-cluster.ts";

let group: MemoryCluster;

beforeEach(async () => {
  group = await startMemoryCluster({ followers: 2, writeQuorum: 1, replicationTimeoutMs: 1_000 });
  await group.outcome(group.write("present", "1"));
  group.stall(0, 1);
});

async function ask(method: string, path: string, body?: unknown) {
  const { fetch } = createApp({
    service: group.leader.service,
    logger: silentLogger,
    maxValueBytes: 1024,
    pendingBytes: 1024,
    forwardTimeoutMs: 100,
    version: "0",
  });
  const text = body === undefined ? null : JSON.stringify(body);
  const answered = fetch(new Request(`http://leader${path}`, { method, body: text }));
  const answer = await group.outcome(Promise.resolve(answered));
  const parsed = (await answer.json()) as Record<string, unknown>;
  return { status: answer.status, body: parsed };
}

describe("a write on a leader that was just cut off is indeterminate", () => {
  test.each([
    ["DELETE", "/kv/absent", undefined],
    ["DELETE", "/kv/present", undefined],
    ["PUT", "/kv/absent", { value: 2 }],
    ["PATCH", "/config", { writeQuorum: 0 }],
  ])("%s %s", async (method, path, body) => {
    const answer = await ask(method, path, body);
    expect(answer).toMatchObject({
      status: 504,
      body: { error: "quorum_timeout", outcome: "indeterminate" },
    });
  });

  test("every kind of write is indeterminate if the leader also stops", async () => {
    const answers = [
      ask("DELETE", "/kv/absent"),
      ask("DELETE", "/kv/present"),
      ask("PATCH", "/config", { writeQuorum: 0 }),
    ];
    await group.clock.advance(100);
    group.leader.stop();
    for (const { status, body } of await Promise.all(answers)) {
      expect([503, 504]).toContain(status);
      expect(body.outcome).toBe(status === 503 ? "refused" : "indeterminate");
    }
  });
});

test("a failed read has no outcome, because it changes nothing", async () => {
  const { status, body } = await ask("GET", "/kv/absent?level=linearizable");
  expect(status).toBe(504);
  expect(body).not.toHaveProperty("outcome");
});
