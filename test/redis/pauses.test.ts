/** A node serves other clients between the start and the end of a long request. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times } from "./wire.ts";

const { nodes } = redisNodes();
const KEYS = 100_000;
const AT_ONCE = 10_000;
const LARGE = "x".repeat(1_000_000);
const keyAt = (index: number) => `key:${String(index).padStart(8, "0")}`;
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair({ MAX_VALUE_BYTES: String(8 * 1024 * 1024) }));
  using wire = dial(leader);
  for (let from = 0; from < KEYS; from += AT_ONCE) {
    const pairs = times(AT_ONCE, (index) => [keyAt(from + index), "1"]);
    expect(await wire.ask(["MSET", ...pairs.flat()])).toBe(OK);
  }
  expect(await wire.ask(["SET", "large", LARGE])).toBe(OK);
});

/**
 * Runs the request while another client sends PINGs one by one. A node that blocks answers only
 * those around the request. This process may be too slow to send many, so it tries again.
 */
async function besidePings<T>(request: () => Promise<T>): Promise<T> {
  using other = dial(leader);
  await other.ask("PING");
  let result: T | undefined;
  async function isInterleaved(): Promise<boolean> {
    const answer = request();
    let pings = 0;
    while (Bun.peek.status(answer) === "pending") {
      await Promise.all([other.ask("PING"), Bun.sleep(1)]);
      pings += 1;
    }
    result = await answer;
    return pings > 5;
  }
  await waitUntil(isInterleaved, { what: "PINGs to be answered during the request" });
  return result as T;
}

/** Returns all replies as one string. Parsing long ones would keep this process from its PINGs. */
async function askOnce(lines: readonly (string | readonly string[])[]): Promise<string> {
  using wire = dial(leader);
  void wire.send([...lines, "QUIT"].map(encode).join(""));
  return (await wire.rest()).slice(0, -OK.length);
}

test("KEYS * returns every key in order while other clients are served", async () => {
  const expected = `*${KEYS + 1}\r\n${[...times(KEYS, keyAt), "large"].map(bulk).join("")}`;
  expect((await besidePings(() => askOnce(["KEYS *"]))) === expected).toBe(true);
});

test("other clients are served during a SCAN with a huge COUNT that matches nothing", async () => {
  const reply = await besidePings(() => askOnce(["SCAN 0 MATCH *none COUNT 1000000000"]));
  expect(reply).toBe(`*2\r\n${bulk("0")}*0\r\n`);
});

test("other clients are served during a pipeline of expensive commands", async () => {
  await askOnce([["SADD", "members", ...times(2_000, String)]]);
  const replies = await besidePings(() => askOnce(times(200, () => "SINTERCARD 1 members")));
  expect(replies).toBe(":2000\r\n".repeat(200));
  await askOnce(["DEL members"]);
});

test("other clients are served while a watch looks for a prefix that no key has", async () => {
  await besidePings(async () => {
    const { body } = await nodes.open(leader, "GET /watch?prefix=none");
    for await (const bytes of body ?? []) if (Buffer.from(bytes).includes("caught-up")) return;
    throw new Error("the watch ended early");
  });
});

test("a long MGET reply is whole, and the next reply follows it", async () => {
  const replies = await askOnce([["MGET", ...times(6, () => "large"), "none"], "PING"]);
  expect(replies === `*7\r\n${bulk(LARGE).repeat(6)}$-1\r\n+PONG\r\n`).toBe(true);
});

test("a batch streams large results, and is refused whole above its limit", async () => {
  const batchOf = (gets: number) => {
    const body = { do: [{ add: "batches", by: 1 }, ...times(gets, () => ({ get: "large" }))] };
    return nodes.ask(leader, "POST /batch", { body });
  };
  expect(await batchOf(140)).toMatchObject({ status: 413, body: { error: "too_large" } });
  const { results } = (await batchOf(9)).body;
  expect(results[0].value).toBe(1);
  expect(results.filter(({ value }: { value: unknown }) => value === LARGE)).toHaveLength(9);
  await askOnce(["DEL batches"]);
});

test("a pull reads a dump that is streamed", async () => {
  const group = await nodes.group({});
  using wire = dial(group[0]);
  await wire.ask(["MSET", ...times(5_000, (index) => [keyAt(index), "1"]).flat()]);
  await nodes.ask(group[1], "POST /replicate/manual", { body: { value: 1 } });
  const body = { source: group[1].url };
  expect((await nodes.ask(group[2], "POST /pull", { body })).body).toMatchObject({ success: true });
  expect((await nodes.ask(group[2], "GET /kv/manual")).body.value).toBe(1);
});

test("listings and dumps get past a long run of deleted keys", async () => {
  // The leader keeps the tombstones for a member that is down.
  await nodes.ask(leader, "PATCH /config", { body: { writeQuorum: 0 } });
  follower.kill("SIGKILL");
  using wire = dial(leader);
  for (let from = 0; from < KEYS; from += AT_ONCE) {
    await wire.ask(["DEL", ...times(AT_ONCE, (index) => keyAt(from + index))]);
  }
  await wire.ask("SET large 1");
  const get = async (path: string) => nodes.ask(leader, `GET ${path}`);
  expect((await get("/kv?limit=1")).body).toMatchObject({ items: [{ key: "large" }], next: null });
  expect(Object.keys((await get("/dump")).body)).toEqual(["large"]);
  const backup = await (await nodes.open(leader, "GET /backup?level=local")).text();
  expect(backup).toMatch(/"key":"large".*\n.*"entries":1,/);
  expect(await wire.ask("KEYS *")).toBe(`*1\r\n${bulk("large")}`);
  await wire.ask("DEL large");
  expect((await nodes.ask(leader, "POST /restore")).body).toEqual({ empty: true });
});
