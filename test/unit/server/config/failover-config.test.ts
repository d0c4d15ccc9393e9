/** The effects of FAILOVER_TIMEOUT, and the values that are refused. */
import { describe, expect, test } from "bun:test";
import { readSettings } from "#server/config/read-settings.ts";

const MEMBERS = "127.0.0.1:6200,127.0.0.1:6201,127.0.0.1:6202";
const read = (env: Record<string, string>) => readSettings({ env });

describe("nodes that share one environment", () => {
  test("start with the first of MEMBERS as leader, and a quorum of half the nodes", () => {
    const roles = ["6200", "6201", "6202"].map((PORT) => {
      const { settings } = read({ PORT, MEMBERS, FAILOVER_TIMEOUT: "2s" });
      return [settings.role, settings.nodeId, settings.writeQuorum];
    });
    expect(roles).toEqual([
      ["leader", "node1", 1],
      ["follower", "node2", 1],
      ["follower", "node3", 1],
    ]);
  });

  test("need an ADDRESS that the others can reach", () => {
    expect(() => read({ MEMBERS: "db1:5000,db2:5000", FAILOVER_TIMEOUT: "2s" })).toThrow(
      "these nodes can't reach this node's ADDRESS, http://127.0.0.1:5000; set ADDRESS",
    );
  });

  test("are told how to join a running group if the first one's quorum exceeds its list", () => {
    expect(() =>
      read({ PORT: "6200", MEMBERS, FAILOVER_TIMEOUT: "2s", WRITE_QUORUM: "3" }),
    ).toThrow(
      "from 0 to 2, the number of other nodes in MEMBERS. To add this node to a running group",
    );
  });

  test.each([
    [{ PORT: "6203", FAILOVER_TIMEOUT: "2s" }, "127.0.0.1-6203"],
    [{ PORT: "6203", WRITE_QUORUM: "9" }, "127.0.0.1-6203"],
    [{ PORT: "6200", WRITE_QUORUM: "0" }, "node1"],
  ])("wait as followers instead of creating a group with %j", (env, nodeId) => {
    expect(read({ MEMBERS, ...env }).settings).toMatchObject({ role: "follower", nodeId });
  });
});

test("a timeout too short for nodes to exchange heartbeats is refused", () => {
  expect(() => read({ FAILOVER_TIMEOUT: "300ms" })).toThrow(
    'FAILOVER_TIMEOUT="300ms" is not allowed: expected a duration from 1s to 600s',
  );
});

test("a worker and a controller warn that the setting has no effect", () => {
  const CONTROLLER = "http://127.0.0.1:8000";
  for (const env of [{ ROLE: "worker", CONTROLLER }, { ROLE: "controller" }]) {
    const { ignored } = read({ ...env, FAILOVER_TIMEOUT: "2s" });
    expect(ignored).toEqual([`FAILOVER_TIMEOUT="2s" has no effect on a ${env.ROLE}: remove it.`]);
  }
});

test.each([
  [{ FAILOVER_TIMEOUT: "2s" }, 7_000],
  [{ CONTROLLER: "127.0.0.1:8000" }, 9_000],
  [{ FAILOVER_TIMEOUT: "2s", REPLICATION_TIMEOUT: "2s" }, undefined],
  [{}, undefined],
])("with %j, the deadline that covers a failover is %p", (env, requestTimeoutMs) => {
  expect(read(env).settings).toMatchObject({ requestTimeoutMs, replicationTimeoutMs: 2_000 });
});
