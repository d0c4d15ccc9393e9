import { expect, test } from "bun:test";
import { compileGlob } from "#base/keyspace/glob.ts";
import { silentLogger } from "#base/logging/log.ts";
import { createBudgets } from "#base/memory/budgets.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import { Channels } from "#server/redis/pubsub/channels.ts";
import type { Kind } from "#server/redis/pubsub/envelope.ts";
import { Mailbox } from "#server/redis/pubsub/mailbox.ts";
import { Patterns } from "#server/redis/pubsub/patterns.ts";
import { SUBSCRIPTIONS_MAX, Subscriber } from "#server/redis/pubsub/subscriber.ts";
import { Outbox } from "#server/redis/resp/outbox.ts";
import { encode, times } from "../../../redis/wire.ts";

const MIB = 1024 * 1024;
const endOfTurn = () => new Promise((resolve) => setImmediate(resolve));

/** The subscriptions of a node that has no peers. */
function alone(pendingBytes = 64 * MIB, isJoining = false) {
  const peers: Peers = {
    instance: "alone",
    isJoining,
    count: 0,
    isolation: undefined,
    broadcast() {},
    tellEach() {},
    watchLinks() {},
    serve() {},
    ask: async () => [],
    room: () => undefined,
  };
  const budgets = createBudgets({ pendingBytes, maxValueBytes: MIB }, systemClock);
  const maxMemoryBytes = 512 * MIB;
  const channels = new Channels({
    subscriberBytesMax: 32 * 1024 * 1024,
    peers,
    logger: silentLogger,
    clock: systemClock,
    budgets,
    maxMemoryBytes,
  });
  const connect = (kind: Kind, names: readonly string[], room = Number.POSITIVE_INFINITY) => {
    const socket = {
      room,
      writes: [] as string[],
      terminated: false,
      write(bytes: Buffer) {
        const taken = Math.min(socket.room, bytes.length);
        socket.room -= taken;
        socket.writes.push(bytes.toString("latin1", 0, taken));
        return taken;
      },
      terminate() {
        socket.terminated = true;
      },
    };
    const mailbox = new Mailbox({
      socket,
      earlier: new Outbox({ write: () => 0 }),
      address: "client",
      ledger: channels.deliveries,
      isListening: () => true,
    });
    const controls = { kill: socket.terminate };
    const client = { protocol: 2 as const, token: undefined, quits: false, ip: "::1", controls };
    const subscriber = new Subscriber(client, channels, mailbox);
    Array.from(subscriber.subscribe(kind, names));
    return { socket, mailbox, subscriber };
  };
  return { channels, connect, peers };
}

test("the messages of a turn take one write, and counting sends nothing", async () => {
  const { channels, connect } = alone();
  const { socket } = connect("channel", ["news"]);
  connect("pattern", ["n*", "?ews", "other*"]);
  expect([channels.countSubscribers("news"), channels.deliveries.budget.usedBytes]).toEqual([3, 0]);
  expect(["a", "b"].map((message) => channels.publish("news", message))).toEqual([3, 3]);
  await endOfTurn();
  expect(socket.writes).toEqual([encode("message news a") + encode("message news b")]);
});

test("patterns are listed for their count only if several nodes have new ones", async () => {
  const { channels, connect, peers } = alone();
  let listed = 0;
  peers.ask = async (_, [what]) => {
    listed += Number(what === "pattern");
    return [what === "pattern" ? ["a*", "b*"] : ["2", "stamp"]];
  };
  const count = async () => [await channels.census.patternCount("", UNSTOPPABLE), listed];
  expect(await count()).toEqual([2, 0]);
  connect("pattern", ["b*", "c*"]);
  expect([await count(), await count()]).toEqual(times(2, () => [3, 1]));
});

test("messages and replies keep their order through partial writes", async () => {
  const { channels, connect } = alone();
  const { socket, mailbox } = connect("channel", ["c"], 5);
  let expected = "";
  for (const size of [0, 10, 1_024, 1_025, 40_000, 40_000, 70_000, 3]) {
    channels.publish("c", "\xff".repeat(size));
    mailbox.add(`:${size}\r\n`);
    expected += `${encode(["message", "c", "\xff".repeat(size)])}:${size}\r\n`;
  }
  await endOfTurn();
  // A subscriber that lags can still send PING or UNSUBSCRIBE.
  expect(mailbox.blocked).toBe(false);
  while (socket.room === 0) {
    socket.room = 7_001;
    mailbox.drain();
  }
  expect(socket.writes.join("") === expected).toBe(true);
  expect([channels.deliveries.budget.usedBytes, channels.deliveries.waiting.size]).toEqual([0, 0]);
});

test("a message for a subscription in MULTI follows the reply to EXEC", async () => {
  const { channels, connect } = alone();
  const { socket, mailbox } = connect("channel", ["c"]);
  mailbox.holdMessages();
  channels.publish("c", "m");
  await endOfTurn();
  mailbox.add("*0\r\n");
  mailbox.flush();
  expect(socket.writes).toEqual([`*0\r\n${encode("message c m")}`]);
});

test("slow subscribers share a message's memory, and the worst go when it runs out", () => {
  const { channels, connect } = alone(8 * MIB);
  const sharing = times(200, () => connect("pattern", ["shared*"], 0));
  const own = times(3, (at) => connect("channel", [`own${at}`], 0));
  const message = "m".repeat(MIB);
  for (const [channel, count] of Object.entries({ shared: 5, own0: 10, own1: 20, own2: 10 })) {
    times(count, () => channels.publish(channel, message));
  }
  expect(own.map(({ socket }) => socket.terminated)).toEqual([false, true, false]);
  expect(channels.deliveries.dropped).toBe(1);
  expect(channels.deliveries.budget.usedBytes).toBeWithin(25 * MIB, 26 * MIB);
  for (const { subscriber } of [...sharing, ...own]) subscriber.close();
  expect([channels.deliveries.budget.usedBytes, channels.local.pattern.size]).toEqual([0, 0]);
});

test("a connection's subscriptions are limited, and so are a node's", () => {
  const { channels, connect } = alone();
  const patterns = times(SUBSCRIPTIONS_MAX, (at) => `user${at}:*`);
  const { subscriber } = connect("pattern", patterns);
  expect(channels.countSubscribers("user77:inbox")).toBe(1);
  expect(() => [...subscriber.subscribe("channel", ["c"])]).toThrow("open another one");
  expect(() => connect("channel", patterns)).toThrow("raise PENDING_BYTES");
  subscriber.close();
  expect(connect("channel", ["c"]).subscriber.count).toBe(1);
});

test("one connection can't use up a node's subscriptions or complex patterns", () => {
  for (const end of ["", "?"]) {
    const { connect } = alone(4 * MIB);
    const names = (owner: string, count: number) => times(count, (at) => `${owner}${at}${end}`);
    expect(() => connect("pattern", names("greedy", 20_000))).toThrow("too many");
    expect(connect("pattern", names("modest", 2_000)).subscriber.count).toBe(2_000);
  }
});

test("patterns that are costly to match are limited", () => {
  const { channels, connect } = alone();
  const costly = times(400, (at) => `${"*a".repeat(500)}${at}`);
  expect(() => connect("pattern", costly)).toThrow("too many complex patterns");
  expect(channels.publish(`${"a".repeat(1_000)}b7`, "m")).toBe(0);
  expect(connect("pattern", ["simple*", costly[0] ?? ""]).subscriber.count).toBe(2);
  expect(() => channels.check(["c".repeat(1_025)])).toThrow("at most 1024 bytes");
});

test("the index finds the patterns that matching each one would", () => {
  const signs = ["", "a", "\xff", "*", "?", "[ab]", "\\*"];
  const all = [...new Set(signs.flatMap((a) => signs.flatMap((b) => signs.map((c) => a + b + c))))];
  const patterns = new Patterns();
  for (const pattern of all) patterns.add(pattern);
  for (const name of ["a", "*", "ab", "a*", "\xffa", "aaa", "a\xffb*"]) {
    const expected = all.filter((pattern) => compileGlob(pattern)(name));
    expect(patterns.matching(name).sort()).toEqual(expected.sort());
  }
  for (const pattern of all) patterns.delete(pattern);
  expect([patterns.weight, patterns.matching("a")]).toEqual([0, []]);
});

test("pub/sub is refused while the node is joining", () => {
  const { channels } = alone(MIB, true);
  expect(() => channels.check(["c"])).toThrow(expect.objectContaining({ code: "recovering" }));
});
