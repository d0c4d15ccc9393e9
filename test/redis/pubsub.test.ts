/** Pub/sub between real nodes. See also replies.test.ts for Redis, and access.test.ts. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const PLACES = ["group", "partitioned cluster"] as const;
const NEED_A_GROUP = "PUBLISH b 1|PUBSUB NUMPAT|SCRIPT FLUSH|BLPOP c 0.01";
/** A node that stalls for longer than this may miss messages. */
let places: Record<(typeof PLACES)[number], [GroupNode, GroupNode, GroupNode]>;

beforeAll(async () => {
  const [group, { workers }] = await Promise.all([
    nodes.group({ FAILOVER_TIMEOUT: "3s" }),
    nodes.cluster(directory(), {}),
  ]);
  places = { group, "partitioned cluster": workers };
});

async function subscribed(node: GroupNode, line: string): Promise<Wire> {
  const wire = dial(node);
  expect(await wire.ask(line)).toContain("subscribe");
  return wire;
}

const untilCounted = (wire: Wire, channel: string, count: number) =>
  waitUntil(async () => (await wire.ask(`PUBLISH ${channel} x`)) === `:${count}\r\n`);

test.each([...PLACES])(
  "in a %s, every subscriber gets every message once, in its publisher's order",
  async (place) => {
    using stack = new DisposableStack();
    const subscribers = await Promise.all(places[place].map((at) => subscribed(at, "SUBSCRIBE c")));
    const publishers = places[place].map((node) => stack.use(dial(node)));
    for (const wire of publishers) await untilCounted(wire, "c", 3);
    const sent = times(3, (from) => times(300, (number) => `${from}:\xff${number}`));
    const counts = publishers.map((wire, from) =>
      wire.pipelined((sent[from] ?? []).map((message) => `PUBLISH c ${message}`)),
    );
    expect(new Set((await Promise.all(counts)).flat())).toEqual(new Set([":3\r\n"]));
    for (const wire of subscribers) {
      const received = times(3, (): string[] => []);
      while (received.flat().length < 900) {
        const message = (await wire.reply()).split("\r\n")[6] ?? "";
        received[Number(message[0])]?.push(message);
      }
      expect(received).toEqual(sent);
      expect(await stack.use(wire).ask("PING")).toBe(encode("pong "));
    }
  },
);

test.each([...PLACES])("in a %s, shard channels are separate and span all nodes", async (place) => {
  using shard = await subscribed(places[place][0], "SSUBSCRIBE s");
  for (const node of places[place]) {
    using wire = dial(node);
    await wire.pipelined(["PUBLISH s 0", "SPUBLISH s 1", "EVAL redis.call('SPUBLISH','s',2) 0"]);
    for (const sent of [1, 2]) expect(await shard.reply()).toBe(encode(`smessage s ${sent}`));
    expect(await wire.ask("PUBSUB SHARDCHANNELS")).toBe(encode("s"));
    expect(await wire.ask("PUBSUB SHARDNUMSUB s")).toEndWith(":1\r\n");
    expect(await wire.ask("PUBSUB NUMSUB s")).toEndWith(":0\r\n");
  }
});

test.each([...PLACES])("in a %s, PUBSUB reports on all nodes and INFO on one", async (place) => {
  const [first, second, third] = places[place];
  using one = await subscribed(first, "SUBSCRIBE room1");
  using other = await subscribed(second, "SUBSCRIBE room1");
  for (const wire of [one, other]) await wire.ask("PSUBSCRIBE room*");
  await other.ask("PSUBSCRIBE hall?");
  using wire = dial(third);
  const ask = () => wire.pipelined(["PUBSUB CHANNELS r*", "PUBSUB NUMSUB room1", "PUBSUB NUMPAT"]);
  expect(await ask()).toEqual([encode("room1"), `*2\r\n${bulk("room1")}:2\r\n`, ":2\r\n"]);
  const inScript =
    "return {redis.call('PUBSUB','NUMSUB','room1')[2],redis.call('PUBSUB','NUMPAT')}";
  await waitUntil(async () => (await wire.ask(["EVAL", inScript, "0"])) === "*2\r\n:2\r\n:2\r\n");
  using beside = dial(second);
  expect(await beside.ask("CLIENT LIST")).toMatch(/flags=P .* sub=1 psub=2 /);
  expect(await beside.ask("INFO")).toMatch(
    /pubsub_clients:1\r.*channels:1\r\npubsub_patterns:2\r/s,
  );
  await other.ask("PUNSUBSCRIBE room*");
  await other.ask("PSUBSCRIBE yard?");
  expect(await wire.ask("PUBSUB NUMPAT")).toBe(":3\r\n");
  for (const gone of [one, other]) gone.socket.destroy();
  const none = ["*0\r\n", `*2\r\n${bulk("room1")}:0\r\n`, ":0\r\n"].join();
  await waitUntil(async () => (await ask()).join() === none, { what: "the subscriptions to end" });
});

test("a message follows the commit of earlier writes, and a failed EXEC sends none", async () => {
  const [first, second, third] = places["partitioned cluster"];
  using subscriber = await subscribed(first, "SUBSCRIBE changes");
  using reader = dial(third);
  using wire = dial(second);
  await wire.pipelined(["WATCH k", "SET k 0", "MULTI", "PUBLISH changes watched", "EXEC"]);
  await wire.pipelined(["MULTI", "PUBLISH changes aborted", "NOSUCH", "EXEC"]);
  const ways = [
    ["MULTI", "PUBLISH changes 0", "SET k 0!", "EXEC"],
    ["SET k 1!", "PUBLISH changes 1"],
  ];
  for (const [round, lines] of ways.entries()) {
    const replies = wire.pipelined(lines);
    expect(await subscriber.reply()).toBe(encode(`message changes ${round}`));
    expect(await reader.ask("GET k")).toBe(bulk(`${round}!`));
    await replies;
  }
});

test("a subscriber that does not read is disconnected, and the others lose nothing", async () => {
  const [first, second] = places["partitioned cluster"];
  using slow = await subscribed(first, "SUBSCRIBE large");
  using reading = await subscribed(first, "SUBSCRIBE large");
  using wire = dial(second);
  slow.socket.pause();
  const message = "m".repeat(2 * 1024 * 1024);
  const isDropped = async () =>
    (await nodes.ask(first, "GET /metrics")).text.match(/subscribers_dropped_total\S* 1\n/);
  let sent = 0;
  for (; sent < 40 && (sent < 16 || !(await isDropped())); sent++) {
    await wire.ask(["PUBLISH", "large", message]);
    expect((await reading.reply()) === encode(["message", "large", message])).toBe(true);
  }
  expect(sent).toBeWithin(17, 40);
  slow.socket.resume();
  expect((await slow.rest()).length).toBeLessThan(sent * message.length);
  await first.untilPrinted("subscriber.dropped");
});

test("the subscriptions of a client that does not read still take effect", async () => {
  const [, node] = places.group;
  using deaf = await subscribed(node, "UNSUBSCRIBE");
  using wire = dial(node);
  deaf.socket.pause();
  // The confirmations exceed the buffers of the OS.
  const name = "c".repeat(1_000);
  const task = `SUBSCRIBE ${name}\r\nUNSUBSCRIBE ${name}\r\n`;
  await deaf.send(`${task.repeat(8_000)}SUBSCRIBE last\r\n`);
  await untilCounted(wire, "last", 1);
});

test("messages keep flowing while the leader is down and after it is replaced", async () => {
  const findLeader = async () => {
    const roles = await Promise.all(places.group.map((node) => nodes.ask(node, "GET /status")));
    return places.group[roles.findIndex(({ body }) => body.role === "leader")];
  };
  const leader = await waitUntil(findLeader, { what: "a leader", timeoutMs: 60_000 });
  const [first, second] = places.group.filter((node) => node !== leader) as [GroupNode, GroupNode];
  using subscriber = await subscribed(first, "SUBSCRIBE alive");
  using wire = dial(second);
  using writer = dial(second);
  let sent = 0;
  const publish = async () => {
    await wire.ask(`PUBLISH alive ${++sent}`);
    expect(await subscriber.reply()).toBe(encode(`message alive ${sent}`));
  };
  await publish();
  await leader.stop("SIGKILL");
  await publish();
  expect(await wire.ask("PUBSUB NUMSUB alive")).toEndWith(":1\r\n");
  const isWritable = async () => (await Promise.all([writer.ask("SET k 1"), publish()]))[0] === OK;
  await waitUntil(isWritable, { what: "a new leader", timeoutMs: 60_000 });
  await publish();
});

test("commands wait until a node that has just started knows its group", async () => {
  const early = nodes.start({ ...PATIENT, ROLE: "follower" });
  const hasty = nodes.start({ ROLE: "follower", REPLICATION_TIMEOUT: "100ms" });
  for (const node of [early, hasty]) await node.untilPrinted("node.started");
  using stack = new DisposableStack();
  const ask = (node: GroupNode, line: string) => stack.use(dial(node)).ask(line);
  const waiting = [ask(hasty, "SUBSCRIBE a"), ask(early, "SSUBSCRIBE a")];
  expect(await ask(hasty, "PUBLISH a 1")).toStartWith(
    "-LOADING Redis is loading the dataset in memory. This node ",
  );
  for (const line of NEED_A_GROUP.split("|")) waiting.push(ask(early, line));
  nodes.start({ ...PATIENT, FOLLOWERS: `${early.url},${hasty.url}`, WRITE_QUORUM: "1" });
  for (const reply of await Promise.all(waiting)) expect(reply).toMatch(/^[+:*$]/);
});
