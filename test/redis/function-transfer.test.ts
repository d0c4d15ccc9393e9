/** Function libraries over HTTP, and through backup, restore, check, import and export. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { Redis } from "ioredis";
import type { Entry } from "#core/entries/formats/entry.ts";
import { LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { lineOf } from "#core/replication/rollback/missing-writes.ts";
import { BackupCheck } from "#tools/cli/transfer/backup-format.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { type GroupNode, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";
import { hasRedis, portOf, redisNodes } from "./nodes.ts";
import { run } from "./transfers.ts";

const { nodes, directory } = redisNodes();
const clients: Redis[] = [];
let leader: GroupNode;
let follower: GroupNode;

const sourceOf = (name: string, fn = name, result = name) =>
  `#!lua name=${name}\nredis.register_function('${fn}', function() return '${result}' end)`;
/** It is not UTF-8. */
const BINARY = Buffer.from(sourceOf("raw", "raw", "\xff"), "latin1");

async function emptied(at: GroupNode | number): Promise<Redis> {
  const client = new Redis(typeof at === "number" ? at : portOf(at), "127.0.0.1", { protocol: 2 });
  clients.push(client.on("error", () => {}));
  await Promise.all([client.flushall(), client.function("FLUSH")]);
  return client;
}

async function filled(at: GroupNode | number): Promise<Redis> {
  const client = await emptied(at);
  for (const source of [sourceOf("shop"), BINARY]) await client.function("LOAD", source);
  await client.set("key", "value");
  return client;
}

async function expectFilled(client: Redis): Promise<void> {
  expect(await client.function("LIST")).toHaveLength(2);
  expect(await client.callBuffer("FCALL", "raw", 0)).toEqual(Buffer.from([255]));
  expect([await client.fcall("shop", 0), await client.keys("*")]).toEqual(["shop", ["key"]]);
}

async function backupAt(node: GroupNode, query = "") {
  const check = new BackupCheck("The backup");
  check.add(Buffer.from(await (await nodes.open(node, `GET /backup${query}`)).text()));
  return [check.head?.format, check.end().libraries, [...check.libraries.keys()].sort()];
}

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair());
});
afterAll(() => {
  for (const client of clients) client.disconnect();
});

describe("with a cluster", () => {
  let workers: [GroupNode, GroupNode, GroupNode];
  nodes.endWith("this block");
  beforeAll(async () => {
    ({ workers } = await nodes.cluster(directory(), {
      PARTITIONS: "2",
      HEARTBEAT_INTERVAL: "300ms",
    }));
  });

  test("a file of lost writes loads and deletes libraries, also a second time", async () => {
    const client = await emptied(workers[0]);
    await client.function("LOAD", sourceOf("old", "shop"));
    const lineFor = (name: string, value?: string) =>
      [
        ...lineOf({ key: LIBRARY_PREFIX + name, value } as Entry, new Replica(), {
          clockMs: 0,
          originMs: 0,
        }),
      ].join("");
    const lines = [lineFor("shop", sourceOf("shop")), lineFor("raw", BINARY.toString("latin1"))];
    const file = `${lines.join("")}${lineFor("old")}{"key":"key","value":1}\n`;
    const { stderr } = await run(workers[1], ["import", "-", "--dry-run"], file);
    expect(stderr).toContain("Would load 2 function libraries (raw, shop).");
    expect(await client.fcall("shop", 0)).toBe("old");
    for (const text of [file, lineFor("old")]) await run(workers[1], ["import", "-"], text);
    await expectFilled(client);
  });

  test("a backup takes the libraries from a group to a cluster, and back", async () => {
    await filled(leader);
    const ways = [[follower, workers[0]] as const, [workers[1], leader] as const];
    for (const [from, to] of ways) {
      const { stdout, stderr } = await run(from, ["backup", "-"]);
      expect(stderr).toContain("Saved 1 entry, with 2 function libraries.");
      const target = await emptied(to);
      await run(to, ["restore", "-"], stdout);
      await expectFilled(target);
    }
    expect((await run(workers[0], ["check"])).stdout).toContain(": 1 key.");
  });

  test("every node's backup has each library once, and none after a flush", async () => {
    const expectEverywhere = async (expected: unknown[]) => {
      for (const node of [leader, follower, ...workers]) {
        await waitUntil(async () => Bun.deepEquals(await backupAt(node, "?level=local"), expected));
        expect<unknown>(await backupAt(node)).toEqual(expected);
      }
    };
    await Promise.all([leader, workers[0]].map(filled));
    await expectEverywhere([4, 2, ["raw", "shop"]]);
    await Promise.all([leader, workers[0]].map(emptied));
    await expectEverywhere([4, undefined, []]);
  });
});

test("a restore takes the last state of each library, and writes no key if one fails", async () => {
  const line = (library: string, source?: string) => ({ library, base64: source && btoa(source) });
  const lines = [
    ...[{ kvnode: "backup", format: 4 }, line("old", sourceOf("old")), { reset: true }],
    ...[line("a", sourceOf("a")), line("a"), line("b", sourceOf("b")), line("b", "broken")],
    { key: "key", value: 1 },
  ];
  const text = lines.map((each) => `${JSON.stringify(each)}\n`).join("");
  const sha256 = createHash("sha256").update(text).digest("hex");
  const end = { moment: 0, entries: 2, libraries: 5, resets: 1, sha256 };
  const stdin = `${text}${JSON.stringify(end)}\n`;
  const verified = await run(leader, ["restore", "-", "--verify", "--json"], stdin);
  expect(JSON.parse(verified.stdout).libraries).toBe(1);
  const target = await emptied(leader);
  const { code, stderr } = await runKvnode(["restore", "-", "--node", leader.url], { stdin });
  expect([code, stderr]).toEqual([2, expect.stringContaining("library b was not loaded. Missing")]);
  expect([await target.dbsize(), await target.function("LIST")]).toEqual([0, []]);
});

test("a restore reports a library that another client replaces meanwhile", async () => {
  await filled(leader);
  const { stdout: stdin } = await run(leader, ["backup", "-"]);
  const target = await emptied(leader);
  using proxy = serveLocally(async (request) => {
    const { method, headers } = request;
    const body = await request.text();
    const { pathname, search } = new URL(request.url);
    if (pathname === "/batch") {
      await target.function("LOAD", "REPLACE", sourceOf("shop", "shop", "new"));
    }
    return fetch(leader.url + pathname + search, { method, headers, ...(body && { body }) });
  });
  const { code, stderr } = await runKvnode(["restore", "-", "--node", proxy.url.origin], { stdin });
  expect([code, stderr]).toEqual([0, expect.stringContaining("changed 1 function library (shop)")]);
  expect(await target.fcall("shop", 0)).toBe("new");
});

test("libraries change over HTTP, and count toward the digest but not the keys", async () => {
  await emptied(leader);
  const digest = async () => (await nodes.ask(leader, "GET /digest")).body;
  const ask = async (call: string, body?: unknown) =>
    (await nodes.ask(follower, call, { body })).body;
  const [before, source] = [await digest(), sourceOf("a", "a", "é")];
  expect(await ask("POST /functions", { source })).toEqual({ name: "a" });
  const sha1 = createHash("sha1").update(source).digest("hex");
  expect(await ask("GET /functions")).toEqual({ libraries: [{ name: "a", sha1 }] });
  expect(await digest()).toEqual({ keys: 0, digest: expect.not.stringContaining(before.digest) });
  expect(await ask("DELETE /functions?name=a")).toEqual({ name: "a" });
  expect(await digest()).toEqual(before);
  const bodies = [{}, { source: [] }, { source: "x" }, { base64: "!" }, { source, base64: "" }];
  const refused = await Promise.all([
    ...bodies.map((body) => ask("POST /functions", body)),
    ...["", "?name=a"].map((query) => ask(`DELETE /functions${query}`)),
    ask("GET /functions?partition=1"),
  ]);
  expect(refused.filter(({ error }) => error !== "invalid_request")).toEqual([]);
});

test("kvnode check names the partitions whose libraries differ from partition 0's", async () => {
  const libraries = (at: number) => (at === 1 ? [] : [{ name: "a", sha: at === 2 ? "2" : "0" }]);
  const cluster = await startHttpWorkers({
    workers: 1,
    partitions: 4,
    replicas: 1,
    writeQuorum: 1,
    libraries,
  });
  const words = ["check", "--json", "--wait", "0s", "--timeout", "1m", "--node"];
  const { code, stdout, stderr } = await runKvnode([...words, cluster.controller.url]);
  await cluster.stop();
  expect(stderr).toContain("2 others (1, 2) differ in 1 function library (a)");
  const { equal, partitions } = JSON.parse(stdout);
  expect([code, equal, partitions[1].differingLibraries]).toEqual([1, false, ["a"]]);
});

describe.if(hasRedis())("with a real Redis", () => {
  const importFrom = async (user = "") => {
    return ["import", "--from", `redis://${user}127.0.0.1:${await nodes.reference()}`];
  };

  test("a dry run names the libraries, and an import copies them", async () => {
    const [, target] = [await filled(await nodes.reference()), await emptied(leader)];
    const { stderr } = await run(leader, [...(await importFrom()), "--dry-run"]);
    expect(stderr).toContain("would load 2 function libraries (raw, shop)");
    expect(await target.function("LIST")).toEqual([]);
    await run(leader, await importFrom());
    await expectFilled(target);
  });

  const attempt = async (flags: string[], user?: string) =>
    runKvnode([...(await importFrom(user)), "--node", leader.url, ...flags]);

  test("an import fails for libraries that it may not read or load", async () => {
    const [source, target] = [await filled(await nodes.reference()), await emptied(leader)];
    await target.function("LOAD", sourceOf("rival", "raw"));
    const { code, stderr } = await attempt([]);
    expect(stderr).toContain("could not load 1 function library (raw). Function raw already");
    expect(stderr).toContain("Loaded 1 function library (shop)");
    expect([code, await target.get("key")]).toEqual([1, "value"]);
    await source.call("ACL", "SETUSER u on >p ~* +@read +@connection +info".split(" "));
    const withheld = await attempt(["--skip-unsupported", "--json"], "u:p@");
    expect(withheld).toMatchObject({ code: 0, stderr: expect.stringContaining("+function|list") });
    expect(JSON.parse(withheld.stdout).skippedLibraries).toBe(2);
    await source.function("FLUSH");
    expect((await run(leader, await importFrom("u:p@"))).stderr).not.toContain("librar");
  });

  test("--follow does not call a copy current that lacks a library", async () => {
    const [, target] = [await filled(await nodes.reference()), await emptied(leader)];
    await target.function("LOAD", sourceOf("rival", "raw"));
    using cleanup = new DisposableStack();
    const running = startKvnode([...(await importFrom()), "--follow", "--node", leader.url]);
    cleanup.defer(() => running.kill("SIGKILL"));
    await running.untilPrinted("All keys are copied");
    const { code, stderr } = await running.stop();
    expect([code, stderr]).toEqual([1, expect.not.stringContaining("is current")]);
    expect(stderr).toContain("1 function library cannot be imported");
  });

  test("a dry run without a node warns of what the libraries would be refused", async () => {
    const source = await emptied(await nodes.reference());
    const calls = `#!lua name=calls
      redis.register_function('calls', function(keys, args)
        local rcall = redis.pcall
        -- redis.call('SAVE')
        rcall("swapdb", 0, 1) redis.call('UNWATCH') redis.call('memory', 'stats')
        redis.call('GET', keys[1]) redis.call('XINFO', args[1]) redis.call('h' .. args[1])
      end)`;
    const large = `${sourceOf("large")}\n--${"x".repeat(8 * 1024 * 1024)}`;
    for (const each of [calls, large, sourceOf("long", "f".repeat(300))]) {
      await source.function("LOAD", each);
    }
    const { code, stderr } = await runKvnode([...(await importFrom()), "--dry-run"]);
    expect(stderr).toContain("not load 1 function library (large). The libraries would exceed");
    expect(stderr).toContain("not load 1 function library (long). A library or function has a");
    expect(stderr).toContain("would load 1 function library (calls)");
    expect(stderr.match(/(?<=library calls calls ).*?\./g)).toEqual([
      "SWAPDB, which kvnode lacks.",
      "UNWATCH, which scripts may not call.",
      "MEMORY STATS, which kvnode lacks.",
    ]);
    expect(code).toBe(1);
  });

  test("--follow copies the libraries at its start, and their changes at its end", async () => {
    const [source, target] = [await emptied(await nodes.reference()), await emptied(leader)];
    for (const each of [sourceOf("gone", "shop"), sourceOf("raw")])
      await source.function("LOAD", each);
    using cleanup = new DisposableStack();
    const running = startKvnode([...(await importFrom()), "--follow", "--node", leader.url]);
    cleanup.defer(() => running.kill("SIGKILL"));
    await running.untilPrinted("All keys are copied");
    expect(await target.fcall("shop", 0)).toBe("gone");
    await source.function("FLUSH");
    for (const each of [sourceOf("shop"), BINARY]) await source.function("LOAD", each);
    await source.set("key", "value");
    expect((await running.stop()).code).toBe(0);
    await expectFilled(target);
  });

  test("a RESP export has the libraries, unless it has a prefix", async () => {
    const [port, file] = [await nodes.reference(), join(directory(), "all.resp")];
    const [, target] = [await filled(leader), await emptied(port)];
    await run(leader, ["export", file, "--format", "resp"]);
    const load = ["redis-cli", "-p", `${port}`, "--pipe"];
    expect(await Bun.spawn(load, { stdin: Bun.file(file), stdout: "ignore" }).exited).toBe(0);
    await expectFilled(target);
    const { stdout } = await run(leader, ["export", "--format", "resp", "--prefix", "k"]);
    expect(stdout).not.toContain("FUNCTION");
  });
});
