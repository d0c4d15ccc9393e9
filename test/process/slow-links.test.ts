/** Values that take far longer to cross a link than the link may be silent. */
import { afterEach, describe, expect, test } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { bulk, type Line, OK } from "../redis/wire.ts";
import { MBIT, SlowLine } from "../support/faults/slow-line.ts";
import { freePort } from "../support/processes/free-port.ts";
import { logged } from "../support/processes/guarded-nodes.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
const LARGEST_BYTES = 16 * 1024 * 1024;
/** Several times the longest silence, and above every timeout of a request. */
const CROSSING_SECONDS = 7;
const TEST_MS = 900_000;

interface Setting {
  readonly mbits: number;
  readonly bytes: number;
  readonly isSecure: boolean;
  readonly kind: "group" | "cluster";
}

const small = { mbits: 1, bytes: CROSSING_SECONDS * MBIT };
const SETTINGS = byTier<Setting[]>({
  all: [{ ...small, isSecure: true, kind: "group" }],
  long: [
    { ...small, isSecure: true, kind: "cluster" },
    { mbits: 1, bytes: LARGEST_BYTES, isSecure: false, kind: "group" },
    { mbits: 10, bytes: LARGEST_BYTES, isSecure: true, kind: "group" },
    { mbits: 10, bytes: LARGEST_BYTES, isSecure: false, kind: "cluster" },
    { mbits: 100, bytes: LARGEST_BYTES, isSecure: false, kind: "group" },
    { mbits: 100, bytes: LARGEST_BYTES, isSecure: true, kind: "cluster" },
  ],
});

const lines = new Map<GroupNode, SlowLine>();

nodes.endWith("each test");
afterEach(() => {
  for (const line of lines.values()) line[Symbol.dispose]();
  lines.clear();
});

/** Three nodes with the same keys, each behind a line of its own. The leader is first. */
async function start({ mbits, isSecure, kind }: Setting) {
  const { tls, access } = nodes.credentials;
  const shared = {
    ...(isSecure && { ...tls, PEER_SECRET: access.PEER_SECRET }),
    REPLICATION_TIMEOUT: "3s",
  };
  const places = await Promise.all(
    [0, 1, 2].map(async () => {
      const [port, line] = [freePort(), new SlowLine(mbits * MBIT, 40)];
      return { port, line, address: `127.0.0.1:${await line.listen(port)}` };
    }),
  );
  const addresses = places.map(({ address }) => address).join();
  const shape = { PARTITIONS: "1", REPLICAS: "3" };
  const ofController = { ...shared, ...shape, ROLE: "controller", DATA_DIR: directory() };
  const controller = kind === "cluster" && nodes.start({ ...ofController, WORKERS: addresses });
  const all = places.map(({ port, line, address }, at) => {
    const role = controller
      ? { ...shape, NODE_ID: `w${at}`, CONTROLLER: controller.url }
      : { MEMBERS: addresses, FAILOVER_TIMEOUT: "3s" };
    const own = { PORT: String(port), ADDRESS: address, DATA_DIR: directory() };
    const node = nodes.start({ ...shared, ...role, ...own });
    lines.set(node, line);
    return node;
  });
  await nodes.ready(...all);
  await untilReplies(all[0] as GroupNode, "SET first 1", OK);
  const leader = await waitUntil(() => leaderAmong(all), { what: "a leader" });
  return [leader, ...all.filter((node) => node !== leader)] as [GroupNode, GroupNode, GroupNode];
}

async function leaderAmong(all: readonly GroupNode[]): Promise<GroupNode | undefined> {
  for (const node of all) {
    const { body } = await nodes.ask(node, "GET /status?data=false");
    if (body.role === "leader" || body.primaries === 1) return node;
  }
  return undefined;
}

function connectTo(node: GroupNode) {
  return dial(node, "TLS_CERT" in node.env ? { ca: nodes.credentials.authority.cert } : undefined);
}

async function ask(node: GroupNode, line: Line): Promise<string> {
  using wire = connectTo(node);
  return await wire.ask(line);
}

function untilReplies(node: GroupNode, line: Line, reply: string) {
  const options = { what: `${line} to get ${reply}`, timeoutMs: TEST_MS, intervalMs: 200 };
  return waitUntil(async () => (await ask(node, line)) === reply, options);
}

function expectNoneLost(all: readonly GroupNode[]): void {
  const events = ["follower.lost", "leader.lost", "peer.missed", "forward.failed"];
  expect(all.flatMap((node) => events.flatMap((event) => logged(node, event)))).toEqual([]);
}

/** How many times a value of this size has crossed the node's line, toward the node. */
function copiesTo(node: GroupNode, bytes: number): number {
  return Math.round((lines.get(node) as SlowLine).inwardBytes / bytes);
}

describe.each(SETTINGS)("$bytes bytes at $mbits Mbit/s in a $kind, TLS $isSecure", (setting) => {
  const { bytes } = setting;
  const value = "v".repeat(bytes);
  const SENT = /^(\+OK|-INDETERMINATE)/;

  test(
    "a write at a follower crosses each link once, and is read through a follower",
    async () => {
      const all = await start(setting);
      const [leader, follower] = all;
      expect(await ask(follower, ["SET", "large", value])).toMatch(SENT);
      await untilReplies(follower, "SET after 1", OK);
      // A script runs at the leader, so its reply crosses the link.
      const read = ["EVAL", "return redis.call('get', KEYS[1])", "1", "large"];
      expect((await ask(follower, read)) === bulk(value)).toBe(true);
      expect(all.map((node) => copiesTo(node, bytes))).toEqual([1, 1, 1]);
      expect(await leaderAmong(all)).toBe(leader);
      expectNoneLost(all);
    },
    TEST_MS,
  );

  test(
    "a published message arrives once, and so does the next one",
    async () => {
      const all = await start(setting);
      const [, publisher, receiver] = all;
      using subscriber = connectTo(receiver);
      await subscriber.ask("SUBSCRIBE news");
      using wire = connectTo(publisher);
      await wire.oneByOne([["PUBLISH", "news", value], "PUBLISH news next"]);
      expect((await subscriber.reply()).endsWith(bulk(value))).toBe(true);
      expect(await subscriber.reply()).toEndWith(bulk("next"));
      expect(copiesTo(receiver, bytes)).toBe(1);
      expectNoneLost(all);
    },
    TEST_MS,
  );

  // At 100 Mbit/s, the value has arrived before a node could be frozen reliably.
  test.if(setting.mbits < 100).each(["leader", "follower"])(
    "a %s that freezes in the middle is noticed before the rest could have arrived",
    async (role) => {
      const [leader, follower, other] = await start(setting);
      const line = lines.get(follower) as SlowLine;
      void ask(leader, ["SET", "large", value]);
      await waitUntil(() => line.inwardBytes > bytes / 10, { what: "the value to begin" });
      (role === "leader" ? leader : follower).kill("SIGSTOP");
      const [watcher, event] = role === "leader" ? [follower, "leader"] : [leader, "follower"];
      await waitUntil(() => logged(watcher, `${event}.lost`).length > 0, { what: "the loss" });
      expect(line.inwardBytes).toBeLessThan(bytes / 2);
      await untilReplies(other, "SET after 1", OK);
    },
    TEST_MS,
  );
});
