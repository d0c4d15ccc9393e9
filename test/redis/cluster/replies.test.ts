/** The replies with REDIS_DISCOVERY=cluster, beside those of a Redis Cluster of one shard. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { launch } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { hasReference } from "../../support/processes/references.ts";
import { dial, portOf, redisNodes } from "../nodes.ts";
import { bulk, type Line, OK, Wire } from "../wire.ts";
import { type Ports, startGroupShard, startRedisShard } from "./shards.ts";

const { nodes, directory } = redisNodes();
const open = new AsyncDisposableStack();
const hasRedis = hasReference();
const IDS = /\b[\da-f]{40}\b/g;
let group: Ports;
let redis: Ports;

beforeAll(async () => {
  const real = hasRedis ? startRedisShard(open, directory) : ([0, 0, 0] as const);
  [group, redis] = await Promise.all([startGroupShard(nodes), real]);
});
afterAll(() => open.disposeAsync());

async function ask(port: number, lines: readonly Line[], protocol = 2): Promise<string[]> {
  using wire = new Wire(port);
  return (await wire.pipelined([`HELLO ${protocol}`, ...lines])).slice(1);
}

/** Replaces what differs between any two clusters. The replicas become indistinguishable. */
function general(reply: string, [owner, ...replicas]: Ports): string {
  return reply
    .replace(/^([$=])\d+/, "$1")
    .replaceAll(IDS, "ID")
    .replaceAll(new RegExp(`:${owner}\\b`, "g"), ":OWNER")
    .replaceAll(new RegExp(`:(${replicas.join("|")})\\b`, "g"), ":REPLICA")
    .replaceAll(/(?<=offset\r\n:|\nid\r\n:|@|_(epoch|sent|received):)\d+/g, "N")
    .replaceAll(/\d+ \d+ \d+(?= connected)/g, "PING PONG EPOCH")
    .replaceAll(/cluster_stats_messages_\w+_(sent|received):N\r\n/g, "");
}

describe.if(hasRedis).each([2, 3])("in RESP%d, as in Redis Cluster,", (protocol) => {
  /** Compares the replies of the owners, and those of a replica of each. */
  async function expectSame(lines: readonly Line[], essence = (reply: string): unknown => reply) {
    for (const at of [0, 1] as const) {
      const repliesOf = async (ports: Ports) => {
        const replies = await ask(ports[at], lines, protocol);
        return replies.map((reply) => essence(general(reply, ports)));
      };
      expect(await repliesOf(group)).toEqual(await repliesOf(redis));
    }
  }

  test("SLOTS, INFO, MYID and the commands of a connection answer", async () => {
    const lines = ["CLUSTER SLOTS", "cluster info", "CLUSTER MYID", "CONFIG GET cluster-enabled"];
    await expectSame([...lines, "INFO cluster", "ASKING", "READONLY", "READWRITE", "SELECT 0"]);
    await expectSame(["MULTI", "CLUSTER SLOTS", "CLUSTER KEYSLOT a", "ASKING", "EXEC"]);
  });

  test("SHARDS and NODES describe each node", async () => {
    await expectSame(["CLUSTER SHARDS"], (reply) => reply.split(/(?=[*%]\d+\r\n\$2\r\nid)/).sort());
    await expectSame(["CLUSTER NODES"], (reply) => reply.split(/txt:|\r?\n/).sort());
  });

  test("HELLO and INFO name the mode", async () => {
    await expectSame(["HELLO", "INFO server"], (reply) => /mode\W+\d*\s*(\w+)/.exec(reply)?.[1]);
  });

  test("wrong arguments are refused", async () => {
    const lines = ["SLOTS", "SHARDS", "NODES", "INFO", "MYID", "KEYSLOT a", "HELP"];
    await expectSame([...lines.map((line) => `CLUSTER ${line} b`), "CLUSTER", "ASKING a"]);
  });

  test("COMMAND has the arity, key positions and categories", async () => {
    const names = "slots shards nodes info myid keyslot help".split(" ");
    const lines = ["asking", "readonly", ...names.map((name) => `cluster|${name}`)];
    await expectSame(
      lines.map((name) => `COMMAND INFO ${name}`),
      (reply) => reply.match(/^(:.*|\+@.*|[a-z|]+)(?=\r)/gm),
    );
  });
});

test.if(hasRedis)("binary keys and hash tags have the slots that Redis gives them", async () => {
  const byte = fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code));
  const key = fc.string({ unit: fc.oneof(byte, fc.constantFrom(..."{}\n")), maxLength: 12 });
  const keys = [
    ...(await fc.sample(key, { numRuns: 3_000 })),
    "",
    "{}{a}",
    "{{a}}",
    "é".repeat(100_000),
  ];
  const lines = keys.map((one) => ["CLUSTER", "KEYSLOT", one]);
  lines.push(["EVAL", "return redis.call('cluster', 'keyslot', ARGV[1])", "0", "{ÿ}a"]);
  const slotsAt = async (port: number) => (await ask(port, lines)).map((it, at) => [keys[at], it]);
  expect(await slotsAt(group[1])).toEqual(await slotsAt(redis[0]));
});

test("all nodes agree on each node's ID and port, and the IDs differ", async () => {
  const myIdAt = async (port: number) => `${await ask(port, ["CLUSTER MYID"])}`.slice(5, -2);
  const ids = await Promise.all(group.map(myIdAt));
  expect(new Set(ids).size).toBe(3);
  const agreed = await ask(group[0], ["CLUSTER SLOTS", "CLUSTER SHARDS"]);
  for (const [at, port] of group.entries()) {
    expect(await ask(port, ["CLUSTER SLOTS", "CLUSTER SHARDS"])).toEqual(agreed);
    expect(agreed[0]).toContain(`${bulk(HOST)}:${port}\r\n${bulk(`${ids[at]}`)}`);
    expect(agreed[1]).toContain(`${ids[at]}\r\n${bulk("port")}:${port}\r\n`);
    const role = at === 0 ? "master -" : `slave ${ids[0]}`;
    const [lines] = await ask(port, ["CLUSTER NODES"]);
    expect(lines).toContain(`${ids[at]} ${HOST}:${port}@0 myself,${role} `);
  }
});

test("no node has the offset 0, at which Lettuce would not read from it", async () => {
  for (const port of group) {
    expect(`${await ask(port, ["INFO replication"])}`).toMatch(/master_repl_offset:[1-9]/);
  }
});

test("commands that would change the cluster are refused with advice", async () => {
  const lines = ["MEET 127.0.0.1 1", "FAILOVER", "RESET", "ADDSLOTS 1", "FORGET a", "REPLICATE a"];
  const replies = await ask(
    group[0],
    lines.map((line) => `CLUSTER ${line}`),
  );
  for (const reply of replies) expect(reply).toMatch(/^-ERR unknown subcommand .*kvnode member/);
  expect(`${await ask(group[0], ["SENTINEL masters"])}`).toStartWith("-ERR unknown command");
});

test("the owner accepts keys of several slots, and other databases", async () => {
  const replies = await ask(group[0], ["SELECT 1", "MSET a 1 b 2", "DEL a b"]);
  expect(replies).toEqual([OK, OK, ":2\r\n"]);
});

test("a single node owns all slots", async () => {
  const node = await nodes.alone({ REDIS_DISCOVERY: "cluster" });
  using wire = dial(node);
  const owner = `*4\r\n${bulk(HOST)}:${portOf(node)}\r\n${await wire.ask("CLUSTER MYID")}*0\r\n`;
  expect(await wire.ask("CLUSTER SLOTS")).toBe(`*1\r\n*3\r\n:0\r\n:16383\r\n${owner}`);
  expect(await wire.ask("CLUSTER INFO")).toMatch(/state:ok.*known_nodes:1\r/s);
});

test("during a load, only a single node answers, and only SLOTS and SHARDS", async () => {
  const httpPort = freePort();
  const member = { KVNODE_PORT: `${httpPort}`, KVNODE_MEMBERS: `${HOST}:${httpPort}` };
  const lines = ["SLOTS", "SHARDS", "NODES", "INFO", "MYID"].map((name) => `CLUSTER ${name}`);
  for (const own of [{}, member]) {
    const env = { ...own, KVNODE_REDIS_DISCOVERY: "cluster", KVNODE_WARM_UP: "60s" };
    await using node = launch(directory(), [], { env });
    await node.untilPrinted("node.warming");
    const replies = await ask(node.port, lines);
    const answered = replies.filter((reply) => !reply.startsWith("-LOADING"));
    const ownPort = expect.stringContaining(`:${node.port}\r\n`);
    expect(answered).toEqual(own === member ? [] : [ownPort, ownPort]);
  }
});

test("a node that knows no owner offers no map, which Lettuce might prefer", async () => {
  const stranger = nodes.start({ REDIS_DISCOVERY: "cluster", ROLE: "follower" });
  const askIt = (...names: string[]) =>
    ask(
      portOf(stranger),
      names.map((it) => `CLUSTER ${it}`),
    );
  await stranger.until(async () => `${await askIt("INFO")}`.includes("cluster_state:fail"));
  for (const reply of await askIt("SLOTS", "SHARDS", "NODES")) {
    expect(reply).toStartWith("-CLUSTERDOWN");
  }
});
