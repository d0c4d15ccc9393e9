/** Requests that followers forward over call links, on real processes. */
import { beforeAll, describe, expect, test } from "bun:test";
import { metricIn } from "../support/checks/figures.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { encode, OK, times } from "./wire.ts";

const { nodes } = redisNodes();

async function metric(node: GroupNode, name: string): Promise<number> {
  const text = await (await nodes.open(node, "GET /metrics", { as: "read" })).text();
  return metricIn(text, name);
}

test("with TLS, tokens and a peer secret, a follower forwards over a link", async () => {
  const [leader, follower] = await nodes.group();
  const write = await nodes.ask(follower, "PUT /kv/a", { as: "write", body: { value: 1 } });
  const read = await nodes.ask(follower, "GET /kv/a?level=linearizable", { as: "read" });
  expect([write.body, read.body]).toMatchObject([{ node: "node1" }, { node: "node1", value: 1 }]);
  const metrics = await (await nodes.open(leader, "GET /metrics", { as: "read" })).text();
  expect(metrics).not.toContain('method="PUT"');
  // A link from the group's startup may still be closing. The call link stays, and is not counted.
  const hasNoLinks = async () => (await metric(leader, "kvnode_peer_links")) === 0;
  await waitUntil(hasNoLinks, { what: "the leader to count no links" });
  const acknowledged = 'kvnode_writes_total{outcome="acknowledged"}';
  expect([await metric(follower, acknowledged), await metric(leader, acknowledged)]).toEqual([
    1, 0,
  ]);
});

test("commands that return no value are not limited by the size of the values", async () => {
  const { leader, follower } = await nodes.pair();
  const value = `${"v".repeat(1_000_000)}end`;
  using writer = dial(leader);
  await writer.ask(["SET", "page", value]);
  const exists = ["EXISTS", ...times(100, () => "page")];
  const facts = times(100, () => ["STRLEN page", "TYPE page", "TTL page", "GETRANGE page -3 -1"]);
  const replies = times(100, () => `:${value.length}\r\n+string\r\n:-1\r\n$3\r\nend\r\n`);
  for (const node of [leader, follower]) {
    using wire = dial(node);
    expect(await wire.ask(exists)).toBe(":100\r\n");
    // A follower forwards a transaction with a write.
    const all = await wire.pipelined(["MULTI", "SET a 1", exists, ...facts.flat(), "EXEC"]);
    expect(all.at(-1)).toBe(`*402\r\n${OK}:100\r\n${replies.join("")}`);
  }
});

describe("in a group with automatic failover", () => {
  let group: [GroupNode, GroupNode, GroupNode];

  beforeAll(async () => {
    group = await nodes.group((index) => ({ MAX_VALUE_BYTES: index === 0 ? "1MiB" : "2MiB" }));
  });

  test("the commands of many connections share a message", async () => {
    const follower = group[1];
    using stack = new DisposableStack();
    const wires = times(100, () => stack.use(dial(follower)));
    // A turn has 4 ms for clients. Until its code is compiled, a busy follower fits few commands
    // into that time, and sends a message for each few.
    for (let round = 0; round < 10; round++) {
      await Promise.all(wires.map((wire, at) => wire.ask(`SET warm${at} ${round}`)));
    }
    const before = await metric(follower, "kvnode_link_sent_messages_total");
    // Frozen, the follower finds all commands waiting in one turn.
    follower.kill("SIGSTOP");
    await Promise.all(wires.map((wire, at) => wire.send(encode(`SET shared${at} 1`))));
    follower.kill("SIGCONT");
    expect(await Promise.all(wires.map((wire) => wire.reply()))).toEqual(times(100, () => OK));
    expect((await metric(follower, "kvnode_link_sent_messages_total")) - before).toBeLessThan(25);
  });

  test("the leader applies its own MAX_VALUE_BYTES", async () => {
    const body = { value: "x".repeat(1_500_000) };
    const answer = await nodes.ask(group[1], "PUT /kv/large", { body });
    expect(answer).toMatchObject({ status: 413, body: { error: "too_large", outcome: "refused" } });
    using wire = dial(group[1]);
    expect(await wire.ask(["SET", "grown", "x".repeat(800_000)])).toBe(OK);
    expect(await wire.ask(["APPEND", "grown", "x".repeat(800_000)])).toStartWith("-ERR ");
  });

  test("an answer of several pieces arrives whole", async () => {
    const value = "x".repeat(1_000_000);
    await nodes.ask(group[1], "PUT /kv/mega", { body: { value } });
    const body = { do: times(3, () => ({ get: "mega" })) };
    const answer = await nodes.ask(group[1], "POST /batch", { body });
    expect(answer).toMatchObject({ status: 200, body: { results: times(3, () => ({ value })) } });
  });

  test("a leader that is stopped with calls in flight fails and repeats none", async () => {
    const [leader, ...followers] = group;
    let hasEnded = false;
    void leader.finished.then(() => {
      hasEnded = true;
    });
    const count = async (index: number) => {
      using wire = dial(followers[index % 2] as GroupNode);
      for (let sum = 1, after = 0; after < 5; sum++, after += Number(hasEnded)) {
        if (index === 0 && sum === 20) leader.kill("SIGTERM");
        expect(await wire.ask(`INCR counter${index}`)).toBe(`:${sum}\r\n`);
      }
    };
    await Promise.all(times(16, count));
  });
});

test("calls in flight when the leader is killed are applied by the next one", async () => {
  const [leader, follower] = await nodes.group({ FAILOVER_TIMEOUT: "2s" });
  using stack = new DisposableStack();
  const wires = times(10, () => stack.use(dial(follower)));
  const sendTogether = async (line: string) => {
    follower.kill("SIGSTOP");
    await Promise.all(wires.map((wire) => wire.send(encode(line))));
    follower.kill("SIGCONT");
  };
  const replies = () => Promise.all(wires.map((wire) => wire.reply()));
  const sequence = async () => (await nodes.ask(leader, "GET /status")).body.watermark as number;
  const sharesBatch = async () => {
    const before = await sequence();
    await sendTogether("INCR warm").then(replies);
    return (await sequence()) === before + 1;
  };
  await waitUntil(sharesBatch, { what: "the writes of one turn to share a batch" });
  leader.kill("SIGSTOP");
  await sendTogether("INCR doubtful");
  // One client leaves after the call has, and an outage of a second drops its write.
  await Bun.sleep(200).then(() => wires.pop()?.socket.end());
  await Bun.sleep(1_000);
  leader.kill("SIGKILL");
  expect((await replies()).sort()).toEqual(times(9, (index) => `:${1 + index}\r\n`));
  expect(await wires[0]?.ask("INCR doubtful")).toBe(":10\r\n");
});
