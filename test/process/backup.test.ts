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

const newDirectory = temporaryDirectories();
const stores: { stop(): Promise<void> }[] = [];

async function newGroup(): Promise<HttpGroup> {
  const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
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
