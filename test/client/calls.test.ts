/** Tests each client method against a real group. */
import { afterAll, describe, expect, test } from "bun:test";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const kv = connect(group.followers.map(({ url }) => url));
afterAll(() => group.stop());

describe("a client", () => {
  test.each(["plain", "a/b", "..", "ключ %2F?#", "a\\b"])("stores a value at %p", async (key) => {
    const { version, acks } = await kv.put(key, { deep: [1, null, "ü"] });
    expect(acks).toBeGreaterThan(0);
    expect(await kv.get(key)).toEqual({ key, value: { deep: [1, null, "ü"] }, version });
    expect(await kv.delete(key)).toMatchObject({ key, existed: true });
    expect(await kv.get(key)).toBeUndefined();
    expect(await kv.delete(key)).toMatchObject({ key, existed: false });
  });

  test("stores raw bytes", async () => {
    const value = Uint8Array.from({ length: 20_000 }, (_, at) => at % 256);
    await kv.put("bytes", value);
    expect((await kv.get("bytes"))?.value).toEqual(value);
    const { results } = await kv.batch({ do: [{ get: "bytes" }] });
    expect(results[0]?.value).toEqual(value);
    expect((await Array.fromAsync(kv.list({ prefix: "bytes" })))[0]?.value).toEqual(value);
  });

  test("checks preconditions, and reports the current value on failure", async () => {
    const { version } = await kv.put("flag", 1, { if: { exists: false } });
    const error = await errorOf(kv.put("flag", 2, { if: { exists: false } }));
    const { code, outcome, details } = error;
    expect({ code, outcome }).toEqual({ code: "condition_failed", outcome: "refused" });
    expect(details).toMatchObject({ key: "flag", version, value: 1 });
    await kv.put("flag", 2, { if: { version } });
    expect((await errorOf(kv.delete("flag", { if: { version } }))).code).toBe("condition_failed");
    expect(await kv.delete("flag", { if: { value: 2 } })).toMatchObject({ existed: true });
  });

  test("adds to numbers, and applies batches atomically", async () => {
    expect((await kv.add("sold")).value).toBe(1);
    expect((await kv.add("sold", 4)).value).toBe(5);
    const order = {
      if: [{ key: "order", exists: false }],
      do: [{ add: "sold", by: -1 }, { put: "order", value: "paid" }, { get: "none" }],
    };
    const { version, results } = await kv.batch(order);
    expect(results).toEqual([
      { key: "sold", value: 4, version },
      { key: "order", version },
      { key: "none", version: null },
    ]);
    expect((await errorOf(kv.batch(order))).code).toBe("condition_failed");
    expect((await kv.get("sold"))?.value).toBe(4);
  });

  test("expires a key unless it is renewed", async () => {
    await kv.put("long", 1, { ttl: "1s" });
    expect((await kv.renew("long", "1h")).ttl).toMatch(/^\d/);
    await kv.put("short", 1, { ttl: "1s" });
    await waitUntil(async () => (await kv.get("short")) === undefined);
    expect((await kv.get("long"))?.ttl).toBeDefined();
    expect((await errorOf(kv.renew("short", "1h"))).code).toBe("not_found");
  });

  test("lists all keys in order, across pages", async () => {
    const keys = Array.from({ length: 25 }, (_, at) => `page/${String(at).padStart(2, "0")}`);
    await kv.batch({ do: keys.map((key) => ({ put: key, value: key })) });
    const read = await Array.fromAsync(kv.list<string>({ prefix: "page/", pageSize: 10 }));
    expect(read.map(({ value }) => value)).toEqual(keys);
    const rest = await Array.fromAsync(kv.list({ prefix: "page/", after: "page/21" }));
    expect(rest.map(({ key }) => key)).toEqual(keys.slice(22));
  });

  test("browses, measures and deletes a prefix", async () => {
    const keys = ["tree/a", "tree/b/1", "tree/b/2", "tree/\uffff", "tree/😀:1"];
    await kv.batch({ do: keys.map((key) => ({ put: key, value: 1 })) });
    const leader = connect(group.leader.url);
    const listed = leader.list({ prefix: "tree/", delimiter: ["/", ":"], values: false });
    expect(await Array.fromAsync(listed)).toMatchObject([
      { key: "tree/a", bytes: 1 },
      { prefix: "tree/b/" },
      { key: "tree/\uffff" },
      { prefix: "tree/😀:" },
    ]);
    expect(await leader.usage({ prefix: "tree/" })).toMatchObject({
      keys: 5,
      prefixes: [{ prefix: "tree/b/", keys: 2, bytes: 18 }],
    });
    expect((await errorOf(kv.deletePrefix(""))).code).toBe("invalid_request");
    const follower = connect(group.followers.map(({ url }) => url));
    expect(await follower.deletePrefix("tree/")).toEqual({ deleted: 5 });
  });

  test("settles a request, and a void request is never applied", async () => {
    await kv.put("doubt", 1, { idempotencyKey: "one" });
    expect(await kv.settle("one", "doubt", { age: "5s" })).toMatchObject({ outcome: "applied" });
    expect(await kv.settle("two", "doubt", { age: "5s" })).toEqual({ outcome: "void" });
    const error = await errorOf(kv.put("doubt", 2, { idempotencyKey: "two" }));
    expect(error).toMatchObject({ code: "settled_void", outcome: "refused" });
  });

  test("reports an invalid call in one sentence", async () => {
    const calls = [
      () => kv.put("", 1),
      () => kv.put("k", 1n),
      () => kv.put("k", undefined),
      () => kv.put("\ud800", 1),
      () => kv.put("k", 1, { ttl: "soon" as "1s" }),
      () => kv.batch({ do: [] }),
      () => kv.get(""),
      () => Array.fromAsync(kv.list({ pageSize: 0 })),
      () => kv.watch({ after: "yesterday" }).next(),
      () => kv.lock("k", { ttl: "soon" as "1s" }),
      async () => connect("ftp://somewhere"),
      async () => connect("localhost", { timeout: "10" as "10s" }),
    ];
    for (const call of calls) {
      const { code, outcome, message } = await errorOf(call());
      expect({ code, outcome }).toEqual({ code: "invalid_request", outcome: "refused" });
      expect(message).toMatch(/^[^\n]+\.$/);
    }
  });
});
