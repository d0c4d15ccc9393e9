/** Values that stay in the socket's buffers, which are freed after their last reader. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import type { Sample } from "#server/contracts/top/sample.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { stopAll } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, type Line, OK, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const large = (bytes: number) => randomBytes(bytes).toString("latin1");
const [A, B, C] = [large(16_385), large(40_000), large(700_000)];
const NAMED = new Map([A, B, C].map((value, at) => [bulk(value), "ABC"[at]]));
const STORED = { set: "C", ttl: "B", nx: "A", one: "B", two: "A", multi: "B", swapped: "A" };

/** Replaces the large values in a reply with their names, so that a failure is readable. */
function short(reply: string): string {
  return NAMED.entries().reduce((text, [value, name]) => text.replaceAll(value, `${name}`), reply);
}

/** Stores large values with every such command, alone, in a pipeline and in MULTI. */
async function write(wire: Wire): Promise<void> {
  const steps: [Line, string][] = [
    ["DEL nx", ":0\r\n"],
    [["SET", "set", A], OK],
    ["GET set", "A"],
    [["set", "set", C, "XX", "GET"], "A"],
    [["SETEX", "ttl", "0", A], "-ERR invalid expire time in 'setex' command\r\n"],
    [["PSETEX", "ttl", "3600000", B], OK],
    [["SETNX", "nx", A], ":1\r\n"],
    [["SETNX", "nx", B], ":0\r\n"],
    [["MSET", "one", B, "small", "1", "two", A], OK],
    ["MULTI", OK],
    [["SET", "multi", A], "+QUEUED\r\n"],
    ["DISCARD", OK],
    ["MULTI", OK],
    [["SET", "multi", B], "+QUEUED\r\n"],
    [["SET", "swapped", B], "+QUEUED\r\n"],
    [["GETSET", "swapped", A], "+QUEUED\r\n"],
    ["STRLEN multi", "+QUEUED\r\n"],
    ["EXEC", `*4\r\n${OK}${OK}B:${B.length}\r\n`],
  ];
  const [lines, replies] = [steps.map(([line]) => line), steps.map(([, reply]) => reply)];
  expect((await wire.oneByOne(lines)).map(short)).toEqual(replies);
  await wire.ask("DEL nx");
  expect((await wire.pipelined(lines)).map(short)).toEqual(replies);
}

async function expectStored(wire: Wire): Promise<void> {
  const replies = await wire.pipelined(Object.keys(STORED).map((key) => `GET ${key}`));
  expect(replies.map(short)).toEqual(Object.values(STORED));
}

test("large values are forwarded, and reach a follower long after their reply", async () => {
  const group = await nodes.group({ WRITE_QUORUM: "0", MIN_DELAY: "200ms", MAX_DELAY: "200ms" });
  for (const node of group.slice(0, 2)) {
    using wire = dial(node);
    await wire.ask("DEL nx");
    await write(wire);
  }
  await untilReplicated(group);
  for (const node of group) {
    using wire = dial(node);
    await wire.ask("READONLY");
    await expectStored(wire);
  }
});

test("large values that arrive over TLS survive a checkpoint and a restart", async () => {
  const { tls, authority } = nodes.credentials;
  const env = { ...tls, DATA_DIR: directory() };
  const node = await nodes.alone(env);
  using writer = dial(node, { ca: authority.cert });
  await write(writer);
  await stopAll([node], "SIGTERM");
  using reader = dial(await nodes.alone(env), { ca: authority.cert });
  await expectStored(reader);
});

test("MONITOR, the slow log, top and a watch see a large value, unless it is cut off", async () => {
  const node = await nodes.alone({ SLOWLOG_THRESHOLD: "0ms" });
  using wire = dial(node);
  using monitor = dial(node);
  using top = dial(node);
  using leaving = dial(node);
  const value = "0123456789".repeat(5_000);
  const watch = await nodes.open(node, "GET /watch?prefix=k");
  const id = (await top.ask("CLIENT ID")).slice(1, -2);
  const sampled = top.ask("CLIENT LIST TOP 60000");
  const isSampling = async () => (await wire.ask(`CLIENT LIST ID ${id}`)).includes("client|list");
  await waitUntil(isSampling, { what: "the sample to start" });
  await monitor.ask("MONITOR");

  leaving.socket.end(encode(["SET", "k", value]).slice(0, -100));
  expect(await leaving.rest()).toBe("");
  expect(await wire.ask(["SETNX", "k", value])).toBe(":1\r\n");

  const [, shown = "", more] = /"k" "(\d+)\.\.\. \((\d+) more/.exec(await monitor.reply()) ?? [];
  expect(shown).toBe(value.slice(0, value.length - Number(more)));
  expect(await wire.ask("SLOWLOG GET 1")).toContain("SETNX");
  await wire.ask(`CLIENT UNBLOCK ${id}`);
  const sample: Sample = JSON.parse((await sampled).split("\r\n")[1] ?? "");
  expect(JSON.stringify(sample)).toContain(`"bytesIn":${"SETNXk".length + value.length}`);
  let events = "";
  for await (const text of watch.body!.pipeThrough(new TextDecoderStream())) {
    events += text;
    if (/"version".*\n\n$/s.test(events.slice(value.length))) break;
  }
  expect(events.includes(`"value":"${value}"`)).toBe(true);
});
