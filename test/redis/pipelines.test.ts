/** Pipelined commands share rounds of replication, and behave as if they ran one at a time. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, type Line, OK, times, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const PLACES = ["leader", "follower", "worker"] as const;
const QUEUED = "+QUEUED\r\n";
let places: Record<(typeof PLACES)[number], GroupNode>;

beforeAll(async () => {
  const [pair, { workers }] = await Promise.all([nodes.pair(), nodes.cluster(directory(), {})]);
  places = { ...pair, worker: workers[0] };
});

const multi = (...lines: Line[]) => ["MULTI", ...lines, "EXEC"];

/** The writes of one round have the same version. */
async function roundsOf(node: GroupNode, keys: readonly string[]): Promise<number> {
  const versions = new Set<string>();
  for (const key of keys) {
    const { body } = await nodes.ask(node, `GET /kv/${encodeURIComponent(key)}?level=linearizable`);
    expect(body.version).toBeString();
    versions.add(body.version);
  }
  return versions.size;
}

/** Returns all messages that `publisher` has sent to the channel `c`. */
async function messagesOf(publisher: Wire, subscriber: Wire): Promise<string[]> {
  await publisher.ask("PUBLISH c end");
  const messages: string[] = [];
  for (;;) {
    const message = (await subscriber.reply()).split("\r\n").at(-2) ?? "end";
    if (message === "end") return messages;
    messages.push(message);
  }
}

const SCRIPT = "redis.call('SET',KEYS[1],1)redis.call('PUBLISH','c',KEYS[1])";
const SHAPES: Record<string, (key: string) => Line[]> = {
  transactions: (key) => multi(`GET ${key}`, `INCR ${key}`, `EXPIRE ${key} 900`, `GET ${key}`),
  scripts: (key) => [`EVAL ${SCRIPT} 1 ${key}`],
  "writes with messages": (key) => [`SET ${key} 1`, `PUBLISH c ${key}`],
  "transactions with messages": (key) => multi(`SET ${key} 1`, `PUBLISH c ${key}`),
};

describe.each([...PLACES])("at a %s", (place) => {
  test.each(Object.entries(SHAPES))("200 %s take at most 8 rounds", async (name, linesOf) => {
    using wire = dial(places[place]);
    using subscriber = dial(places[place]);
    await subscriber.ask("SUBSCRIBE c");
    const keys = times(200, (at) => `{${place}}${name.replaceAll(" ", "-")}${at}`);
    const replies = await wire.pipelined(keys.flatMap(linesOf));
    expect(replies.join("")).not.toMatch(/^-/m);
    expect(await roundsOf(places[place], keys)).toBeLessThanOrEqual(8);
    expect(await messagesOf(wire, subscriber)).toEqual(name === "transactions" ? [] : keys);
  });

  test("transactions that read too much together still share rounds", async () => {
    using wire = dial(places[place]);
    const value = "v".repeat(150_000);
    await wire.ask(`SET {r}large ${value}`);
    const keys = times(40, (at) => `{r}${place}${at}`);
    const lines = keys.flatMap((key) => multi(`INCR ${key}`, "GET {r}large"));
    const replies = new Set(await wire.pipelined(lines));
    expect(replies).toEqual(new Set([OK, QUEUED, `*2\r\n:1\r\n${bulk(value)}`]));
    expect(await roundsOf(places[place], keys)).toBeWithin(2, 9);
  });

  test("a limit fails only its transaction, and other messages are sent once", async () => {
    using wire = dial(places[place]);
    using subscriber = dial(places[place]);
    await subscriber.ask("SUBSCRIBE c");
    const count = `INCR {l}${place}`;
    const replies = await wire.pipelined([
      ...multi(count, "PUBLISH c first"),
      "PUBLISH c second",
      ...multi(count, "PUBLISH c never", "SETRANGE {l}long 400000000 x"),
      ...multi(count, "PUBLISH c third"),
    ]);
    expect(replies[9]).toMatch(/^-ERR .*limit/);
    expect(replies.at(-1)).toBe("*2\r\n:2\r\n:1\r\n");
    expect(await messagesOf(wire, subscriber)).toEqual(["first", "second", "third"]);
  });
});

test("consecutive GETs of any value are answered and counted like single ones", async () => {
  using wire = dial(places.follower);
  const sizes = [0, 1, 65, 9_000, 9_001, 20_000];
  await wire.pipelined([...sizes.map((size) => `SET g${size} ${"é".repeat(size)}`), "SADD gset a"]);
  await nodes.ask(places.leader, "PUT /kv/gjson", { body: { value: "plain" } });
  await nodes.ask(places.leader, "PUT /kv/gescaped", { body: { value: "a\nb" } });
  const names = [...sizes, 1, "json", "escaped", 1, "set", 1, "absent", 1, "1 extra"];
  const lines = [...names, ...times(70, () => 1)].map((name) => `GET g${name}`);
  const counts = async () =>
    (await wire.ask("INFO stats")).match(/(?<=(_hits|_misses|commands_processed):)\d+/g) ?? [];
  async function run(way: "oneByOne" | "pipelined") {
    const before = await counts();
    const replies = await wire[way](lines);
    return [replies, (await counts()).map((count, at) => Number(count) - Number(before[at]))];
  }
  const single = await run("oneByOne");
  expect(single[1]).toHaveLength(3);
  expect(await run("pipelined")).toEqual(single);
});

test("the SETs of one turn share a round, and each client has its own event and WAIT", async () => {
  const { leader } = await nodes.pair();
  using subscriber = dial(leader);
  await subscriber.oneByOne([
    "CONFIG SET notify-keyspace-events E$",
    "SUBSCRIBE __keyevent@0__:set",
  ]);
  using open = new DisposableStack();
  const keys = ["a", "b", "c"];
  const wires = keys.map(() => open.use(dial(leader)));
  await Promise.all(wires.map((wire) => wire.ask("PING")));
  const expected = keys.map((key) => encode(`message __keyevent@0__:set ${key}`));
  // The commands after the end of a time slice run alone, and a new or busy node can use up its
  // slice on the first one. So a burst may not be shared, but each must have the same results.
  let rounds = keys.length;
  for (let burst = 0; burst < 50 && rounds > 1; burst++) {
    // The stopped node finds all commands waiting when it continues.
    leader.kill("SIGSTOP");
    await Promise.all(wires.map((wire, at) => wire.send(encode(`SET ${keys[at]} ${burst}`))));
    leader.kill("SIGCONT");
    for (const wire of wires) {
      expect([await wire.reply(), await wire.ask("WAIT 1 0")]).toEqual([OK, ":1\r\n"]);
    }
    const events = [await subscriber.reply(), await subscriber.reply(), await subscriber.reply()];
    expect(events.toSorted()).toEqual(expected);
    rounds = await roundsOf(leader, keys);
  }
  expect(rounds).toBe(1);
});

test("a transaction across partitions fails alone", async () => {
  using wire = dial(places.worker);
  const spread = multi("INCR n", ...times(20, (at) => `SET spread${at} 1`));
  const replies = await wire.pipelined([...multi("INCR n"), "INCR n", ...spread, "INCR n"]);
  expect(replies.slice(-2)).toEqual([expect.stringMatching(/^-CROSSSLOT /), ":3\r\n"]);
});

test("a transaction whose EXEC has not arrived waits, and the earlier ones do not", async () => {
  using wire = dial(places.leader);
  await wire.pipelined([...multi("INCR open"), ...multi("INCR open"), "MULTI", "INCR open"]);
  expect(await wire.pipelined(["DISCARD", "GET open"])).toEqual([OK, bulk("2")]);
});

test("a script that does not compile is forgotten, even if it was planned twice", async () => {
  using wire = dial(places.leader);
  const exists = `SCRIPT EXISTS ${Bun.SHA1.hash("((", "hex")}`;
  expect((await wire.pipelined([...multi("EVAL (( 0"), exists])).at(-1)).toBe("*1\r\n:0\r\n");
});

test("messages wait for the outcome, and an indeterminate one answers every command", async () => {
  const { leader, follower } = await nodes.pair({ REPLICATION_TIMEOUT: "700ms" });
  using wire = dial(leader);
  using subscriber = dial(leader);
  await subscriber.ask("SUBSCRIBE c");
  await wire.ask("INCR ready");
  follower.kill("SIGSTOP");
  const lines = [
    ...multi("SET a 1", "PUBLISH c never"),
    ...["SET b 1", "PUBLISH c plain"],
    ...multi("PUBLISH c alone"),
    ...multi("SET c 1"),
  ];
  const replies = wire.pipelined(lines);
  expect(await subscriber.reply()).toBe(encode("message c plain"));
  expect((await nodes.ask(leader, "GET /metrics")).text).toMatch(/"indeterminate".* 3$/m);
  const lost = expect.stringMatching(/^-INDETERMINATE /);
  expect(await replies).toEqual([
    ...[OK, QUEUED, QUEUED, lost],
    ...[lost, ":1\r\n"],
    ...[OK, QUEUED, "*1\r\n:1\r\n"],
    ...[OK, QUEUED, lost],
  ]);
  // As without a pipeline, the commands of a failed transaction are not counted.
  expect(await wire.ask("INFO commandstats")).toMatch(/^cmdstat_set:calls=1,/m);
  expect(await messagesOf(wire, subscriber)).toEqual(["alone"]);
  expect((await nodes.ask(leader, "GET /slowlog")).text).toMatch(/PIPELINE.*INDETERMINATE/);
});
