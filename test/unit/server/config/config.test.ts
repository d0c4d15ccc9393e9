/** The settings: the error for every invalid value, and how valid values are read. */

import { describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import { readSettings, withListeningPort } from "#server/config/read-settings.ts";
import type { GroupNodeSettings } from "#server/config/settings.ts";
import { SETTINGS, settingNames } from "#server/config/table.ts";
import { settingsTable } from "../../../../scripts/doc-tables.ts";
import { refusalOf, type Texts } from "./refusal.ts";

const FIVE = "f1:5000,f2:5000,f3:5000,f4:5000,f5:5000";

function settingsOf(env: Texts, flags: Texts = {}): GroupNodeSettings {
  const { settings } = readSettings({ env, flags });
  if (settings.role === "leader" || settings.role === "follower") return settings;
  throw new Error(`not a leader or follower: ${settings.role}`);
}

const WHOLE_5 = "expected a whole number from 0 to 5, the number of followers in FOLLOWERS.";
const WHOLE_30 = "is not allowed: expected a whole number from 0 to 30.";
const PORT = "is not allowed: expected a whole number from 0 to 65535.";
const DELAY = "expected a duration from 0ms to 60s";
const TIMEOUT = "expected a duration from 1ms to 600s";
const NAME = "expected 1 to 64 letters, digits, dots, hyphens or underscores.";
const EMPTY = "is not allowed: it is empty: give it a value or leave it unset";
const ADDRESS = "expected host:port or http://host:port, such as";
const JOINING = { AUTO_JOIN: "true", ADDRESS: "b:5000", MEMBERS: "a:5000,b:5000" };

/** Columns: the mistake, the environment, and the whole message or the part after the value. */
const REFUSED: readonly (readonly [string, Texts, string])[] = [
  ["a quorum above the number of followers", { FOLLOWERS: FIVE, WRITE_QUORUM: "6" }, WHOLE_5],
  ["no time for scripts", { SCRIPT_TIMEOUT: "0" }, "expected a duration from 1ms to 60s."],
  [
    "too little memory for scripts",
    { SCRIPT_MEMORY: "1MiB" },
    "expected a size from 4MiB to 1GiB, such as 64MiB (a bare number is bytes).",
  ],
  [
    "a quorum for a leader without followers",
    { WRITE_QUORUM: "1" },
    "expected a whole number from 0 to 0",
  ],
  ["a negative quorum", { WRITE_QUORUM: "-1" }, `WRITE_QUORUM="-1" ${WHOLE_30}`],
  ["half a quorum", { WRITE_QUORUM: "2.5" }, `WRITE_QUORUM="2.5" ${WHOLE_30}`],
  ["a quorum in words", { WRITE_QUORUM: "three" }, `WRITE_QUORUM="three" ${WHOLE_30}`],
  ["a quorum in hexadecimal", { WRITE_QUORUM: "0x3" }, `WRITE_QUORUM="0x3" ${WHOLE_30}`],
  ["a quorum with an exponent", { WRITE_QUORUM: "1e0" }, `WRITE_QUORUM="1e0" ${WHOLE_30}`],
  [
    "an empty quorum",
    { WRITE_QUORUM: "" },
    `WRITE_QUORUM="" ${EMPTY} (default ${SETTINGS.WRITE_QUORUM.defaultText}).`,
  ],
  [
    "a quorum of only spaces",
    { WRITE_QUORUM: "  " },
    `WRITE_QUORUM="  " ${EMPTY} (default ${SETTINGS.WRITE_QUORUM.defaultText}).`,
  ],
  ["a port in words", { PORT: "http" }, `PORT="http" ${PORT}`],
  ["a port that is too high", { PORT: "65536" }, `PORT="65536" ${PORT}`],
  ["a negative port", { PORT: "-5000" }, `PORT="-5000" ${PORT}`],
  ["a port with a line break", { PORT: "50\n00" }, `PORT="50\\n00" ${PORT}`],
  [
    "an unknown role",
    { ROLE: "boss" },
    'ROLE="boss" is not allowed: expected one of leader, follower, controller, worker.',
  ],
  ["an unknown role by its alias", { NODE_TYPE: "slave" }, 'NODE_TYPE="slave" is not allowed: '],
  ["an empty data directory", { DATA_DIR: "" }, `DATA_DIR="" ${EMPTY}`],
  ["a data directory with a zero byte", { DATA_DIR: "a\0b" }, "expected a directory path"],
  ["a name with a space", { NODE_ID: "my node" }, `NODE_ID="my node" is not allowed: ${NAME}`],
  ["a cluster name that is too long", { CLUSTER: "x".repeat(65) }, NAME],
  ["a host with a path", { HOST: "0.0.0.0/x" }, "expected a host name or an IP address"],
  ["an address without a port", { ADDRESS: "http://leader" }, "the port is missing"],
  ["an address with a path", { ADDRESS: "http://leader:5000/kv" }, ADDRESS],
  ["an address with another scheme", { ADDRESS: "ftp://leader:5000" }, ADDRESS],
  ["an address with a password", { ADDRESS: "http://a:b@leader:5000" }, ADDRESS],
  ["a follower without a port", { FOLLOWERS: "f1" }, 'in "f1": the port is missing'],
  ["a follower whose port is too high", { FOLLOWERS: "f1:70000" }, `in "f1:70000": ${ADDRESS}`],
  ["a follower with a space", { FOLLOWERS: "f1 :1" }, 'in "f1": the port is missing'],
  ["a follower with a line break", { FOLLOWERS: '["f1\\n:1"]' }, `in "f1\\n:1": ${ADDRESS}`],
  ["a follower with an escape", { FOLLOWERS: "f1\x9b:1" }, `in "f1\\u009b:1": ${ADDRESS}`],
  ["a duplicate follower", { FOLLOWERS: "f1:1,http://f1:1/" }, "http://f1:1 is listed twice"],
  [
    "a broken JSON array",
    { FOLLOWERS: '["f1:1"' },
    "a comma-separated list or a JSON array of strings",
  ],
  [
    "a JSON array of numbers",
    { FOLLOWERS: "[5001]" },
    "a comma-separated list or a JSON array of strings",
  ],
  [
    "the leader as its own follower",
    { FOLLOWERS: "localhost:5000" },
    "is this leader's own address",
  ],
  ["a delay in words", { MIN_DELAY: "fast" }, DELAY],
  ["a negative delay", { MIN_DELAY: "-1ms" }, DELAY],
  ["a delay with an unknown unit", { MAX_DELAY: "1 fortnight" }, DELAY],
  ["a delay above a minute", { MAX_DELAY: "61s" }, DELAY],
  ["an infinite delay", { MAX_DELAY: "Infinity" }, DELAY],
  [
    "a bare delay that may mean seconds",
    { MIN_DELAY: "0.0001" },
    'MIN_DELAY="0.0001" is not allowed: without a unit this may mean seconds (write 0.1ms) or ' +
      "milliseconds (write 0.0001ms).",
  ],
  [
    "a minimum delay above the maximum",
    { MIN_DELAY: "2", MAX_DELAY: "1" },
    "MAX_DELAY, which is 1ms.",
  ],
  ["a timeout of 0", { REPLICATION_TIMEOUT: "0" }, TIMEOUT],
  ...["16", "1,", "1 2", "cache", "-1"].map((text): [string, Record<string, string>, string] => [
    `the databases ${text}`,
    { EVICTION: "lru", EVICTION_DATABASES: text },
    `EVICTION_DATABASES="${text}" is not allowed: expected database numbers from 0 to 15`,
  ]),
  ["databases without a policy", { EVICTION_DATABASES: "1" }, "EVICTION_DATABASES needs a policy"],
  ["a switch in other words", { AUTO_JOIN: "always" }, "expected true or false."],
  ["AUTO_JOIN without members", { AUTO_JOIN: "true", PEER_SECRET: "s" }, "AUTO_JOIN needs MEMBERS"],
  ["AUTO_JOIN without a secret", JOINING, "AUTO_JOIN needs PEER_SECRET"],
  ["AUTO_JOIN with a secret that is optional", { ...JOINING, PEER_SECRET: "s," }, "trailing comma"],
  ["a policy of Redis", { EVICTION: "allkeys-lru" }, "use its equivalent, lru."],
  ["Redis's default policy", { EVICTION: "NoEviction" }, "use its equivalent, none."],
  ["a policy that only Redis has", { EVICTION: "volatile-lfu" }, "the closest one, expiring-lru."],
  ["an unknown policy", { EVICTION: "fifo" }, "expected one of none, lru, expiring-lru, expiring."],
  ["a long socket path", { REDIS_SOCKET: `/${"é".repeat(54)}` }, "bytes: choose a shorter one."],
  ["a URL as a socket", { REDIS_SOCKET: "unix:///run/kv.sock" }, "not a URL."],
  ["a mode that is not octal", { UNIXSOCKETPERM: "680" }, "expected three octal digits"],
  ["a timeout in words", { REPL_TIMEOUT: "soon" }, 'REPL_TIMEOUT="soon" is not allowed: '],
  [
    "a timeout in ms without a unit",
    { REQUEST_TIMEOUT: "2000" },
    "a bare number is seconds: write 2000ms.",
  ],
  ["a size in words", { MAX_VALUE_BYTES: "big" }, "expected a size from 1B to 64MiB"],
  ["a size with an unknown unit", { MAX_VALUE_BYTES: "1MX" }, "expected a size from 1B to 64MiB"],
  ["half a byte", { MAX_VALUE_BYTES: "1.5" }, "expected a size from 1B to 64MiB"],
  ["a negative size", { LINK_QUEUE_BYTES: "-1MiB" }, "expected a size from 64KiB to 1GiB"],
  ["a queue that is too small", { LINK_QUEUE_BYTES: "1KiB" }, "expected a size from 64KiB to 1GiB"],
  [
    "a limit for pending writes that is too small",
    { PENDING_BYTES: "1" },
    "expected a size from 64KiB to 16GiB",
  ],
  ["a connection limit of 0", { MAX_CONNECTIONS: "0" }, "a whole number from 1 to 1000000"],
  [
    "an idle timeout that is too short",
    { IDLE_TIMEOUT: "100ms" },
    "expected a duration from 1s to 255s",
  ],
  [
    "an idle timeout that is too long",
    { IDLE_TIMEOUT: "5m" },
    "expected a duration from 1s to 255s",
  ],
  ["an unknown level", { LOG_LEVEL: "loud" }, "expected one of debug, info, warn, error, silent."],
  ["an unknown format", { LOG_FORMAT: "xml" }, "expected one of pretty, json."],
  [
    "two aliases that differ",
    { ROLE: "leader", NODE_TYPE: "follower" },
    'ROLE="leader" and NODE_TYPE="follower" are the same setting ' +
      "with different values: set only one.",
  ],
];

describe("a refused setting", () => {
  test.each(REFUSED)("%s", (_what, env, line) => {
    const message = refusalOf(env);
    expect(message).toContain(line);
    expect(message).not.toContain("\n");
    expect(message).toEndWith(".");
  });

  test("is named by its flag if it was given as a flag", () => {
    expect(refusalOf({}, { WRITE_QUORUM: "x" })).toBe(`--write-quorum "x" ${WHOLE_30}`);
  });

  test("is truncated in the message if it is very long", () => {
    expect(refusalOf({ PORT: "9".repeat(10_000) }).length).toBeLessThan(300);
  });

  test.each(["101", "-1", "1.5", "high"])("is refused for LEADER_PRIORITY=%s", (value) => {
    expect(refusalOf({ LEADER_PRIORITY: value })).toContain("a whole number from 0 to 100");
  });

  test("reports 31 followers as too many", () => {
    const list = Array.from({ length: 31 }, (_, index) => `f${index}:5000`).join(",");
    expect(refusalOf({ FOLLOWERS: list })).toContain("expected at most 30 addresses, but found 31");
  });
});

describe("the settings", () => {
  test("have working defaults", () => {
    expect(settingsOf({})).toEqual<object>({
      autoJoin: false,
      leaderPriority: 1,
      warmUpMs: 0,
      security: {
        tls: {},
        tlsPolicy: {},
        requiresTls: false,
        tokensFile: undefined,
        credentials: "token",
        hasCredentials: false,
        hostNames: [],
        isOpen: false,
        peerSecrets: undefined,
      },
      opensHttp: true,
      protectedMode: "kvnode",
      redisIdleSeconds: 0,
      redisKeepAliveSeconds: 60,
      subscriberBytesMax: 32 * 1024 * 1024,
      redisParameters: {},
      reportedMemory: "process",
      role: "leader",
      nodeId: "leader",
      host: "0.0.0.0",
      port: 5000,
      address: "http://127.0.0.1:5000",
      followers: [],
      writeQuorum: 0,
      defaultQuorum: true,
      minDelayMs: 0,
      maxDelayMs: 0,
      replicationTimeoutMs: 2_000,
      dataDirectory: resolve("kvnode-nodes/node-5000"),
      cluster: "kvnode",
      maxMemoryBytes: expect.any(Number),
      maxValueBytes: 16_777_216,
      eviction: "none",
      tombstoneMaxAgeMs: 3_600_000,
      tombstoneMaxBytes: undefined,
      slowlogThresholdMs: 10,
      scriptTimeoutMs: 500,
      disabledCommands: [],
      redisSocketMode: 0o660,
      redisDiscovery: "sentinel",
      sentinelName: "mymaster",
      scriptMemoryBytes: 64 * 1024 * 1024,
      linkQueueBytes: 16_777_216,
      pendingBytes: 67_108_864,
      maxConnections: 4_096,
      idleTimeoutMs: 30_000,
      logLevel: "info",
      logFormat: "json",
    });
  });

  test("use the pretty log format on a terminal by default", () => {
    const terminal = (env: Texts) => readSettings({ env, terminal: true }).settings.logFormat;
    expect([terminal({}), terminal({ LOG_FORMAT: "json" })]).toEqual(["pretty", "json"]);
  });

  test("read an empty list as no followers", () => {
    expect(settingsOf({ FOLLOWERS: "" }).followers).toEqual([]);
    expect(settingsOf({ FOLLOWERS: "[]" }).followers).toEqual([]);
  });

  test("keep port 80, which URLs omit, and IPv6 brackets", () => {
    const { followers } = settingsOf({ FOLLOWERS: "f1:80,[::1]:5001" });
    expect(followers).toEqual(["http://f1:80", "http://[::1]:5001"]);
  });

  test("lower the default quorum for fewer followers and report it, but not a given one", () => {
    const two = readSettings({ env: { FOLLOWERS: "f1:1,f2:1" } });
    expect(settingsOf({ FOLLOWERS: "f1:1,f2:1" }).writeQuorum).toBe(2);
    expect(two.described.WRITE_QUORUM).toStartWith("2 (the default 3 exceeds");
    expect(settingsOf({ FOLLOWERS: FIVE }).writeQuorum).toBe(3);
    expect(settingsOf({ FOLLOWERS: FIVE, WRITE_QUORUM: "0" }).writeQuorum).toBe(0);
    expect(settingsOf({ FOLLOWERS: FIVE, WRITE_QUORUM: "5" }).writeQuorum).toBe(5);
  });

  test("let a follower set the group's quorum without listing the followers", () => {
    expect(settingsOf({ ROLE: "follower", WRITE_QUORUM: "4" }).writeQuorum).toBe(4);
  });

  test.each([
    ["0.1ms", 0.1],
    ["0.1", 0.1],
    ["100us", 0.1],
    [".5ms", 0.5],
    ["1", 1],
    ["0.05", 0.05],
    ["0", 0],
    ["0.001s", 1],
    ["60s", 60_000],
    [" 2 ms ", 2],
  ])("read the delay %p as %p ms", (text, ms) => {
    expect(settingsOf({ MAX_DELAY: text }).maxDelayMs).toBe(ms);
  });

  test.each([
    ["2", 2_000],
    ["2.0", 2_000],
    ["0.5", 500],
    ["250ms", 250],
    ["1m", 60_000],
  ])("read the timeout %p as %p ms", (text, ms) => {
    expect(settingsOf({ REPL_TIMEOUT: text }).replicationTimeoutMs).toBe(ms);
  });

  test.each([
    ["1MiB", 1_048_576],
    ["1 mib", 1_048_576],
    ["64KiB", 65_536],
    ["500kB", 500_000],
    ["1.5KiB", 1_536],
    ["1000", 1_000],
  ])("read the size %p as %p bytes", (text, bytes) => {
    expect(settingsOf({ MAX_VALUE_BYTES: text }).maxValueBytes).toBe(bytes);
  });

  test("use a constant delay if only the minimum is set", () => {
    const { minDelayMs, maxDelayMs } = settingsOf({ MIN_DELAY: "5ms" });
    expect([minDelayMs, maxDelayMs]).toEqual([5, 5]);
    const { described } = readSettings({ env: { MIN_DELAY: "5ms" } });
    expect(described.MAX_DELAY).toContain("defaults to MIN_DELAY");
  });

  test("prefer the flag to the environment, also across aliases", () => {
    expect(settingsOf({ PORT: "1" }, { PORT: "2" }).port).toBe(2);
    expect(settingsOf({ NODE_TYPE: "leader" }, { ROLE: "follower" }).role).toBe("follower");
    expect(settingsOf({ ROLE: "leader" }, { NODE_TYPE: "follower" }).role).toBe("follower");
  });

  test("accept aliases, including two that agree", () => {
    expect(settingsOf({ NODE_TYPE: "Follower", ID: "a" })).toMatchObject({
      role: "follower",
      nodeId: "a",
    });
    expect(settingsOf({ REPL_TIMEOUT: "3", REQUEST_TIMEOUT: "3" }).replicationTimeoutMs).toBe(
      3_000,
    );
  });

  test("accept the environments of the compatibility setups", () => {
    const report000 = { NODE_TYPE: "leader", PORT: "5000", WRITE_QUORUM: "3", FOLLOWERS: FIVE };
    expect(settingsOf(report000)).toMatchObject({ writeQuorum: 3 });
    const report001 = {
      PORT: "8000",
      FOLLOWER_URLS: '["http://follower1:8001"]',
      WRITE_QUORUM: "1",
    };
    expect(settingsOf(report001).followers).toEqual(["http://follower1:8001"]);
    const report002 = { ROLE: "leader", MIN_DELAY: "0.1", MAX_DELAY: "1.0", REPL_TIMEOUT: "2.0" };
    expect(settingsOf(report002)).toMatchObject({
      minDelayMs: 0.1,
      maxDelayMs: 1,
      replicationTimeoutMs: 2_000,
    });
  });

  test("derive the advertised address from the host", () => {
    expect(settingsOf({ HOST: "192.168.1.7", PORT: "80" }).address).toBe("http://192.168.1.7:80");
    expect(settingsOf({ HOST: "::" }).address).toBe("http://127.0.0.1:5000");
    expect(settingsOf({ HOST: "[::1]" })).toMatchObject({
      host: "::1",
      address: "http://[::1]:5000",
    });
    expect(settingsOf({ ADDRESS: "leader:5000" }).address).toBe("http://leader:5000");
  });

  test("use the port assigned for port 0, also in the address", () => {
    const byDefault = withListeningPort(settingsOf({ PORT: "0" }), 6000);
    expect(byDefault).toMatchObject({ port: 6000, address: "http://127.0.0.1:6000" });
    const named = withListeningPort(settingsOf({ PORT: "0", ADDRESS: "leader:5000" }), 6000);
    expect(named).toMatchObject({ port: 6000, address: "http://leader:5000" });
  });

  test("describe every setting of the role once, in table order", () => {
    const { described } = readSettings({ env: { FOLLOWERS: FIVE, MAX_DELAY: "1" } });
    const others = /^(CONTROLLER.*|WORKERS|REPLICAS|PARTITIONS|CHECK_.*|HEARTBEAT_.*|REBAL.*)$/;
    expect(Object.keys(described)).toEqual(settingNames().filter((name) => !others.test(name)));
    expect(described).toMatchObject({ MAX_DELAY: "1ms", TLS_CA: "none" });
  });

  test("resolve the data directory to an absolute path", () => {
    const { settings, described } = readSettings({ env: { DATA_DIR: " data/one/../two " } });
    expect(settings.dataDirectory).toBe(resolve("data/two"));
    expect(described.DATA_DIR).toBe(resolve("data/two"));
    expect(settingsOf({ DATA_DIR: "/data" }).dataDirectory).toBe("/data");
  });

  test.each<[Record<string, string>, string | undefined]>([
    [{ NODE_ID: "db1", PORT: "5001" }, "kvnode-nodes/db1"],
    [{ ROLE: "follower", PORT: "5001" }, "kvnode-nodes/node-5001"],
    [{ NODE_ID: ".." }, "kvnode-nodes/%2E%2E"],
    [{ ROLE: "controller" }, "kvnode-data/controller"],
    [{ PORT: "0", DATA_DIR: "data" }, "data"],
    [{ PORT: "0", NODE_ID: "db1" }, undefined],
    [{ DATA_DIR: "none" }, undefined],
  ])("%j keep the data in %p", (env, directory) => {
    expect(readSettings({ env }).settings.dataDirectory).toBe(directory && resolve(directory));
  });

  test("do not let a controller run in memory", () => {
    expect(() => settingsOf({ ROLE: "controller", DATA_DIR: "none" })).toThrow("always stores");
  });

  test("each have one row in the table in the docs", () => {
    const rows = settingsTable().trim().split("\n").slice(2);
    expect(rows.map((row) => /`(\w+)`/.exec(row)?.[1])).toEqual([...settingNames()]);
  });
});

test.each([
  ["128MiB", 4],
  ["256MiB", 8],
  ["4GiB", 16],
])("with MAX_MEMORY=%s, a value may have %d MiB", (MAX_MEMORY, mebibytes) => {
  expect(settingsOf({ MAX_MEMORY }).maxValueBytes).toBe(mebibytes * 2 ** 20);
});

describe("AUTO_JOIN", () => {
  const env = { ...JOINING, PEER_SECRET: "new,old", FAILOVER_TIMEOUT: "2s" };

  test.each([
    ["true", true],
    ["Yes", true],
    ["1", true],
    ["false", false],
    ["off", false],
  ])("takes %s", (AUTO_JOIN, autoJoin) => {
    expect(settingsOf({ ...env, AUTO_JOIN }).autoJoin).toBe(autoJoin);
  });

  test("is off on a node that MEMBERS does not list, which still starts", () => {
    const { settings, described } = readSettings({ env: { ...env, ADDRESS: "c:5000" } });
    expect(settings).toMatchObject({ role: "follower", autoJoin: false });
    expect(described.AUTO_JOIN).toBe("false (MEMBERS does not list this node)");
  });
});
