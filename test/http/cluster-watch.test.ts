/** Watching a whole partitioned cluster through any of its workers. */
import { afterAll, describe, expect, test } from "bun:test";
import { isDeepStrictEqual as isDeepEqual } from "node:util";
import { call } from "../support/http/call.ts";
import { type ServerEvent, watches } from "../support/http/event-stream.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { placesOf, startHttpWorkers } from "../support/in-process/http-workers.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const KEYS = Array.from({ length: 40 }, (_, index) => `k${index}`);

const watch = watches();

const cluster = await startHttpWorkers({ workers: 4 });
afterAll(() => cluster.stop());

const urlOf = (index: number) => cluster.workers[index]!.url;
const put = (key: string, value: unknown) =>
  call("PUT", `${urlOf(0)}/kv/${encodeURIComponent(key)}`, { value });

/** Returns the state that results from applying these events to `before`. */
function heldAfter(events: readonly ServerEvent[], before = new Map<string, unknown>()) {
  const held = new Map(before);
  for (const { event, data } of events) {
    if (event === "reset") held.clear();
    for (const { key, value } of event === "batch" ? data.changes : [data]) {
      if (event === "put" || (event === "batch" && value !== undefined)) held.set(key, value);
      else if (key !== undefined) held.delete(key);
    }
  }
  return held;
}

describe("a watcher of the whole cluster", () => {
  // Must run before any other test writes.
  test("gets the first batch in an empty partition as one event", async () => {
    const before = watch(urlOf(0), "prefix={empty");
    const { id } = (await before.upTo("caught-up")).at(-1)!;
    for (let tag = 0; tag < 20; tag++) {
      const operations = [{ add: `{empty${tag}}/1` }, { add: `{empty${tag}}/2` }];
      expect((await call("POST", `${urlOf(0)}/batch`, { do: operations })).status).toBe(200);
    }
    await untilReplicated(cluster.workers);
    const events = await watch(urlOf(1), `prefix={empty&after=${id}`).upTo("caught-up");
    expect(new Set(events.map(({ event }) => event))).toEqual(
      new Set(["catching-up", "batch", "caught-up"]),
    );
    expect(heldAfter(events).size).toBe(40);
  });

  test("gets the current state and then each change, on every worker", async () => {
    for (const key of KEYS) await put(`all/${key}`, 1);
    await untilReplicated(cluster.workers);
    const watching = cluster.workers.map(({ url }) => watch(url, "prefix=all/"));
    for (const reader of watching) {
      const state = await reader.upTo("caught-up");
      expect(heldAfter(state)).toEqual(new Map(KEYS.map((key) => [`all/${key}`, 1])));
      expect(state).toHaveLength(KEYS.length + 1);
    }
    await put("elsewhere", 1);
    for (const key of KEYS) await put(`all/${key}`, 2);
    await call("DELETE", `${urlOf(1)}/kv/all%2Fk7`);
    for (const reader of watching) {
      const changes: ServerEvent[] = [];
      while (changes.length < KEYS.length + 1) changes.push(await reader.next());
      const held = heldAfter(changes);
      expect(held.size).toBe(KEYS.length - 1);
      expect(new Set(held.values())).toEqual(new Set([2]));
    }
  });

  test("resumes on another worker with the changes it missed", async () => {
    for (const key of KEYS) await put(`on/${key}`, 1);
    await untilReplicated(cluster.workers);
    const before = watch(urlOf(0), "prefix=on/");
    await before.upTo("caught-up");
    await put("on/k1", 2);
    const { id } = await before.next();
    before.close();
    await put("on/k2", 3);
    await call("DELETE", `${urlOf(0)}/kv/on%2Fk3`);
    await untilReplicated(cluster.workers);
    for (const { url } of cluster.workers) {
      const after = watch(url, "prefix=on/&after=now", { "last-event-id": id });
      const events = await after.upTo("caught-up");
      expect(events.map(({ event, data }) => [event, data.key, data.value]).sort()).toEqual([
        ["catching-up", undefined, undefined],
        ["caught-up", undefined, undefined],
        ["delete", "on/k3", undefined],
        ["put", "on/k2", 3],
      ]);
    }
  });

  test("gets a batch as one event, and no existing keys with after=now", async () => {
    await put("{b}/old", 1);
    await untilReplicated(cluster.workers);
    const watching = cluster.workers.map(({ url }) => watch(url, "prefix={b}/&after=now"));
    for (const reader of watching) expect(await reader.upTo("caught-up")).toHaveLength(1);
    const operations = [{ put: "{b}/1", value: 1 }, { add: "{b}/2" }, { delete: "{b}/old" }];
    expect((await call("POST", `${urlOf(0)}/batch`, { do: operations })).status).toBe(200);
    for (const reader of watching) {
      const { event, data } = await reader.next();
      expect([event, data.changes.length]).toEqual(["batch", 3]);
    }
  });

  test("gets a reset if its position is from another store", async () => {
    await put("known", 1);
    await untilReplicated(cluster.workers);
    for (const after of ["4f1c.43", "AQAAAAAAAAAHCA"]) {
      const events = await watch(urlOf(0), `prefix=known&after=${after}`).upTo("caught-up");
      expect(events.map(({ event }) => event)).toEqual([
        "catching-up",
        "reset",
        "put",
        "caught-up",
      ]);
    }
  });

  test.each(["rubbish", "", "AQAA", "AQAAAAAAAAAHiA"])(
    "is rejected if its position is %j",
    async (after) => {
      const answer = await call("GET", `${urlOf(0)}/watch?after=${after}`);
      expect([answer.status, answer.body.field]).toEqual([400, "after"]);
    },
  );
});

test.each([
  [{}, "after"],
  [{ after: { 1: -1 } }, "after"],
  [{ after: { one: 1 } }, "after"],
  [{ after: { 1: 1 }, prefix: 1 }, "prefix"],
])("a worker's watch request with the body %j is rejected", async (body, field) => {
  const answer = await call("POST", `${urlOf(0)}/watch`, body);
  expect([answer.status, answer.body.field]).toEqual([400, field]);
});

describe("a blocking read", () => {
  test("returns the next value on every worker", async () => {
    const { version } = (await put("awaited", 1)).body;
    await untilReplicated(cluster.workers);
    const known = { "if-none-match": `"${version}"` };
    const waiting = cluster.workers.map(({ url }) =>
      call("GET", `${url}/kv/awaited?wait=1m`, undefined, known),
    );
    await put("awaited", 2);
    for (const { status, body } of await Promise.all(waiting)) {
      expect([status, body.value]).toEqual([200, 2]);
    }
  });

  test("times out on a worker that has no replica", async () => {
    const { others } = placesOf(cluster, "same");
    const { version } = (await put("same", 1)).body;
    await untilReplicated(cluster.workers);
    const known = { "if-none-match": `"${version}"` };
    const wait = `${others[0]!.url}/kv/same?wait=100ms`;
    expect((await call("GET", wait, undefined, known)).status).toBe(304);
    const nothing = placesOf(cluster, "nothing").others[0]!.url;
    expect((await call("GET", `${nothing}/kv/nothing?wait=100ms`)).status).toBe(404);
  });

  test("releases the other worker's watch when the client disconnects", async () => {
    const { others, partition } = placesOf(cluster, "left");
    const watched = () =>
      cluster.workers.filter(
        ({ worker }) => worker.node.groups.get(partition)?.watches.watched === true,
      );
    // An earlier wait on this partition returns before the other worker sees its relay close.
    await waitUntil(() => watched().length === 0, { what: "earlier watches to end" });
    const end = new AbortController();
    const url = `${others[0]!.url}/kv/left?wait=1m`;
    const waiting = fetch(url, { signal: end.signal }).catch(() => "gone");
    await waitUntil(() => watched().length === 1, { what: "another worker to be watched" });
    end.abort();
    expect(await waiting).toBe("gone");
    await waitUntil(() => watched().length === 0, { what: "the other worker's watch to close" });
  });
});

describe("when a worker is stopped", () => {
  test.if(FULL_SUITE)(
    "watchers on the other workers get every change once and in order",
    async () => {
      await using own = await startHttpWorkers({ workers: 4, failsFast: true });
      const url = own.workers[0]!.url;
      const write = (key: string, value: number) =>
        call("PUT", `${url}/kv/${key}`, { value }).then(({ status }) => expect(status).toBe(200));
      for (const key of KEYS) await write(key, 0);
      const watching = own.workers.map((worker) => watch(worker.url, ""));
      const told = await Promise.all(watching.map((reader) => reader.upTo("caught-up")));
      const [lost] = own.workers.slice(-1);
      const stopped = lost!.stop();
      for (let value = 1; value <= 5; value++) {
        await Promise.all(KEYS.map((key) => write(key, value)));
      }
      await stopped;
      const wanted = new Map(KEYS.map((key) => [key, 5]));
      for (const [index, reader] of watching.slice(0, -1).entries()) {
        const events = told[index]!;
        while (!isDeepEqual(heldAfter(events), wanted)) events.push(await reader.next());
        for (const key of KEYS) {
          const values = events
            .filter(({ data }) => data.key === key)
            .map(({ data }) => data.value);
          expect(values).toEqual([...new Set(values)].sort());
        }
      }
      // The watcher of the stopped worker resumes on another one.
      const held = heldAfter(told[3]!);
      const after = watch(url, "", { "last-event-id": told[3]!.at(-1)!.id });
      const events = await after.upTo("caught-up");
      expect(events.some(({ event }) => event === "reset")).toBe(false);
      expect(heldAfter(events, held)).toEqual(wanted);
    },
  );
});
