/** `kvnode backup` and `kvnode restore`, from one running store into another. */

import { afterAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { BACKUP_FORMAT } from "#core/contracts/api/backup.ts";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { type HttpGroup, startHttpGroup } from "../support/in-process/http-group.ts";
import { type HttpCluster, startHttpWorkers } from "../support/in-process/http-workers.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";

const newDirectory = temporaryDirectories();
const stores: { stop(): Promise<void> }[] = [];

async function newGroup(): Promise<HttpGroup> {
  const group = await startHttpGroup({ followers: 1, writeQuorum: 1, hasRealTime: true });
  stores.push(group);
  return group;
}

async function newCluster(): Promise<HttpCluster> {
  const cluster = await startHttpWorkers({ workers: 3 });
  stores.push(cluster);
  return cluster;
}

const from = await newGroup();
afterAll(() => Promise.all(stores.map((store) => store.stop())));

/** Returns all entries without their versions, with TTLs rounded up to hours. */
async function contentsOf(url: string): Promise<Record<string, unknown>[]> {
  const { body } = await call("GET", `${url}/kv?limit=1000`);
  return (body.items as Record<string, unknown>[]).map(({ version: _, ttl, ...item }) => ({
    ...item,
    ...(ttl !== undefined && { hours: Math.ceil(Number.parseInt(String(ttl), 10) / 3_600) }),
  }));
}

const WRITES = [
  { put: "a", value: { n: 1.5, text: "line\nfeed \u2028 ü" } },
  { put: "bytes", base64: Buffer.from([0, 255, 10]).toString("base64") },
  { put: "mortal", value: "x", ttl: "90m" },
  { put: "ключ/1", value: null },
];

describe("a backup", () => {
  test("of a running group is restored in full into another group, through any node", async () => {
    await call("POST", `${from.leader.url}/batch`, { do: WRITES });
    await call("PUT", `${from.leader.url}/kv/gone`, { value: 1 });
    await call("DELETE", `${from.leader.url}/kv/gone`);
    const file = join(newDirectory(), "all.kvbackup");
    const saved = await runKvnode(["backup", file, "--node", from.followers[0]!.url]);
    expect(saved).toMatchObject({ code: 0, stderr: "Saved 4 entries.\n" });

    const to = await newGroup();
    const restored = await runKvnode(["restore", file, "--node", to.followers[0]!.url]);
    expect(restored).toMatchObject({ code: 0, stderr: "Restored 4 entries.\n" });
    const contents = await contentsOf(to.leader.url);
    expect(contents).toEqual(await contentsOf(from.leader.url));
    expect(contents).toHaveLength(4);
  });

  test("of a group can be restored into a partitioned cluster, and back", async () => {
    const [there, back] = [join(newDirectory(), "1"), join(newDirectory(), "2")];
    await runKvnode(["backup", there, "--node", from.leader.url]);
    const cluster = await newCluster();
    const worker = cluster.workers[1]!.url;
    expect(await runKvnode(["restore", there, "--node", worker])).toMatchObject({ code: 0 });
    expect(await runKvnode(["backup", back, "--node", worker])).toMatchObject({ code: 0 });
    const to = await newGroup();
    expect(await runKvnode(["restore", back, "--node", to.leader.url])).toMatchObject({ code: 0 });
    expect(await contentsOf(to.leader.url)).toEqual(await contentsOf(from.leader.url));
  });

  test("is refused without changes if it is invalid or the target is not empty", async () => {
    const file = join(newDirectory(), "whole");
    await runKvnode(["backup", file, "--node", from.leader.url]);
    const whole = await Bun.file(file).text();
    const to = await newGroup();
    const cases = [
      [whole.slice(0, -20), "is truncated"],
      [whole.replace('"x"', '"y"'), "was changed or damaged"],
      [
        whole.replace(`"format":${BACKUP_FORMAT}`, `"format":${BACKUP_FORMAT + 1}`),
        "was made by a newer kvnode",
      ],
      ["key,value\na,1\n", "is not a kvnode backup"],
    ];
    for (const [content = "", expectedMessage] of cases) {
      await Bun.write(`${file}.wrong`, content);
      const refused = await runKvnode(["restore", `${file}.wrong`, "--node", to.leader.url]);
      expectExit(refused, 2, expectedMessage!);
    }
    expect(await contentsOf(to.leader.url)).toEqual([]);
    await call("PUT", `${to.leader.url}/kv/own`, { value: 1 });
    const mixed = await runKvnode(["restore", file, "--node", to.leader.url]);
    expectExit(mixed, 1, "into an empty group");
    expect(await contentsOf(to.leader.url)).toEqual([{ key: "own", value: 1 }]);
  });
});

test("a key or field expires at its Unix time, after a backup or any export", async () => {
  const { leader } = await newGroup();
  const [soonMs, lateMs] = [Date.now() + 2_500, Date.UTC(2100, 0, 1)];
  const timed = (prefix: string) => [
    { [prefix]: "soon", value: "", expiresAtMs: soonMs },
    { [prefix]: "late", value: "", expiresAtMs: lateMs },
  ];
  const hash = { load: "hash", type: "hash", members: timed("field") };
  await call("POST", `${leader.url}/batch`, { do: timed("put") });
  const directory = newDirectory();
  const save = async (name: string, ...flags: string[]) => {
    const command = name.endsWith("kvbackup") ? "backup" : "export";
    await runKvnode([command, join(directory, name), "--node", leader.url, ...flags]);
    return name;
  };
  const table = await save("a.csv");
  await call("POST", `${leader.url}/batch`, { do: [hash] });
  const names = await Promise.all([
    save("a.kvbackup"),
    save("a.jsonl"),
    save("a.resp", "--format", "resp"),
  ]);
  await waitUntil(() => Date.now() > soonMs);
  const load = async (name: string) => {
    const { url } = (await newGroup()).leader;
    const command = name.endsWith("kvbackup") ? "restore" : "import";
    const loaded = await runKvnode([command, join(directory, name), "--node", url]);
    expect(loaded.code, loaded.stderr).toBe(0);
    const { stdout } = await runKvnode(["export", "--format", "json", "--node", url]);
    const ttl = "until:2100-01-01T00:00:00.000Z";
    const hashes = [{ key: "hash", type: "hash", members: [{ field: "late", value: "", ttl }] }];
    const expected = [...(name === table ? [] : hashes), { key: "late", value: "", ttl }];
    expect(JSON.parse(stdout), name).toEqual(expected);
  };
  await Promise.all([table, ...names].map(load));
});

describe("another client's write during a restore", () => {
  /** Restores a list of two chunks and two strings, and writes before the batch that has `text`. */
  async function restoreBeside(text: string, write: object) {
    const file = join(newDirectory(), "backup");
    const [source, { leader }] = await Promise.all([newGroup(), newGroup()]);
    const members = Array.from({ length: 1_500 }, () => ({ value: "job" }));
    const jobs = { load: "jobs", type: "list", members, ttl: "1h" };
    for (const one of [
      jobs,
      jobs,
      { put: "stock", value: 10 },
      { put: "timed", value: 1, ttl: "1h" },
    ]) {
      await call("POST", `${source.leader.url}/batch`, { do: [one] });
    }
    await runKvnode(["backup", file, "--node", source.leader.url]);
    using proxy = serveLocally(async (request) => {
      const { method, headers } = request;
      const body = await request.text();
      const { pathname, search } = new URL(request.url);
      if (`${pathname}${body}`.includes(text)) {
        await call("POST", `${leader.url}/batch`, { do: [write] });
      }
      return fetch(leader.url + pathname + search, { method, headers, ...(body && { body }) });
    });
    const finished = await runKvnode(["restore", file, "--node", proxy.url.origin]);
    const get = async (key: string) => (await call("GET", `${leader.url}/kv/${key}`)).body;
    return { finished, get };
  }

  test("stays, and fails the restore if the key was still to be written", async () => {
    const { finished, get } = await restoreBeside('"put":"stock"', { put: "stock", value: 9 });
    expectExit(finished, 1, 'Another client has written "stock"');
    expect(await get("stock")).toMatchObject({ value: 9 });
  });

  test("fails the restore if it deletes a collection between two chunks", async () => {
    const { finished, get } = await restoreBeside('"expiresAtMs"', { delete: "jobs" });
    expectExit(finished, 1, 'has removed "jobs"');
    expect(await get("jobs")).toMatchObject({ error: "not_found" });
  });

  test("stays, and is reported if the key was restored before", async () => {
    const { finished, get } = await restoreBeside("/databases", { put: "stock", value: 9 });
    expect([finished.code, finished.stderr]).toEqual([
      0,
      expect.stringContaining('has written 1 key during the restore, such as "stock"'),
    ]);
    expect(await get("stock")).toMatchObject({ value: 9 });
  });

  test.each([
    ["stock", "1h"],
    ["timed", "2h"],
    ["timed", "30m"],
  ])("is reported if it only gives the key %s a TTL of %s", async (key, ttl) => {
    const { code, stderr } = (await restoreBeside("/databases", { renew: key, ttl })).finished;
    const note = `1 key during the restore, such as "${key}"`;
    expect([code, stderr]).toEqual([0, expect.stringContaining(note)]);
  });
});

test("the commands in docs/operate/backup.md run as written", async () => {
  const page = await Bun.file(join(import.meta.dir, "../../docs/operate/backup.md")).text();
  const commands = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block]) => block);
  await call("PUT", `${from.leader.url}/kv/user%2F1`, { value: "=1+1" });
  const to = await newGroup();
  const kvnode = `kvnode() { ${KVNODE_COMMAND.map((word) => `'${word}'`).join(" ")} "$@"; }`;
  const script = `set -e\n${kvnode}\n${commands.join("")}`;
  const shell = Bun.spawn(["sh", "-c", script], {
    cwd: newDirectory(),
    env: { PATH: process.env.PATH, KVNODE_URL: from.leader.url, NEW: to.leader.url },
    stderr: "pipe",
  });
  expect([await new Response(shell.stderr).text(), await shell.exited]).toEqual([
    expect.stringMatching(/Restored \d+ entr.*Imported 1 entry/s),
    0,
  ]);
});
