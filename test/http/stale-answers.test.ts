/** The warnings in a follower's responses while it has no contact with a leader. */
import { expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { createApp } from "#server/http/app.ts";
import { startWithKey } from "../support/in-process/memory-cluster.ts";

const SETTINGS = { maxValueBytes: 1024, pendingBytes: 1024, forwardTimeoutMs: 1_000, version: "1" };

test("every response has a staleness warning until there is a leader again", async () => {
  const group = await startWithKey({ followers: 2, writeQuorum: 1 });
  const { service } = group.follower(0);
  const app = createApp({ service, logger: silentLogger, ...SETTINGS });
  const ask = async (path: string, headers: Record<string, string> = {}) =>
    await app.fetch(new Request(`http://follower${path}`, { headers }));
  const etag = (await ask("/kv/key")).headers.get("etag") ?? "";
  const warnings = async () => {
    const answers = [
      ...[await ask("/kv/key"), await ask("/kv/key", { "if-none-match": etag })],
      ...[await ask("/kv/none"), await ask("/kv"), await ask("/status")],
    ];
    expect(answers.map(({ status }) => status)).toEqual([200, 304, 404, 200, 200]);
    return new Set(answers.map(({ headers }) => headers.get("warning")));
  };
  expect(await warnings()).toEqual(new Set([null]));
  group.leader.stop();
  await group.clock.advance(5_000);
  expect(await warnings()).toEqual(new Set([`110 kvnode "${service.warning}"`]));
  group.leader.start();
  await group.untilHolds(() => service.warning === undefined);
  expect((await ask("/kv/key")).headers.get("warning")).toBeNull();
});
