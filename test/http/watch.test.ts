/** Watches, blocking reads and read-your-writes, on any node of a real group. */
import { afterAll, describe, expect, test } from "bun:test";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { watches } from "../support/http/event-stream.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const watch = watches();

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const leader = group.leader.url;
const follower = group.followers[0]!.url;
afterAll(() => group.stop());

const put = async (key: string, value: unknown) =>
  (await call("PUT", `${leader}/kv/${key}`, { value })).body.version as string;
const remove = (key: string) => call("DELETE", `${leader}/kv/${key}`);

describe.each(["leader", "follower"])("a watcher on a %s", (where) => {
  const url = () => (where === "leader" ? leader : follower);
  const prefix = `${where}/`;

  test("gets the whole state, and then each change as it is committed", async () => {
    const version = await put(`${prefix}one`, { a: [1, "ü\n"] });
    await put(`${prefix}gone`, 0);
    await remove(`${prefix}gone`);
    await untilReplicated(group.nodes);
    const reader = watch(url(), `prefix=${prefix}`);
    const state = await reader.upTo("caught-up");
    expect(state.map(({ event, data }) => [event, data.key])).toEqual([
      ["put", `${prefix}one`],
      ["caught-up", undefined],
    ]);
    expect(state[0]?.data).toEqual({ key: `${prefix}one`, value: { a: [1, "ü\n"] }, version });

    const second = await put(`${prefix}two`, 2);
    expect(await reader.next()).toMatchObject({
      event: "put",
      data: { key: `${prefix}two`, value: 2, version: second },
    });
    await put("elsewhere", 1);
    await remove(`${prefix}one`);
    expect(await reader.next()).toMatchObject({ event: "delete", data: { key: `${prefix}one` } });
    const operations = [
      { put: `${prefix}a`, value: 1 },
      { put: "elsewhere", value: 2 },
    ];
    await call("POST", `${leader}/batch`, { do: [...operations, { add: `${prefix}b` }] });
    const { event, data } = await reader.next();
    expect(event).toBe("batch");
    expect(data.changes).toMatchObject([
      { key: `${prefix}a`, value: 1 },
      { key: `${prefix}b`, value: 1 },
    ]);
  });

  test("resumes on another node with the changes it missed", async () => {
    const before = watch(leader, `prefix=${prefix}on/`);
    await before.upTo("caught-up");
    await put(`${prefix}on/a`, 1);
    await put(`${prefix}on/b`, 1);
    await before.next();
    const { id } = await before.next();
    before.close();
    await put(`${prefix}on/b`, 2);
    await remove(`${prefix}on/a`);
    await untilReplicated(group.nodes);
    const after = watch(url(), `prefix=${prefix}on/&after=now`, { "last-event-id": id });
    const changes = [];
    for (const { event, data } of await after.upTo("caught-up")) {
      changes.push(...(event === "batch" ? data.changes : [data]));
    }
    expect(changes.map(({ key, value }) => [key, value])).toEqual([
      [undefined, undefined],
      [`${prefix}on/b`, 2],
      [`${prefix}on/a`, undefined],
      [undefined, undefined],
    ]);
  });

  test("gets a reset if its position is from another group", async () => {
    await put(`${prefix}kept`, 1);
    await untilReplicated(group.nodes);
    const reader = watch(url(), `prefix=${prefix}kept&after=another.7`);
    expect((await reader.upTo("caught-up")).map(({ event }) => event)).toEqual([
      "catching-up",
      "reset",
      "put",
      "caught-up",
    ]);
  });

  test("is sent catching-up without an id, so that older clients skip it", async () => {
    const event = await watch(url(), "after=another.7").next();
    expect(event).toEqual({ event: "catching-up", id: "", data: {} });
  });

  test("is rejected if its position is malformed", async () => {
    expectAnswer(await call("GET", `${url()}/watch?after=rubbish`), 400, { field: "after" });
  });
});

describe("a blocking read", () => {
  const wait = (key: string, time: string, known?: string) =>
    call("GET", `${follower}/kv/${key}?wait=${time}`, undefined, {
      ...(known === undefined ? {} : { "if-none-match": `"${known}"` }),
    });

  test("returns on the next value, but not on a renewed TTL", async () => {
    const known = await put("awaited", 1);
    await untilReplicated(group.nodes);
    const waiting = wait("awaited", "1m", known);
    await call("PATCH", `${leader}/kv/awaited`, { ttl: "1h" });
    const next = await put("awaited", 2);
    expect((await waiting).body).toMatchObject({ value: 2, version: next });
  });

  test("returns 304 on timeout, or 404 if the key is absent", async () => {
    const known = await put("same", 1);
    await untilReplicated(group.nodes);
    expect((await wait("same", "50ms", known)).status).toBe(304);
    expect((await wait("nothing", "50ms")).status).toBe(404);
  });

  test("returns when a key is created, and when it is deleted", async () => {
    const appears = wait("comes", "1m");
    const version = await put("comes", 1);
    expect((await appears).body.value).toBe(1);
    const goes = wait("comes", "1m", version);
    await remove("comes");
    expect((await goes).status).toBe(404);
  });

  test.each(["0s", "11m", "soon"])("with %s is rejected", async (time) => {
    expectAnswer(await wait("any", time), 400, { field: "wait" });
  });
});

describe("a read of one's own write", () => {
  test("sees it on every follower", async () => {
    for (let count = 0; count < 30; count++) {
      const version = await put("own", count);
      for (const { url } of group.followers) {
        expect((await call("GET", `${url}/kv/own?atleast=${version}`)).body.value).toBe(count);
      }
    }
  });

  test("accepts the version as the write returned it", async () => {
    expectAnswer(await call("GET", `${follower}/kv/own?atleast=newest`), 400, { field: "atleast" });
  });
});

describe("a watcher of a few keys in a large store", () => {
  test("is not delayed by keys outside its prefix", async () => {
    // More than one page of a scan.
    for (let at = 0; at < 5; at++) await put(`much/${at}`, "x".repeat(50_000));
    await put("few", 1);
    const state = await watch(leader, "prefix=few").upTo("caught-up");
    expect(state.map(({ event }) => event)).toEqual(["put", "caught-up"]);
    expect(await watch(leader, "prefix=nothing").upTo("caught-up")).toHaveLength(1);
  });
});
