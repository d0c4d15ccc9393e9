/** Preconditions, increments, TTLs and batches, over HTTP on a group of real nodes. */
import { afterAll, describe, expect, test } from "bun:test";
import { type Answer, call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const url = group.leader.url;
afterAll(() => group.stop());

const put = (key: string, value: unknown, headers = {}, ttl?: string) =>
  call("PUT", `${url}/kv/${key}`, { value, ...(ttl === undefined ? {} : { ttl }) }, headers);
const patch = (key: string, body: unknown, headers = {}) =>
  call("PATCH", `${url}/kv/${key}`, body, headers);
const get = (key: string) => call("GET", `${url}/kv/${key}?level=linearizable`);
const batch = (body: unknown, headers = {}) => call("POST", `${url}/batch`, body, headers);
const quoted = (version: string) => `"${version}"`;

describe("a condition", () => {
  test("lets one of two clients create a key, and shows the other the winning value", async () => {
    const clients = await Promise.all(
      ["one", "other"].map((who) => put("lock", who, { "if-none-match": "*" })),
    );
    expect(clients.map(({ status }) => status).sort()).toEqual([200, 412]);
    const [won, lost] = clients.toSorted((one, other) => one.status - other.status);
    expect(lost?.body).toMatchObject({
      error: "condition_failed",
      outcome: "refused",
      version: won?.body.version,
    });
    expect(lost?.body.value).toBe((await get("lock")).body.value);
  });

  test("on a version succeeds only once", async () => {
    const { version } = (await put("flag", false)).body;
    const first = await put("flag", true, { "if-match": quoted(version) });
    expect(first.status).toBe(200);
    const second = await put("flag", "late", { "if-match": quoted(version) });
    expect([second.status, second.body.version]).toEqual([412, first.body.version]);
    expect((await get("flag")).body.value).toBe(true);
  });

  test("that fails on an absent key reports no version", async () => {
    const answer = await put("nobody", 1, { "if-match": "*" });
    expect([answer.status, answer.body.version]).toEqual([412, null]);
    expect((await get("nobody")).status).toBe(404);
  });

  test("compares JSON values, not their text", async () => {
    await call("PUT", `${url}/kv/object`, '{"value": {"a": 1,  "b": [true]}}');
    const asked = { key: "object", value: { b: [true], a: 1 } };
    expect((await batch({ if: [asked], do: [{ get: "object" }] })).status).toBe(200);
  });
});

describe("adding", () => {
  test.each([
    ["a string", "x", 1],
    ["a fraction", 1.5, 1],
    ["a number beyond 2^53", Number.MAX_SAFE_INTEGER, 1],
  ])("to %s is refused, and nothing changes", async (_what, value, by) => {
    await put("odd", value);
    const answer = await patch("odd", { add: by });
    expect([answer.status, answer.body.outcome]).toEqual([400, "refused"]);
    expect((await get("odd")).body.value).toBe(value);
  });
});

describe("a TTL", () => {
  test("expires every key, and none early", async () => {
    const began = performance.now();
    await put("short", 1, {}, "300ms");
    await waitUntil(async () => (await get("short")).status === 404, { what: "the key to expire" });
    expect(performance.now() - began).toBeGreaterThanOrEqual(300);
    // Expiry is an ordinary delete, which is replicated to the followers.
    for (const follower of group.followers) {
      const holds = async () => (await call("GET", `${follower.url}/dump`)).text.includes("short");
      await waitUntil(async () => !(await holds()), { what: "the delete to replicate" });
    }
  });

  test("can be read, renewed and removed without changing the version", async () => {
    const { version } = (await put("session", "Ada", {}, "1h")).body;
    expect((await get("session")).body.ttl).toMatch(/^(1h|35..s)$/);
    expect((await patch("session", { ttl: "2h" })).body).toMatchObject({ value: "Ada", version });
    expect((await get("session")).body.ttl).toMatch(/^(2h|71..s)$/);
    expect((await patch("session", { ttl: null })).body.version).toBe(version);
    const { body } = await get("session");
    expect(body).toMatchObject({ value: "Ada", version });
    expect(body.ttl).toBeUndefined();
  });

  test("is removed by a write without one", async () => {
    await put("kept", 1, {}, "1h");
    await put("kept", 2);
    expect((await get("kept")).body.ttl).toBeUndefined();
  });

  test("can't be set on an absent key", async () => {
    expect((await patch("never", { ttl: "1h" })).status).toBe(404);
    expect((await get("never")).status).toBe(404);
  });
});

describe("a batch", () => {
  test("applies in order under one version, and returns a result per operation", async () => {
    await put("before", "there");
    const answer = await batch({
      if: [{ key: "order", exists: false }],
      do: [
        { put: "order", value: "new" },
        { get: "order" },
        { put: "order", value: "paid", ttl: "1h" },
        { add: "sold", by: 2 },
        { add: "sold", by: 3 },
        { delete: "before" },
        { get: "before" },
      ],
    });
    expect(answer.status).toBe(200);
    const { version, results } = answer.body;
    expect(results.map((result: { value?: unknown }) => result.value)).toEqual([
      ...[undefined, "new", undefined, 2, 5, undefined, undefined],
    ]);
    for (const key of ["order", "sold"]) {
      expect((await get(key)).body.version).toBe(version);
    }
    expect((await get("order")).body.value).toBe("paid");
    expect((await get("before")).status).toBe(404);
  });

  test("changes nothing if one precondition or operation fails", async () => {
    await put("text", "x");
    const writes = [{ put: "half", value: 1 }];
    const refused = await batch({ if: [{ key: "text", exists: false }], do: writes });
    expect([refused.status, refused.body.key]).toEqual([412, "text"]);
    expect((await batch({ do: [...writes, { add: "text" }] })).status).toBe(400);
    expect((await get("half")).status).toBe(404);
  });

  test("can require that an absent key was not written and deleted again", async () => {
    const create = (unchangedSince: unknown) =>
      batch({
        if: [{ key: "brief", exists: false, unchangedSince }],
        do: [{ put: "brief", value: 1 }],
      });
    const sequenceOf = ({ body }: Answer) => Number(body.version.split(".")[1]);
    const before = sequenceOf(await put("earlier", 0));
    await put("brief", 0);
    const deleted = sequenceOf(await call("DELETE", `${url}/kv/brief`));
    expect(await create(before)).toMatchObject({ status: 412, body: { key: "brief" } });
    expect((await create("1.1")).status).toBe(400);
    expect((await create(deleted)).status).toBe(200);
  });
});

test("no reader sees half a batch, even if replication messages are reordered", async () => {
  const configure = (delay: object) => call("PATCH", `${url}/config`, delay);
  const accounts = ["x", "y", "z"].map((name) => `shared-${name}`);
  await batch({ do: accounts.map((key) => ({ put: key, value: 100 })) });
  await untilReplicated(group.nodes);
  await configure({ minDelay: "0ms", maxDelay: "20ms" });
  let moving = accounts.length;
  const movers = accounts.map(async (from, at) => {
    const to = accounts[(at + 1) % accounts.length];
    for (let move = 0; move < 30; move++) {
      const does = [{ add: from, by: -1 }, { add: to }];
      expect((await batch({ do: does })).status).toBe(200);
    }
    moving -= 1;
  });
  const sums = new Set<number>();
  const readers = group.nodes.map(async (node) => {
    while (moving > 0) {
      const { items } = (await call("GET", `${node.url}/kv?prefix=shared-`)).body;
      sums.add(items.reduce((sum: number, { value }: { value: number }) => sum + value, 0));
    }
  });
  await Promise.all([...movers, ...readers]);
  await configure({ minDelay: "0ms", maxDelay: "0ms" });
  expect([...sums]).toEqual([300]);
});

describe("bytes", () => {
  test("are returned unchanged, and as base64 in JSON", async () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    expect((await call("PUT", `${url}/kv/bytes?raw`, bytes)).status).toBe(200);
    const back = await fetch(`${url}/kv/bytes?raw`);
    expect(new Uint8Array(await back.arrayBuffer())).toEqual(bytes);
    const { body } = await get("bytes");
    expect(body.base64).toBe(Buffer.from(bytes).toString("base64"));
    expect(body.value).toBeUndefined();
  });

  test("of a string value are its text without quotes", async () => {
    await put("plain", "Grüße");
    expect((await call("GET", `${url}/kv/plain?raw`)).text).toBe("Grüße");
  });
});

describe("invalid input gets a one-sentence error, and nothing is applied", () => {
  const long = Array.from({ length: 1_001 }, () => ({ add: "bad" }));
  const ttl = (given: unknown) => ["PUT", "/kv/bad", { value: 1, ttl: given }] as const;
  const on = (headers: object) => ["PUT", "/kv/bad", { value: 1 }, headers] as const;
  const batchOf = (body: object) => ["POST", "/batch", body] as const;
  const add = (body: unknown) => ["PATCH", "/kv/bad", body] as const;
  const operations = [{ add: "bad" }];

  test.each([
    ["a ttl of 0", "ttl", ttl("0s")],
    ["a negative ttl", "ttl", ttl("-5s")],
    ["a ttl of 80,000 years", "8000 years", ttl("700800000h")],
    ["a ttl without a unit", "unit", ttl("30")],
    ["a ttl that is a number", "unit", ttl(30)],
    ["a version without quotes", "quotes", on({ "if-match": "1.42" })],
    ["an empty idempotency key in quotes", "64", on({ "idempotency-key": '""' })],
    [
      "versions that are not a list",
      "list",
      batchOf({ if: [{ key: "bad", versionIn: "1.1" }], do: operations }),
    ],
    ["an idempotency key of 65 characters", "64", on({ "idempotency-key": "x".repeat(65) })],
    ["an unknown condition", "size", batchOf({ if: [{ key: "bad", size: 3 }], do: operations })],
    ["a condition without a test", "one of", batchOf({ if: [{ key: "bad" }], do: operations })],
    ["an empty batch", "empty", batchOf({ do: [] })],
    ["a batch of 1,001", "1000", batchOf({ do: long })],
    ["an unknown operation", "put", batchOf({ do: [{ append: "bad" }] })],
    ["a fraction", "whole", add({ add: 0.5 })],
    ["beyond 2^53", "2^53", add('{"add": 9007199254740993}')],
  ] as const)("%s", async (_what, says, [method, path, body, headers = {}]) => {
    const answer = await call(method, url + path, body, { ...headers });
    expect([answer.status, answer.body.outcome]).toEqual([400, "refused"]);
    expect(answer.body.message).toContain(says);
    expect((await get("bad")).status).toBe(404);
  });
});
