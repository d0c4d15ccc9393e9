/** Consumer groups on real nodes, where they go beyond the comparison of replies with Redis. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import { encode, OK, times } from "../wire.ts";
import { blockAt, blockedAt, untilBlocked } from "./blocked.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair());
});

const waitFor = (key: string, reader = "g a") =>
  `XREADGROUP GROUP ${reader} COUNT 1 BLOCK 0 STREAMS ${key} >`;
const idsIn = (reply: string) => [...(reply.match(/\d+-\d+/g) ?? [])];
const adding = (key: string, count: number) => times(count, (at) => `XADD ${key} 1-${at} f v`);

test("an entry goes to the first consumer of each group, and to every plain reader", async () => {
  using wire = dial(leader);
  await wire.oneByOne(["XGROUP CREATE fan g $ MKSTREAM", "XGROUP CREATE fan h $"]);
  using first = await blockAt(follower, waitFor("fan", "g a"));
  using second = await blockAt(follower, waitFor("fan", "g b"));
  using other = await blockAt(follower, waitFor("fan", "h a"));
  using plain = await blockAt(follower, "XREAD BLOCK 0 STREAMS fan 0");
  await wire.ask("XADD fan 1-0 f v");
  for (const one of [first, other, plain]) expect(idsIn(await one.reply())).toEqual(["1-0"]);
  expect(await blockedAt(follower)).toBe(1);
  await wire.ask("XADD fan 2-0 f v");
  expect(idsIn(await second.reply())).toEqual(["2-0"]);
});

test("a consumer of two streams is served from the one whose group is rewound", async () => {
  using wire = dial(leader);
  await wire.oneByOne([
    "XGROUP CREATE one g $ MKSTREAM",
    "XADD two 1-0 f v",
    "XGROUP CREATE two g $",
  ]);
  using both = await blockAt(follower, "XREADGROUP GROUP g a BLOCK 0 STREAMS one two > >");
  await wire.ask("XGROUP SETID two g 0");
  expect(idsIn(await both.reply())).toEqual(["1-0"]);
});

test.each([
  ["XGROUP DESTROY gone g", "-NOGROUP"],
  ["DEL gone", "-NOGROUP"],
  ["RENAME gone elsewhere", "-NOGROUP"],
  ["FLUSHALL", "-NOGROUP"],
  ["PEXPIRE gone 1", "-NOGROUP"],
  ["MOVE gone 1", "-NOGROUP"],
  ["EVAL redis.call('XADD','x','*',1,1)redis.call('RENAME','x','gone') 0", "-NOGROUP"],
  ["SET gone text", "-WRONGTYPE"],
])("after %s, blocked consumers get %s", async (command, error) => {
  using wire = dial(leader);
  await wire.oneByOne(["DEL gone", "XGROUP CREATE gone g $ MKSTREAM"]);
  using near = await blockAt(leader, waitFor("gone"));
  using far = await blockAt(follower, waitFor("gone"));
  await wire.ask(command);
  for (const one of [near, far]) expect(await one.reply()).toStartWith(error);
});

test("a consumer that finds nothing is listed, also while it is blocked", async () => {
  using wire = dial(follower);
  await wire.oneByOne(["XGROUP CREATE mail g $ MKSTREAM", "XREADGROUP GROUP g ann STREAMS mail >"]);
  using blocked = await blockAt(follower, waitFor("mail", "g bob"));
  const listed = () => wire.ask("XINFO CONSUMERS mail g");
  expect(await listed()).toMatch(/ann.*inactive\r\n:-1.*bob.*inactive\r\n:-1/s);
  await wire.ask("XGROUP DELCONSUMER mail g bob");
  expect(await listed()).not.toContain("bob");
  await wire.ask("XADD mail 1-0 f v");
  expect(idsIn(await blocked.reply())).toEqual(["1-0"]);
  expect(await listed()).toMatch(/bob.*inactive\r\n:\d/s);
});

test.each([
  "XREADGROUP GROUP g a STREAMS polled >",
  "XREADGROUP GROUP g a STREAMS polled 0",
  "XREADGROUP GROUP g a BLOCK 1 STREAMS polled >",
  "XAUTOCLAIM polled g a 0 0",
])("%s resets the idle time without a write", async (poll) => {
  using wire = dial(follower);
  await wire.oneByOne(["DEL polled", "XGROUP CREATE polled g $ MKSTREAM", poll, "WATCH polled"]);
  const described = () => wire.ask("XINFO STREAM polled FULL");
  const before = await described();
  await waitUntil(async () => (await wire.ask(poll).then(described)) !== before);
  expect(await wire.oneByOne(["MULTI", "EXEC"])).toEqual([OK, "*0\r\n"]);
});

test("1,000 blocked consumers get one entry each", async () => {
  using wire = dial(leader);
  using stack = new DisposableStack();
  await wire.ask("XGROUP CREATE crowd g $ MKSTREAM");
  const consumers = times(1_000, () => stack.use(dial(follower)));
  const replies = consumers.map((one, at) => one.ask(waitFor("crowd", `g c${at}`)));
  await untilBlocked(follower, 1_000);
  await wire.pipelined(adding("crowd", 1_000));
  expect(new Set((await Promise.all(replies)).flatMap(idsIn)).size).toBe(1_000);
  expect(await wire.ask("XINFO GROUPS crowd")).toMatch(/consumers\r\n:1000.*pending\r\n:1000/s);
});

test("a trim that copies the remaining entries keeps the groups", async () => {
  using wire = dial(follower);
  await wire.pipelined([...adding("long", 500), "XGROUP CREATE long g 0", waitFor("long")]);
  expect(await wire.oneByOne(["XTRIM long MAXLEN 2", "XLEN long"])).toEqual([":498\r\n", ":2\r\n"]);
  expect(idsIn(await wire.ask(waitFor("long")))).toEqual(["1-498"]);
  expect(idsIn(await wire.ask("XPENDING long g - + 9 a"))).toEqual(["1-0", "1-498"]);
});

test("a name above the limit is refused before anything is delivered", async () => {
  using wire = dial(leader);
  const name = "\xff".repeat(1_024);
  await wire.oneByOne(["XADD names 1-0 f v", `XGROUP CREATE names ${name} 0`]);
  expect(await wire.ask(waitFor("names", `${name} ${name}x`))).toContain("shorten it");
  expect(idsIn(await wire.ask(waitFor("names", `${name} ${name}`)))).toEqual(["1-0"]);
  expect(await wire.ask(`XPENDING names ${name}`)).toEndWith(encode(`${name} 1`));
});

test("through a failover, each entry is delivered once and stays pending", async () => {
  const [old, one, other] = await nodes.group({ FAILOVER_TIMEOUT: "2s" });
  using producer = dial(one);
  await producer.ask("XGROUP CREATE jobs g $ MKSTREAM");
  let delivered = 0;
  const consumers = times(8, async (at) => {
    using wire = dial(at % 2 === 0 ? one : other);
    const ids: string[] = [];
    for (let left = 50; left > 0; left--) {
      ids.push(...idsIn(await wire.ask(waitFor("jobs", `g c${at}`))));
      if (++delivered === 150) old.kill("SIGKILL");
    }
    expect(idsIn(await wire.ask(`XPENDING jobs g - + 999 c${at}`))).toEqual(ids);
    return ids;
  });
  const added = (await producer.oneByOne(adding("jobs", 400))).flatMap(idsIn);
  expect(added).toHaveLength(400);
  expect((await Promise.all(consumers)).flat().sort()).toEqual(added.sort());
});

test("consumers can drain a stream that has filled the memory", async () => {
  using wire = dial(await nodes.alone({ MAX_MEMORY: "256MiB" }));
  await wire.ask("XGROUP CREATE full g $ MKSTREAM");
  const add = () => wire.ask(`XADD full 1-* f ${"v".repeat(200_000)}`);
  while ((await add()).startsWith("$"));
  expect(await add()).toStartWith("-OOM");
  expect(idsIn(await wire.ask(waitFor("full")))).toEqual(["1-0"]);
  expect(await wire.ask("XCLAIM full g other 0 1-0 JUSTID")).toBe(encode("1-0"));
  expect(await wire.oneByOne(["XACK full g 1-0", "XDEL full 1-0"])).toEqual([":1\r\n", ":1\r\n"]);
});
