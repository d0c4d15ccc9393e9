/** The nodes that `kvnode cluster` plans to start. */
import { describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import { settingsOf } from "#tools/lab/cluster/node-plan.ts";
import { planAutoFailover, planGroup } from "#tools/lab/cluster/plan.ts";

type Texts = Readonly<Record<string, string | undefined>>;

function plan(settings: Texts = {}, environment: Texts = {}, followers = 5) {
  const options = { port: 5000, host: "127.0.0.1", flags: settings, environment };
  const {
    nodes: [leader, ...others],
    settings: parsed,
  } = planGroup(options, followers);
  return { leader, followers: others, settings: parsed };
}

describe("the plan of a local cluster", () => {
  test("has a leader and five followers on consecutive ports by default", () => {
    const { leader, followers, settings } = plan();
    expect(leader.address).toBe("http://127.0.0.1:5000");
    expect(followers.map(({ id, port }) => `${id}:${port}`)).toEqual([
      "follower1:5001",
      "follower2:5002",
      "follower3:5003",
      "follower4:5004",
      "follower5:5005",
    ]);
    expect(settings).toMatchObject({ writeQuorum: 3, minDelayMs: 0.1, maxDelayMs: 1 });
    expect(settings).toMatchObject({ followers: followers.map(({ address }) => address) });
  });

  test("prefers flags to the environment, and passes environment settings to every node", () => {
    const environment = { WRITE_QUORUM: "1", REPL_TIMEOUT: "5", MAX_VALUE_BYTES: "2MiB" };
    const { settings, followers } = plan({ WRITE_QUORUM: "2" }, environment);
    expect(settings).toMatchObject({ writeQuorum: 2, replicationTimeoutMs: 5_000 });
    expect(followers[4]?.env).toMatchObject({ MAX_VALUE_BYTES: "2MiB", REPL_TIMEOUT: "5" });
  });

  test("lets a flag override an alias in the environment", () => {
    const { settings } = plan({ REPLICATION_TIMEOUT: "1s" }, { REPL_TIMEOUT: "5" });
    expect(settings.replicationTimeoutMs).toBe(1_000);
  });

  test("never takes a node's role, name or port from the environment", () => {
    const environment = { NODE_TYPE: "follower", ID: "x", PORT: "1", HOST: "me", ADDRESS: "x:1" };
    const { leader } = plan({}, environment);
    expect(leader.env.NODE_TYPE).toBeUndefined();
    expect(leader.env.ID).toBeUndefined();
    expect(leader.env.ADDRESS).toBeUndefined();
    expect(leader.env).toMatchObject({ ROLE: "leader", NODE_ID: "leader", PORT: "5000" });
  });

  test.each([
    [{ MIN_DELAY: "5ms" }, 5, 5],
    [{ MAX_DELAY: "20ms" }, 0.1, 20],
    [{ MAX_DELAY: "0ms" }, 0, 0],
    [{ MIN_DELAY: "0ms" }, 0, 1],
    [{ MIN_DELAY: "0ms", MAX_DELAY: "0ms" }, 0, 0],
  ])("adjusts the default delays to %p", (settings, minDelayMs, maxDelayMs) => {
    expect(plan(settings).settings).toMatchObject({ minDelayMs, maxDelayMs });
    expect(plan({}, settings).settings).toMatchObject({ minDelayMs, maxDelayMs });
  });

  test("lowers only the default quorum when there are fewer followers", () => {
    expect(plan({}, {}, 2).settings.writeQuorum).toBe(2);
    expect(plan({}, {}, 0).settings.writeQuorum).toBe(0);
    expect(() => plan({ WRITE_QUORUM: "3" }, {}, 2)).toThrow("from 0 to 2");
  });

  test.each([
    [planGroup, "9", "from 0 to 5, or --followers 9."],
    [planAutoFailover, "9", "from 1 to 6, or --followers 8."],
    [planAutoFailover, "0", "from 1 to 6."],
  ])("refuses an impossible quorum in terms of its own flags (%#)", (planOf, quorum, advice) => {
    const flags = { WRITE_QUORUM: quorum };
    expect(() => planOf({ port: 5000, host: "127.0.0.1", flags, environment: {} }, 5)).toThrow(
      `of ${quorum} is not possible with --followers 5: use --write-quorum ${advice}`,
    );
  });

  test("rejects ports that are out of range", () => {
    const options = { port: 65_533, host: "127.0.0.1", flags: {}, environment: {} };
    expect(() => planGroup(options, 5)).toThrow("port range 1 to 65535");
  });

  test("gives each node its own subdirectory", () => {
    for (const planned of [plan({ DATA_DIR: "/data/lab" }), plan({}, { DATA_DIR: "/data/lab/" })]) {
      const { leader, followers, settings } = planned;
      expect(leader.env.DATA_DIR).toBe("/data/lab/leader");
      expect(followers[4]?.env.DATA_DIR).toBe("/data/lab/follower5");
      expect(settings.dataDirectory).toBe("/data/lab/leader");
    }
    expect(plan({ DATA_DIR: "lab" }).leader.env.DATA_DIR).toBe(resolve("lab/leader"));
    expect(plan().leader.env.DATA_DIR).toBe("none");
    expect(plan({ DATA_DIR: "none" }).settings.dataDirectory).toBeUndefined();
    expect(() => plan({ DATA_DIR: "" })).toThrow('DATA_DIR="" is not allowed');
  });

  test("quotes settings for a shell, including a directory with a space", () => {
    const { leader } = plan({ DATA_DIR: "/my data" }, {}, 0);
    expect(settingsOf(leader)).toContain("DATA_DIR='/my data/leader'");
  });

  test("gives the settings to restart one node manually", () => {
    const { leader, followers } = plan({}, { SECRET: "s" }, 1);
    expect(settingsOf(followers[0]!)).toBe(
      "ROLE=follower HOST=127.0.0.1 PORT=5001 MIN_DELAY=0.1ms MAX_DELAY=1ms DATA_DIR=none",
    );
    expect(settingsOf(leader)).toContain("FOLLOWERS=http://127.0.0.1:5001");
  });
});
