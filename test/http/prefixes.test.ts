/** Listing by delimiter, usage and prefix deletes over HTTP, in a group and in a cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { startHttpGroup, waitUntilEqual } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";

const TREE = ["t/a", "t/a/", "t/a/1", "t/a/2/x", "t/b:1", "t/b:2", "t/c", "t/é/1", "t/😀/1"];

const [group, cluster] = await Promise.all([
  startHttpGroup({ followers: 2, writeQuorum: 2 }),
  startHttpWorkers({ workers: 3, replicas: 2 }),
]);
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

function put(url: string, key: string, body: object = { value: 12 }) {
  return call("PUT", `${url}/kv/${encodeURIComponent(key)}`, body);
}

async function putAll(url: string, keys: readonly string[]): Promise<void> {
  for (const key of keys) expect((await put(url, key)).status).toBe(200);
}

const urlOf = (nodes: readonly { url: string }[], index: number) => nodes[index]?.url ?? "";

describe.each([
  ["a group", () => group.leader.url, () => urlOf(group.followers, 0)],
  ["a partitioned cluster", () => urlOf(cluster.workers, 0), () => urlOf(cluster.workers, 1)],
])("in %s", (_name, writer, reader) => {
  const get = async (path: string) => (await call("GET", reader() + path)).body;

  beforeAll(() => putAll(writer(), TREE));

  test.each([1, 2, 100])("pages of %d list each key and common prefix once", async (limit) => {
    const path = `/kv?prefix=t/&delimiter=/&delimiter=:&limit=${limit}`;
    const keys: string[] = [];
    const prefixes: string[] = [];
    for (let after: string | null = ""; after !== null;) {
      const page = await get(`${path}&after=${encodeURIComponent(after)}`);
      expect(page.items.length + page.prefixes.length).toBeLessThanOrEqual(limit);
      keys.push(...page.items.map(({ key }: { key: string }) => key));
      prefixes.push(...page.prefixes);
      after = page.next;
    }
    expect(keys).toEqual(["t/a", "t/c"]);
    expect(prefixes).toEqual(["t/a/", "t/b:", "t/é/", "t/😀/"]);
  });

  test("values=false gives the size of each value, and keeps the TTL", async () => {
    const keys = ["v/1", "v/2", "v/3", "v/4"];
    for (const key of keys) await put(writer(), key, { value: "é", ttl: "1h" });
    const item = { bytes: 4, version: expect.any(String), ttl: expect.any(String) };
    expect(await get("/kv?prefix=v/&values=false")).toEqual({
      items: keys.map((key) => ({ key, ...item })),
      next: null,
    });
  });

  test("usage counts each key once, and says when it leaves out prefixes", async () => {
    const largest = { prefix: "t/a/", keys: 3, bytes: 22 };
    expect(await get("/usage?prefix=t/")).toEqual({
      keys: 9,
      bytes: 64,
      truncated: false,
      prefixes: [
        largest,
        { prefix: "t/😀/", keys: 1, bytes: 10 },
        { prefix: "t/é/", keys: 1, bytes: 8 },
      ],
    });
    expect(await get("/usage?prefix=t/&delimiter=/&delimiter=:&limit=2")).toMatchObject({
      prefixes: [largest, { prefix: "t/b:", keys: 2, bytes: 14 }],
      truncated: true,
    });
    expect(await get("/usage?prefix=t/&delimiter=")).toMatchObject({ keys: 9, prefixes: [] });
  });

  test("a prefix delete removes its keys and no others", async () => {
    await putAll(writer(), ["d/gone", "d/gone/", "d/gone/1", "d/gone/2/x", "d/gone0"]);
    const remove = async () => (await call("DELETE", `${writer()}/kv?prefix=d/gone/`)).body;
    expect([await remove(), await remove()]).toEqual([{ deleted: 3 }, { deleted: 0 }]);
    expect(await get("/kv?prefix=d/&delimiter=/")).toMatchObject({
      items: [{ key: "d/gone" }, { key: "d/gone0" }],
      prefixes: [],
    });
  });

  test.each([
    ["DELETE", "/kv", "key"],
    ["DELETE", "/kv?prefix=", "prefix"],
    ["DELETE", "/kv?all=false", "prefix"],
    ["DELETE", "/kv?all=1", "all"],
    ["DELETE", "/kv?all=true&prefx=t/", "prefx"],
    ["DELETE", "/kv?prefix=t/&key=t/a", "key"],
    ["GET", "/kv?values=no", "values"],
    ["GET", `/kv?${"delimiter=/&".repeat(9)}`, "delimiter"],
    ["GET", "/usage?limit=0", "limit"],
  ])("%s %s is refused and deletes nothing", async (method, path, field) => {
    const { body } = await call(method, writer() + path);
    expect(body).toMatchObject({ error: "invalid_request", field });
    expect(await get("/usage?prefix=t/")).toMatchObject({ keys: TREE.length });
  });

  test("all=true deletes every key", async () => {
    const { keys } = await get("/usage");
    expect((await call("DELETE", `${writer()}/kv?all=true`)).body).toEqual({ deleted: keys });
    expect(await get("/usage")).toEqual({ keys: 0, bytes: 0, prefixes: [], truncated: false });
  });
});

test("a follower that does not forward writes names its leader", async () => {
  const { body } = await call("DELETE", `${urlOf(group.followers, 0)}/kv?prefix=a&progress=true`);
  expect(body).toMatchObject({ error: "not_leader", outcome: "refused", leader: group.leader.url });
});

test("a delete with progress=true reports each slow batch, and then the total", async () => {
  const { url } = group.leader;
  for (const batch of [0, 1]) {
    const puts = Array.from({ length: 600 }, (_, at) => ({ put: `p/${batch}/${at}`, value: 1 }));
    for (let at = 0; at < puts.length; at += 100) {
      await call("POST", `${url}/batch`, { do: puts.slice(at, at + 100) });
    }
  }
  await call("PATCH", `${url}/config`, { minDelay: "250ms", maxDelay: "250ms" });
  const { text } = await call("DELETE", `${url}/kv?prefix=p/&progress=true`);
  await call("PATCH", `${url}/config`, { minDelay: "0ms", maxDelay: "0ms" });
  expect(text).toEndWith('{"deleted":1000}\n{"deleted":1200}\n{"deleted":1200,"done":true}\n');
  await waitUntilEqual(group);
});
