/** Strings in chunks, over HTTP. compare.test.ts has their Redis commands. */
import { beforeAll, expect, test } from "bun:test";
import { untilReplicated } from "../../support/http/until-replicated.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { dial, redisNodes } from "../nodes.ts";

const { nodes, directory } = redisNodes();
let group: readonly [GroupNode, GroupNode, GroupNode];
let workers: typeof group;

beforeAll(async () => {
  // Delays leave gaps at the follower that is not needed for the quorum.
  const delayed = nodes.group({ WRITE_QUORUM: "1", MIN_DELAY: "0ms", MAX_DELAY: "30ms" });
  [group, { workers }] = await Promise.all([delayed, nodes.cluster(directory(), {})]);
});

test.each([
  ["a JSON string", "", `{"value":"${"\\u00e9é\\n".repeat(9_000)}"}`],
  ["a JSON array", "", `{"value":[${"1.0, ".repeat(9_000)}"é"]}`],
  ["raw bytes", "&raw", "x".repeat(40_000)],
])("a TTL changes nothing else about %s, nor does HEAD", async (_, raw, body) => {
  for (const { node, all } of [
    { node: group[1], all: group },
    { node: workers[0], all: workers },
  ]) {
    const ask = async (method: string, path: string, init?: RequestInit) => {
      const answer = await fetch(node.url + path, { method, ...init });
      const named = ["etag", "content-type", "content-length"].map((it) => answer.headers.get(it));
      return { status: answer.status, named, text: await answer.text() };
    };
    const key = "/kv/big?db=1";
    const paths = ["", "&raw"].map((more) => `${key}&level=linearizable${more}`);
    const lists = ["/kv?db=1", "/kv?db=1&values=false&type=string", "/usage?db=1"];
    async function shown() {
      const read = await Promise.all(paths.map((path) => ask("GET", path)));
      const heads = await Promise.all(paths.map((path) => ask("HEAD", path)));
      expect(heads).toEqual(read.map((one) => ({ ...one, text: "" })));
      await untilReplicated(all);
      const headers = { "if-none-match": read[0]?.named[0] ?? "" };
      expect((await ask("GET", key, { headers })).status).toBe(304);
      return [read, await Promise.all(lists.map((path) => ask("GET", path)))];
    }
    await ask("PUT", key + raw, { body });
    const before = await shown();
    await ask("PATCH", key, { body: '{"ttl":"1h"}' });
    const { text } = await ask("PATCH", key, { body: '{"ttl":null}' });
    expect(text).toContain(raw ? btoa(body) : body.slice(1, -1));
    expect(await shown()).toEqual(before);
  }
});

test("HEAD follows each change of a Redis string, and a minimal renewal has no value", async () => {
  for (const node of [group[0], group[1], workers[0]]) {
    using wire = dial(node);
    const url = `${node.url}/kv/redis`;
    async function shown(method: string, raw: string) {
      const answer = await fetch(`${url}?level=linearizable${raw}`, { method });
      await answer.arrayBuffer();
      return ["etag", "content-type", "content-length"].map((it) => answer.headers.get(it));
    }
    for (const change of [
      ["SET", "redis", '"\xc3\xa9\n\0'.repeat(5_000)],
      ["SET", "redis", "x".repeat(25_000)],
      "PERSIST redis",
      "SETRANGE redis 7 \n",
      "SETRANGE redis 20000 \xff",
      "SETRANGE redis 20000 x",
      ["SET", "redis", "\xff".repeat(25_000)],
    ]) {
      await wire.ask(change);
      const raws = ["", "&raw"];
      const expected = await Promise.all(raws.map((raw) => shown("GET", raw)));
      expect(await Promise.all(raws.map((raw) => shown("HEAD", raw)))).toEqual(expected);
      const headers = { prefer: "return=minimal", "idempotency-key": crypto.randomUUID() };
      for (const _ of ["first", "retry"]) {
        const answer = await fetch(url, { method: "PATCH", headers, body: '{"ttl":"1h"}' });
        const text = await answer.text();
        expect(text).toStartWith(`{"key":"redis","version":${expected[0]?.[0]},"ttl":`);
      }
      await fetch(url, { method: "PATCH", body: '{"ttl":null}' }).then((it) => it.text());
      expect(await Promise.all(raws.map((raw) => shown("HEAD", raw)))).toEqual(expected);
    }
  }
});

test("a minimal batch does not read the values that it renews", async () => {
  const [leader] = group;
  using wire = dial(leader);
  await wire.ask(["SET", "renewed", "x".repeat(500_000)]);
  // Together, the values would exceed what one batch may read.
  const body = JSON.stringify({ do: Array(400).fill({ renew: "renewed", ttl: "1h" }) });
  const headers = { prefer: "return=minimal" };
  const answer = await fetch(`${leader.url}/batch`, { method: "POST", headers, body });
  expect(await answer.json()).toMatchObject({ results: [] });
  expect(await wire.ask("TTL renewed")).toMatch(/^:3\d{3}\r/);
  await wire.ask("DEL renewed");
});

test("no read, event or backup has a change without those before it", async () => {
  const [leader, follower] = group;
  using writer = dial(leader);
  using reader = dial(follower);
  const CHANGES = 45;
  // The changes go round three chunks, and each leaves one more "x".
  const offsetOf = (change: number) => 9_000 * (change % 3) + change;
  const states = ["-".repeat(20_000)];
  await writer.ask(["SET", "hot", states[0] as string]);
  await untilReplicated(group);
  const watch = await nodes.open(follower, "GET /watch?prefix=hot");
  const paths = ["/kv/hot?level=local", "/kv", "/dump", "/backup", "/backup?level=local"];
  const texts: Promise<string>[] = [];
  for (let change = 0; change < CHANGES; change++) {
    const [last = "", at] = [states.at(-1), offsetOf(change)];
    states.push(`${last.slice(0, at)}x${last.slice(at + 1)}`);
    await writer.ask(`SETRANGE hot ${at} x`);
    texts.push(...paths.map(async (path) => (await nodes.open(follower, `GET ${path}`)).text()));
    if (change % 9 === 0) texts.push(Promise.resolve(await reader.ask("GET hot")));
  }
  let events = "";
  for await (const text of watch.body!.pipeThrough(new TextDecoderStream())) {
    events += text;
    // A search for such a repetitive substring would take seconds.
    if (events.split('"').includes(states.at(-1) as string)) break;
  }
  for (const text of [events, ...(await Promise.all(texts))]) {
    const values = text.match(/[-x]{20000}/g) ?? [text];
    expect(values.filter((value) => !states.includes(value))).toEqual([]);
  }
});
