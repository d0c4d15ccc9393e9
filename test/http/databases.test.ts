/** `?db=` in a group and in a partitioned cluster. Each test has its own databases. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { storedKey } from "#core/entries/keys/databases.ts";
import { Digests, findDifferences } from "#tools/cli/check/compare.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { BackupCheck } from "#tools/cli/transfer/backup-format.ts";
import { connect } from "#tools/client/connect.ts";
import { call } from "../support/http/call.ts";
import { EventReader, type ServerEvent } from "../support/http/event-stream.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const STARTS = {
  async group() {
    const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
    return { ...group, urls: group.nodes.map(({ url }) => url) };
  },
  async cluster() {
    const shape = { workers: 3, partitions: 6, replicas: 2, writeQuorum: 1 };
    const cluster = await startHttpWorkers(shape);
    return { ...cluster, urls: cluster.workers.map(({ url }) => url) };
  },
};

/** Reads on until these keys have been put. Closes the watch, and returns all keys that were. */
async function putsUpTo(watch: EventReader, events: ServerEvent[], wanted: readonly string[]) {
  const keys = () => events.flatMap(({ event, data }) => (event === "put" ? data.key : []));
  while (!wanted.every((key) => keys().includes(key))) events.push(await watch.next());
  watch.close();
  return keys().sort();
}

describe.each(["group", "cluster"] as const)("in a %s", (kind) => {
  let store: { readonly urls: readonly string[]; stop(): Promise<void> };

  /** Fails if a response contains a stored name. */
  async function ask(line: string, body?: unknown, headers?: Record<string, string>, at = 0) {
    const [method = "", path] = line.split(" ");
    const answer = await call(method, `${store.urls[at]}${path}`, body, headers);
    expect(answer.text).not.toContain("kvnode\\u0000");
    return answer;
  }
  const put = (db: number, key: string, value: unknown = db) =>
    ask(`PUT /kv/${key}?db=${db}`, { value });
  const replicated = () => untilReplicated(store.urls.map((url) => ({ url })));
  const keysOf = async (query: string) =>
    (await ask(`GET /kv?${query}`)).body.items.map(({ key }: { key: string }) => key);

  beforeAll(async () => {
    store = await STARTS[kind]();
    // Each partition's leader must have the feature level.
    for (let at = 0; at < 30; at++) {
      await waitUntil(async () => (await put(1, `k${at}`)).status === 200, {
        what: "the feature level",
      });
    }
    await ask("DELETE /kv?all=true&db=1");
    await replicated();
  });
  afterAll(() => store.stop());

  test("backups, restores and checks see the keys of other databases", async () => {
    const linesOf = async (query = "") => {
      const { text } = await ask(`GET /backup${query}`);
      const check = new BackupCheck("It");
      check.add(Buffer.from(text));
      expect(check.end().entries).toBe(text.split("\n").length - 3);
      return text
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
    };
    expect((await ask("POST /restore")).status).toBe(200);
    const keys = [..."abcdefghijkl"];
    for (const key of keys) await put(15, key);
    await replicated();
    expect((await ask("POST /restore")).body.error).toBe("not_empty");
    for (const query of ["", "?level=local"]) {
      const lines = await linesOf(query);
      const saved = lines.filter(({ db, value }) => db === 15 && value === 15);
      expect(saved.map(({ key }) => key).sort()).toEqual(keys);
    }
    expect((await ask("GET /digest")).body.otherDatabases).toEqual([15]);
    // What `kvnode check` would report about a node that has nothing.
    const full = await new Digests().fetch("it", new NodeClient(store.urls[0] ?? "", 20_000));
    const empty = { ...full, client: undefined, digest: "0" };
    const [found] = (await findDifferences(full, [empty])).values();
    expect(found?.missing[0]).toMatch(/^[a-l] \(db 15\)$/);
    const counted = kind === "group" && { keys: 12 };
    expect((await ask("GET /databases")).body).toEqual({ databases: [{ db: 15, ...counted }] });
  });

  test("a key has its own value in each database, at every node", async () => {
    const key = "k".repeat(1_024);
    for (const db of [0, 2]) expect((await put(db, key)).body.key).toBe(key);
    expect((await ask(`PATCH /kv/${key}?db=2`, { add: 5 })).body).toMatchObject({ key, value: 7 });
    for (const at of store.urls.keys()) {
      const read = (db: number) =>
        ask(`GET /kv/${key}?db=${db}&level=linearizable`, undefined, {}, at);
      expect([(await read(0)).body.value, (await read(2)).body.value]).toEqual([0, 7]);
      expect((await read(3)).body).toMatchObject({ error: "not_found", key });
    }
    expect((await ask(`DELETE /kv/${key}`)).body.existed).toBe(true);
    expect((await ask(`GET /kv/${key}?db=2&raw`)).text).toBe("7");
  });

  test("batches, their errors and idempotency keys belong to one database", async () => {
    const batch = { if: [{ key: "b", exists: false }], do: [{ put: "b", value: 1 }] };
    const once = { "idempotency-key": "one" };
    const first = await ask("POST /batch?db=3", batch, once);
    expect(first.body.results).toMatchObject([{ key: "b" }]);
    expect((await ask("POST /batch?db=3", batch, once)).body.version).toBe(first.body.version);
    for (const db of [0, 4]) {
      expect((await ask(`POST /batch?db=${db}`, batch, once)).body.error).toBe("key_reused");
    }
    expect((await ask("POST /batch?db=3", batch)).body).toMatchObject({
      error: "condition_failed",
      key: "b",
    });
    const settled = await ask("POST /settle?db=3", { idempotencyKey: "one", key: "b" });
    expect(settled.body.outcome).toBe("applied");
    const spread = { do: [..."abcdefgh"].map((key) => ({ get: key })) };
    expect((await ask("POST /batch?db=3", spread)).status).toBe(kind === "group" ? 200 : 400);
  });

  test("the calls on a prefix stay within their database", async () => {
    for (const key of ["p/a/1", "p/a/2", "p/b", "p/c"]) await put(5, key);
    await put(0, "p/z");
    const page = await ask("GET /kv?db=5&prefix=p/&delimiter=/&limit=2");
    expect(page.body).toMatchObject({ items: [{ key: "p/b" }], prefixes: ["p/a/"], next: "p/b" });
    expect(await keysOf("db=5&after=p/b")).toEqual(["p/c"]);
    expect(await keysOf("")).toEqual(["p/z"]);
    expect((await ask("GET /usage?db=5")).body).toMatchObject({ prefixes: [{ prefix: "p/" }] });
    expect((await ask("GET /usage")).body.keys).toBe(1);
    for (const path of ["/dump", "/keys", "/admin/store", "/status"]) {
      expect((await ask(`GET ${path}`)).text).not.toContain("p/b");
    }
    const stored = encodeURIComponent(storedKey(5, "p/b"));
    expect((await ask(`GET /kv/${stored}`)).status).toBe(400);
    expect(await keysOf(`prefix=${stored}`)).toEqual([]);
    expect((await ask(`GET /usage?prefix=${stored}`)).body.keys).toBe(0);
    expect((await ask(`DELETE /kv?prefix=${stored}`)).body.deleted).toBe(0);
    expect((await ask("DELETE /kv?all=true")).body.deleted).toBe(1);
    expect((await ask("DELETE /kv?prefix=p/a&db=5")).body.deleted).toBe(2);
    expect(await keysOf("db=5")).toEqual(["p/b", "p/c"]);
  });

  test("a watch reports only its database", async () => {
    await put(6, "old");
    const open = (db: number) => new EventReader(`${store.urls[1]}/watch?db=${db}`);
    const [first, sixth] = [open(0), open(6)];
    const starts = await Promise.all([first.upTo("caught-up"), sixth.upTo("caught-up")]);
    const blocked = ask("GET /kv/new6?db=6&wait=1m");
    for (const db of [7, 6, 0]) await put(db, `new${db}`);
    const inFirst = await putsUpTo(first, starts[0], ["new0"]);
    expect(inFirst.filter((key) => /old|new/.test(key))).toEqual(["new0"]);
    expect(await putsUpTo(sixth, starts[1], ["new6", "old"])).toEqual(["new6", "old"]);
    expect((await blocked).body).toMatchObject({ key: "new6", value: 6 });
  });

  test("the client sends every call to its database", async () => {
    const client = connect(store.urls[0], { db: 8, timeout: "1m" });
    await client.put("c", 1);
    await (await client.lock("lock")).release();
    expect((await client.add("c")).value).toBe(2);
    expect(await keysOf("db=8")).toEqual(["c"]);
    expect(await Array.fromAsync(client.list())).toMatchObject([{ key: "c" }]);
    for await (const { changes } of client.watch({ prefix: "c" })) {
      if (changes.length === 0) continue;
      expect(changes).toMatchObject([{ key: "c" }]);
      break;
    }
    expect(await client.deletePrefix("", { all: true })).toEqual({ deleted: 1 });
    expect(() => connect(store.urls[0], { db: 16 })).toThrow("from 0 to 15");
  });

  test("a number that is not a database is refused", async () => {
    for (const line of ["GET /kv/a", "DELETE /kv/a", "GET /kv", "GET /usage", "GET /watch"]) {
      for (const db of ["16", "-1", "", "1.0", "x"]) {
        const { body } = await ask(`${line}?db=${db}`);
        expect(body).toMatchObject({ error: "invalid_request", field: "db" });
      }
    }
  });
});
