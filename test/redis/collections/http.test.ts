/** Collections that Redis commands wrote, through the HTTP API, the client and the CLI. */
import { beforeAll, describe, expect, test } from "bun:test";
import { connect } from "#tools/client/connect.ts";
import { call } from "../../support/http/call.ts";
import { EventReader, type ServerEvent } from "../../support/http/event-stream.ts";
import { type GroupNode, runKvnode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import { type Line, times } from "../wire.ts";

const { nodes, directory } = redisNodes();

async function redis(node: GroupNode, ...lines: Line[]): Promise<void> {
  using wire = dial(node);
  expect((await wire.pipelined(lines)).filter((reply) => reply.startsWith("-"))).toEqual([]);
}

const get = ({ url }: GroupNode, path: string, headers = {}) =>
  call("GET", url + path, undefined, headers);

/** Follows `next` to the end. The path must have a query. */
async function pagesOf(node: GroupNode, path: string) {
  const pages = [(await get(node, path)).body];
  while (typeof pages.at(-1).next === "string") {
    pages.push((await get(node, `${path}&after=${pages.at(-1).next}`)).body);
  }
  return pages;
}

const membersOf = async (node: GroupNode, path: string) =>
  (await pagesOf(node, path)).flatMap(({ members }) => members);

/** Reads until this many keys have changed, and returns their changes in key order. */
async function changesOf(watch: EventReader, keys: number) {
  const changes = new Map<string, ServerEvent["data"]>();
  while (changes.size < keys) {
    const { data } = await watch.next();
    for (const change of data.changes ?? [data]) if (change.key) changes.set(change.key, change);
  }
  return [...changes.keys()].sort().map((key) => changes.get(key));
}

describe("a leader and a follower", () => {
  let leader: GroupNode;
  let follower: GroupNode;
  const cli = (line: string) => runKvnode([...line.split(" "), "--node", leader.url]);

  beforeAll(async () => {
    ({ leader, follower } = await nodes.pair({ WRITE_QUORUM: "1" }));
  });

  // It comes first, because the digest includes members that await cleanup.
  test("members are no keys, and leave with their prefix or TTL", async () => {
    const status = async () => (await get(follower, "/status")).body;
    const digest = async () => (await get(follower, "/digest")).body;
    const before = await digest();
    const members = times(3_000, String);
    await redis(leader, ["SADD", "p/set", ...members], ["RPUSH", "ending", ...members]);
    expect([(await status()).keys, (await digest()).keys]).toEqual(times(2, () => before.keys + 2));
    expect((await call("DELETE", `${leader.url}/kv?prefix=p/`)).body).toEqual({ deleted: 1 });
    await redis(leader, "PEXPIRE ending 1");
    await waitUntil(async () => Bun.deepEquals(await digest(), before), { what: "the cleanup" });
  });

  test.each<[string, Line, object[]]>([
    ["hash", "HSET hash \xc3\xa9 \xff", [{ field: "é", value: { base64: "/w==" } }]],
    ["set", "SADD set \x00", [{ member: "\0" }]],
    ["list", "LPUSH list b a", [{ value: "a" }, { value: "b" }]],
    [
      "zset",
      "ZADD zset inf c 1.5 b -inf a",
      [
        { member: "a", score: "-inf" },
        { member: "b", score: 1.5 },
        { member: "c", score: "inf" },
      ],
    ],
    ["stream", "XADD stream 5-1 f \xff", [{ id: "5-1", fields: ["f", { base64: "/w==" }] }]],
  ])("a %s is read at both nodes and levels", async (type, line, members) => {
    await redis(leader, "MULTI", line, `EXPIRE ${type} 3600`, "EXEC");
    const { version } = (await get(leader, `/kv/${type}`)).body;
    const about = { key: type, type, size: members.length, version };
    const page = { ttl: expect.any(String), node: expect.any(String), offset: 0, next: null };
    const last = type === "stream" && { lastId: "5-1" };
    for (const node of [leader, follower]) {
      for (const query of ["level=local", "level=linearizable", `atleast=${version}`, "wait=1m"]) {
        const path = `/kv/${type}?${query}`;
        expect((await get(node, path)).body).toEqual({ ...about, ...page, ...last, members });
        expect(await membersOf(node, `${path}&limit=1`)).toEqual(members);
        const reversed = members.map((member, index) => ({ index, ...member })).reverse();
        expect(await membersOf(node, `${path}&limit=1&reverse=true`)).toEqual(reversed);
        expect((await get(node, `${path}&raw`)).body.error).toBe("wrong_type");
      }
      const cached = await get(node, `/kv/${type}`, { "if-none-match": `"${version}"` });
      expect(cached.status).toBe(304);
    }
  });

  test("pages have every member that stays, also in another database", async () => {
    const names = times(250, (at) => `${"n".repeat(at)}${at}`);
    await redis(leader, "SELECT 3", ["SADD", "paged", ...names]);
    const first = (await get(follower, "/kv/paged?db=3")).body;
    const seen = first.members.map(({ member }: { member: string }) => member);
    expect(seen).toHaveLength(100);
    await redis(leader, "SELECT 3", ["SREM", "paged", ...seen]);
    const rest = (await get(leader, `/kv/paged?db=3&limit=1000&after=${first.next}`)).body;
    const all = [...seen, ...rest.members.map(({ member }: { member: string }) => member)];
    expect(all.sort()).toEqual(names.sort());
    for (const query of ["limit=0", "limit=1001", "after=x", "after=0.f"]) {
      expect((await get(leader, `/kv/paged?db=3&${query}`)).status).toBe(400);
    }
  });

  test("a cursor stays short between long members with one score", async () => {
    const names = times(4, (at) => `${"j".repeat(20_000)}${at}`);
    await redis(leader, ["ZADD", "jobs", ...names.flatMap((name) => ["1", name])]);
    const members = await membersOf(follower, "/kv/jobs?limit=1");
    expect(members).toEqual(names.map((member) => ({ member, score: 1 })));
    const reversed = await membersOf(follower, "/kv/jobs?limit=1&reverse=true");
    expect(reversed.map(({ member }) => member)).toEqual(names.reverse());
  });

  test("a page ends early after large members", async () => {
    await redis(leader, ...times(5, () => ["RPUSH", "large", "x".repeat(600_000)]));
    const pages = await pagesOf(follower, "/kv/large?limit=100");
    expect(pages.map(({ offset }) => offset)).toEqual([0, 2, 4]);
    expect(await pagesOf(follower, "/kv/large?contains=y")).toHaveLength(3);
    await redis(leader, "DEL large");
  });

  test("a search of members reads a bounded run per page, in both directions", async () => {
    await redis(leader, ["RPUSH", "long", "\xc3\xa9[", ...times(4_500, String), "a\xc3\xa9[b"]);
    const [first, last] = [
      { index: 0, value: "é[" },
      { index: 4_501, value: "aé[b" },
    ];
    const found = async (reverse: boolean) =>
      (await pagesOf(follower, `/kv/long?contains=%C3%A9[&reverse=${reverse}`)).map(
        (page) => page.members,
      );
    expect(await found(false)).toEqual([[first], [], [last]]);
    expect(await found(true)).toEqual([[last], [], [first]]);
  });

  test("a stream's groups, consumers and pending entries are paged", async () => {
    await redis(
      leader,
      ...times(4, (at) => `XADD mail ${at + 1}-0 n ${at}`),
      "XGROUP CREATE mail g 0",
      "XGROUP CREATE mail \xff $",
      "XREADGROUP GROUP g ann COUNT 2 STREAMS mail >",
      "XREADGROUP GROUP g bob COUNT 1 STREAMS mail >",
      "XDEL mail 1-0",
    );
    const rows = (query: string) => membersOf(follower, `/kv/mail?limit=1&part=${query}`);
    expect(await rows("groups")).toEqual([
      { index: 0, group: "g", lastId: "3-0", entriesRead: 3, consumers: 2, pending: 3, lag: 1 },
      { index: 1, group: { base64: "/w==" }, lastId: "4-0", consumers: 0, pending: 0, lag: 0 },
    ]);
    expect(await rows("consumers&group=g&level=linearizable")).toEqual([
      { index: 0, group: "g", consumer: "ann", pending: 2, seenAtMs: expect.any(Number) },
      { index: 1, group: "g", consumer: "bob", pending: 1, seenAtMs: expect.any(Number) },
    ]);
    const delivery = {
      group: "g",
      consumer: "ann",
      deliveries: 1,
      deliveredAtMs: expect.any(Number),
    };
    expect(await rows("pending&group=g&reverse=true&contains=ann")).toEqual([
      { index: 1, id: "2-0", ...delivery, fields: ["n", "1"] },
      { index: 0, id: "1-0", ...delivery },
    ]);
    expect(await rows("pending&groupBase64=%2Fw%3D%3D")).toEqual([]);
  });

  test.each([
    ["/kv/x?reverse=1", 400, "true or false"],
    ["/kv/x?part=all", 400, "groups, consumers, pending"],
    ["/kv/x?part=pending", 400, "Specify a group"],
    ["/kv/x?group=g", 400, "Specify a group"],
    ["/kv/x?part=pending&groupBase64=!", 400, "base64"],
    ["/kv/x?part=pending&group=g", 404, "no such group"],
    ["/kv/y?part=groups", 409, "Only a stream"],
    [`/kv/x?contains=${"a".repeat(257)}`, 400, "256 bytes"],
    [`/kv?match=${"a".repeat(257)}`, 400, "256 bytes"],
    ["/kv?type=json", 400, "string, hash"],
    ["/kv?match=*&delimiter=/", 400, "leave out the delimiter"],
  ])("bad search %# is explained", async (path, status, words) => {
    await redis(leader, "XADD x * f v", "SADD y a");
    const body = { message: expect.stringContaining(words) };
    expect(await get(follower, path)).toMatchObject({ status, body });
  });

  test("keys are searched by pattern and type, a bounded run per page", async () => {
    const pairs = times(10_500, (at) => [`k:${at}`, "v"]).flat();
    await redis(
      leader,
      "SELECT 5",
      ["MSET", ...pairs],
      "HSET u:1 f v",
      "EXPIRE u:1 999",
      "SET u:2 v",
    );
    const found = async (query: string) =>
      (await pagesOf(follower, `/kv?db=5&${query}`)).map(({ items }) =>
        items.map(({ key }: { key: string }) => key),
      );
    expect(await found("type=hash&values=false")).toEqual([[], ["u:1"]]);
    expect(await found("match=u:*&limit=1")).toEqual([["u:1"], ["u:2"]]);
    expect(await found("match=u:*&type=string")).toEqual([["u:2"]]);
    expect(await found("match=*1&prefix=u")).toEqual([["u:1"]]);
    expect((await found("match=?:[12]")).flat()).toEqual(["k:1", "k:2", "u:1", "u:2"]);
  });

  test("a waiting read and a watch report a change", async () => {
    await redis(leader, "RPUSH w/queue a");
    const watch = new EventReader(`${follower.url}/watch?prefix=w/`);
    const [data] = await changesOf(watch, 1);
    expect(data).toEqual({ key: "w/queue", type: "list", size: 1, version: expect.any(String) });
    const known = { "if-none-match": `"${data.version}"` };
    const waiting = get(follower, "/kv/w/queue?wait=1m", known);
    await redis(leader, "RPUSH w/queue b");
    expect((await waiting).body.members).toEqual([{ value: "a" }, { value: "b" }]);
    // Inside a gap, a change may come twice.
    let change = data;
    while (change.version === data.version) [change] = await changesOf(watch, 1);
    expect(change).toMatchObject({ type: "list", size: 2 });
    watch.close();
  });

  test("listings, usage, dumps and the compatibility endpoints have no metadata", async () => {
    await redis(leader, "HSET l/h name Ada born 1815");
    const about = { type: "hash", size: 2 };
    const item = { key: "l/h", ...about, version: expect.any(String) };
    const body = async (path: string) => (await get(follower, path)).body;
    expect((await body("/kv?prefix=l/")).items).toEqual([item]);
    expect((await body("/kv?prefix=l/&values=false")).items).toEqual([{ ...item, bytes: 15 }]);
    expect(await body("/usage?prefix=l/")).toMatchObject({ keys: 1, bytes: 18 });
    for (const shown of [
      (await body("/dump"))["l/h"],
      await body("/read?key=l/h"),
      await body("/get/l/h"),
      (await body("/admin/store")).store["l/h"],
      (await body("/status")).data["l/h"],
    ]) {
      expect(shown).toMatchObject(about);
      expect([shown.value, shown.base64]).toEqual([undefined, undefined]);
    }
  });

  test("only PUT and DELETE change a collection", async () => {
    await redis(leader, "SADD s a", "SADD gone a");
    const [url, batch] = [`${leader.url}/kv/s`, `${leader.url}/batch`];
    const put = { put: "other", value: 1 };
    for (const answer of [
      await call("PATCH", url, { add: 1 }),
      await call("PATCH", url, { ttl: "1h" }, { "idempotency-key": "once" }),
      await call("POST", batch, { do: [put, { get: "s" }] }),
      await call("POST", batch, { do: [put, { renew: "s", ttl: "1h" }] }),
      await call("POST", batch, { if: [{ key: "s", value: 1 }], do: [put] }),
    ]) {
      expect(answer).toMatchObject({ status: 409, body: { error: "wrong_type", key: "s" } });
    }
    expect((await get(leader, "/kv/other")).status).toBe(404);
    const { version, ttl } = (await call("GET", url)).body;
    expect(ttl).toBeUndefined();
    const failed = await call("PUT", url, { value: 1 }, { "if-none-match": "*" });
    const { message: _, ...details } = failed.body;
    const refused = { error: "condition_failed", outcome: "refused" };
    expect(details).toEqual({ ...refused, key: "s", version, type: "set", size: 1 });
    await call("PUT", url, { value: 1 }, { "if-match": `"${version}"` });
    expect((await call("GET", url)).body.value).toBe(1);
    expect((await call("DELETE", `${leader.url}/kv/gone`)).body.existed).toBe(true);
  });

  test("the client reads members, and refuses to lock a collection", async () => {
    await redis(leader, "RPUSH c/list a \xff");
    const client = connect(follower.url);
    const entry = { key: "c/list", type: "list", size: 2, version: expect.any(String) };
    expect<unknown>(await client.get("c/list")).toEqual(entry);
    expect<unknown>(await Array.fromAsync(client.list({ prefix: "c/" }))).toEqual([entry]);
    const members = await Array.fromAsync(client.members("c/list", { pageSize: 1 }));
    expect(members).toEqual([{ value: "a" }, { value: Uint8Array.of(255) }]);
    expect(await Array.fromAsync(client.members("c/none"))).toEqual([]);
    expect(await client.lock("c/list").catch((error) => error.code)).toBe("wrong_type");
  });

  test("the CLI prints members and summaries", async () => {
    await redis(leader, "RPUSH cli a b");
    const [page, all, listed, lock] = await Promise.all([
      cli("get cli --limit 1"),
      cli("get cli --limit 1 --all"),
      cli("list --prefix cli"),
      runKvnode(["lock", "--node", leader.url, "cli", "--", "true"]),
    ]);
    expect(page.stdout).toBe('{"value":"a"}\n');
    expect(page.stderr).toMatch(/list, 2 elements; more: --after \S+ or --all/);
    expect(all.stdout).toBe('{"value":"a"}\n{"value":"b"}\n');
    expect(listed.stdout).toContain("(list, 2 elements)");
    expect(lock.stderr).toContain("holds a collection");
  });

  test("a follower with gaps asks the leader for a local read", async () => {
    const config = { writeQuorum: 0, minDelay: "0ms", maxDelay: "300ms" };
    await redis(leader, "RPUSH ordered 0");
    expect((await call("PATCH", `${leader.url}/config`, config)).status).toBe(200);
    // It ends when the follower has had to ask the leader a few times.
    for (let size = 1, asked = 0; asked < 5; size++) {
      expect(size).toBeLessThan(1_000);
      // The delay reorders only writes to different keys.
      await redis(leader, `SET between${size} 1`);
      await redis(leader, `RPUSH ordered ${size}`);
      const { body } = await get(follower, "/kv/ordered?level=local&limit=1000");
      if (body.node === "leader") asked += 1;
      expect(body.members).toEqual(times(Math.max(1, body.size), (at) => ({ value: `${at}` })));
    }
  });
});

test("every worker reads, lists and watches the collections of all partitions", async () => {
  const { workers } = await nodes.cluster(directory(), { REPLICAS: "2", WRITE_QUORUM: "2" });
  const keys = times(8, (at) => `q${at}`);
  await redis(workers[0], ...keys.map((key) => `RPUSH ${key} a b`));
  const items = keys.map((key) => ({ key, type: "list", size: 2, version: expect.any(String) }));
  for (const worker of workers) {
    for (const query of ["level=local", "level=linearizable", "wait=1m"]) {
      for (const key of keys) {
        const members = await membersOf(worker, `/kv/${key}?limit=1&${query}`);
        expect(members).toEqual([{ value: "a" }, { value: "b" }]);
        const found = await membersOf(worker, `/kv/${key}?reverse=true&contains=a&${query}`);
        expect(found).toEqual([{ index: 0, value: "a" }]);
        expect((await get(worker, `/kv/${key}?part=groups`)).body.error).toBe("wrong_type");
      }
    }
    expect((await get(worker, "/kv?match=*[0-2]&type=list")).body.items).toEqual(items.slice(0, 3));
    expect((await get(worker, "/kv")).body.items).toEqual(items);
    const sizes = (await get(worker, "/kv?values=false&delimiter=/")).body.items;
    expect(sizes).toEqual(items.map((item) => ({ ...item, bytes: 18 })));
    expect((await get(worker, "/usage")).body).toMatchObject({ keys: 8, bytes: 160 });
    const watch = new EventReader(`${worker.url}/watch`);
    expect(await changesOf(watch, keys.length)).toEqual(items);
    watch.close();
    for (const key of keys) {
      const renewed = await call("PATCH", `${worker.url}/kv/${key}`, { ttl: "1h" });
      expect(renewed.body.error).toBe("wrong_type");
    }
  }
});
