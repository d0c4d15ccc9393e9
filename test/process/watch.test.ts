/** `kvnode watch` as users and scripts run it, against real nodes that stop and restart. */
import { describe, expect, test } from "bun:test";
import {
  type KvnodeProcess,
  runKvnode,
  startKvnode,
  startNode,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { startLocalCluster } from "../support/processes/local-cluster.ts";
import { longCommand, startAlone } from "../support/processes/long-command.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const command = longCommand("watch", { followers: 1 });

interface Line {
  readonly event: string;
  readonly key?: string;
  readonly version?: string;
}

/** Waits until the watch has connected this many times, counting reconnects. */
async function untilWatching({ stderr }: KvnodeProcess, times = 1): Promise<void> {
  await waitUntil(() => stderr().split("Watching http").length > times, {
    what: `watch ${times} to start`,
  });
}

const printedBy = ({ stdout }: KvnodeProcess) => stdout().split("\n").slice(0, -1);

/** Waits for `count` lines of output and returns them. */
async function linesOf(watching: KvnodeProcess, count: number): Promise<string[]> {
  await waitUntil(() => printedBy(watching).length >= count, { what: `${count} lines` });
  return printedBy(watching);
}

/**
 * Waits for a change to this key and returns the keys reported so far, without duplicates. A change
 * may be delivered twice after a reconnect.
 */
async function keysUntil(watching: KvnodeProcess, key: string): Promise<string[]> {
  const keys = () => printedBy(watching).flatMap((line) => (JSON.parse(line) as Line).key ?? []);
  await waitUntil(() => keys().includes(key), { what: `a change of ${key}` });
  return [...new Set(keys())];
}

async function end(watching: KvnodeProcess): Promise<void> {
  expect(await watching.stop("SIGINT")).toMatchObject({ code: 130 });
}

async function put(url: string, key: string, body: string): Promise<void> {
  const { status } = await fetch(`${url}/kv/${encodeURIComponent(key)}`, { method: "PUT", body });
  expect(status).toBe(200);
}

describe("kvnode watch", () => {
  const watch = (...args: string[]) => command.start(args);
  const write = (key: string, body: string) => put(command.group.leader.url, key, body);

  test("prints a put, a delete and a batch, values as they were written", async () => {
    await write("a/old", '{"value":0}');
    const { leader, followers } = command.group;
    const { url } = followers[0]!;
    const watching = watch("a/", "--node", url);
    await untilWatching(watching);
    await write("b", '{"value":"elsewhere"}');
    await write("a/1", '{"value":{"price":1.10}}');
    await fetch(`${leader.url}/kv/a%2F1`, { method: "DELETE" });
    const changes = '{"do":[{"put":"a/2","value":2},{"put":"b","value":2},{"delete":"a/old"}]}';
    const batch = await fetch(`${leader.url}/batch`, { method: "POST", body: changes });
    const { version } = (await batch.json()) as { version: string };
    const lines = await linesOf(watching, 4);
    expect(lines[0]).toMatch(
      /^\{"event":"put","key":"a\/1","value":\{"price":1\.10\},"version":"\d+\.\d+"\}$/,
    );
    const reported = lines.map((line) => JSON.parse(line) as Line);
    expect(reported.map(({ event, key }) => `${event} ${key}`)).toEqual([
      "put a/1",
      "delete a/1",
      "put a/2",
      "delete a/old",
    ]);
    expect(reported.slice(2).map((line) => line.version)).toEqual([version, version]);
    await end(watching);
    expect(watching.stderr()).toBe(`Watching ${url}.\n`);
  });

  test("starts with the current state if --state is given", async () => {
    for (const key of ["state/1", "state/2"]) await write(key, '{"value":1}');
    const watching = watch("state/", "--state");
    await untilWatching(watching);
    await write("state/3", '{"value":1}');
    const reported = (await linesOf(watching, 3)).map((line) => JSON.parse(line) as Line);
    expect(reported.map(({ key }) => key)).toEqual(["state/1", "state/2", "state/3"]);
    await end(watching);
  });

  test("--exec runs a command for each change, one after the other", async () => {
    const about = "$KVNODE_EVENT $KVNODE_KEY $KVNODE_VERSION";
    const command = `echo "begin ${about}"; cat; echo end; test "$KVNODE_KEY" != e/2`;
    const watching = watch("e/", "--exec", command);
    await untilWatching(watching);
    const keys = ["e/1", "e/2", "e/\0", "e/$(echo no)"];
    for (const key of keys) await write(key, '{"value":1.0}');
    const lines = await linesOf(watching, 3 * keys.length);
    const reported = keys.map((_, index) => JSON.parse(lines[3 * index + 1] ?? "") as Line);
    expect(reported.map(({ key }) => key)).toEqual(keys);
    expect(lines).toEqual(
      reported.flatMap(({ key = "", version }, index) => [
        `begin put ${key === "e/\0" ? "" : key} ${version}`,
        lines[3 * index + 1] ?? "",
        "end",
      ]),
    );
    await end(watching);
    expect(watching.stderr()).toContain("The command exited with code 1 for put e/2.\n");
  });

  test("--exec does not run before the initial state is complete", async () => {
    for (const key of ["held/1", "held/2"]) await write(key, '{"value":1}');
    const watching = watch("held/", "--state", "--exec", 'echo "ran $KVNODE_KEY" >&2; cat');
    const lines = await linesOf(watching, 2);
    expect(lines.map((line) => JSON.parse(line).more)).toEqual([true, undefined]);
    await end(watching);
    expect(watching.stderr()).toMatch(/^Watching \S+\nran held\/1\nran held\/2\n/);
  });

  test("resumes on another node when its node stops, and misses no change", async () => {
    await using pair = await startGroup({ followers: 2, env: { WRITE_QUORUM: "1" } });
    const [gone] = pair.followers;
    const watching = watch("--node", gone!.url);
    await untilWatching(watching);
    await put(pair.leader.url, "before", '{"value":1}');
    await linesOf(watching, 1);
    gone!.kill("SIGKILL");
    await put(pair.leader.url, "meanwhile", '{"value":1}');
    await untilWatching(watching, 2);
    await put(pair.leader.url, "after", '{"value":1}');
    expect(await keysUntil(watching, "after")).toEqual(["before", "meanwhile", "after"]);
    expect(watching.stdout().split("\n")[1]).toBe('{"event":"catching-up"}');
    expect(watching.stdout()).toContain('{"event":"caught-up"}\n');
    await end(watching);
  });
});

test("kvnode watch resumes from its position when its only node restarts", async () => {
  const first = await startAlone({ DATA_DIR: newDirectory() });
  await put(first.url, "old", '{"value":1}');
  const watching = startKvnode(["watch", "--node", first.url]);
  await untilWatching(watching);
  await put(first.url, "before", '{"value":1}');
  await linesOf(watching, 1);
  await first.stop();
  const second = startNode(first.env);
  await waitUntilReady(second);
  await put(second.url, "after", '{"value":1}');
  const reported = await keysUntil(watching, "after");
  // Changes that the node had not yet stored as committed may be delivered twice.
  expect([reported[0], reported.at(-1)]).toEqual(["before", "after"]);
  expect(["old", "before", "after"]).toEqual(expect.arrayContaining(reported));
  await end(watching);
  await second.stop();
});

test("kvnode watch covers a partitioned cluster, and continues when its worker stops", async () => {
  const cluster = await startLocalCluster(["--partitioned", "--workers", "3", "--partitions", "8"]);
  const { port, worker: url } = cluster;
  const refused = await runKvnode(["watch", "--node", String(port)]);
  expect(refused).toMatchObject({ code: 2, stdout: "" });
  expect(refused.stderr).toContain("is a controller and stores no keys: use one of its workers");

  const watching = startKvnode(["watch", "--node", url(1)]);
  await untilWatching(watching);
  for (const key of ["1", "2", "3"]) await put(url(2), key, '{"value":1}');
  await linesOf(watching, 3);
  process.kill(cluster.pidOf("worker1"), "SIGKILL");
  await untilWatching(watching, 2);
  await put(url(2), "after", '{"value":1}');
  expect((await keysUntil(watching, "after")).sort()).toEqual(["1", "2", "3", "after"]);
  await end(watching);
  await cluster.stop("SIGINT");
});
