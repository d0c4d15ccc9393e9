/** The nodes that `kvnode cluster --auto-failover` plans to start. */

import { describe, expect, test } from "bun:test";
import type { GroupNodeSettings } from "#server/config/settings.ts";
import { settingsOf } from "#tools/lab/cluster/node-plan.ts";
import { planAutoFailover } from "#tools/lab/cluster/plan.ts";

type Texts = Readonly<Record<string, string | undefined>>;

function plan(flags: Texts = {}, environment: Texts = {}) {
  const { nodes, settings } = planAutoFailover({
    host: "127.0.0.1",
    port: 8000,
    flags,
    environment,
  });
  return { nodes, settings: settings as GroupNodeSettings };
}

describe("the plan of a group with automatic failover", () => {
  test("has six nodes behind one shared port", () => {
    const { nodes, settings } = plan();
    expect(nodes.map(({ id, port }) => `${id}:${port}`)).toEqual(
      [1, 2, 3, 4, 5, 6].map((number) => `worker${number}:${8000 + number}`),
    );
    expect(settings).toMatchObject({ writeQuorum: 3, failoverMs: 2_000, maxDelayMs: 1 });
    expect(settings.followers).toHaveLength(5);
  });

  test("interprets flags as a controller does", () => {
    const failover = (settings: Texts, environment: Texts = {}) =>
      plan(settings, environment).settings.failoverMs;
    expect(failover({ HEARTBEAT_TIMEOUT: "4s" }, { FAILOVER_TIMEOUT: "9s" })).toBe(4_000);
    expect(failover({}, { FAILOVER_TIMEOUT: "9s" })).toBe(9_000);
    expect(failover({ HEARTBEAT_INTERVAL: "50ms", HEARTBEAT_TIMEOUT: "200ms" })).toBe(1_000);
    expect(plan({}, { WRITE_QUORUM: "6" }).settings.writeQuorum).toBe(3);
    // This quorum counts replicas, including the leader's.
    expect(plan({ WRITE_QUORUM: "6" }).settings.writeQuorum).toBe(5);
  });

  test("rejects the settings that a controller rejects", () => {
    expect(() => plan({ WRITE_QUORUM: "7" })).toThrow("from 1 to 6");
    expect(() => plan({ HEARTBEAT_INTERVAL: "2s", HEARTBEAT_TIMEOUT: "1s" })).toThrow(
      "HEARTBEAT_INTERVAL",
    );
    expect(() => plan({ CHECK_INTERVAL: "often" })).toThrow("CHECK_INTERVAL");
    expect(() => plan({ DATA_DIR: "" })).toThrow('DATA_DIR="" is not allowed');
  });

  test("passes no setting that a node would warn about, and lists all that a restart needs", () => {
    const { nodes } = plan({ CHECK_INTERVAL: "1s" }, { REBALANCE_RATE: "1MiB" });
    const text = settingsOf(nodes[1]!);
    expect(text).toContain("FAILOVER_TIMEOUT=2s");
    expect(text).toContain("MEMBERS=http://127.0.0.1:8001,");
    expect(text).not.toMatch(/CHECK_INTERVAL|REBALANCE|PARTITIONS/);
  });
});
