/** The CLI commands against a real partitioned cluster started by `kvnode cluster`. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readdirSync } from "node:fs";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { isGone, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { addressesToOpen } from "../support/processes/lab-cluster.ts";
import { type LocalCluster, startLocalCluster } from "../support/processes/local-cluster.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const MINUTE = 60_000;

/** Short timers, so that a failed worker is detected within a second or two. */
const FAST = [
  ...["--heartbeat-interval", "250ms", "--heartbeat-timeout", "1500ms"],
  ...["--check-interval", "100ms"],
];

const makeDirectory = temporaryDirectories();

const startCluster: typeof startLocalCluster = (args, options) =>
  startLocalCluster([...FAST, ...args], options);

interface Status {
  readonly workers: readonly { id: string; status: string; partitions: number }[];
  readonly partitions: readonly { state: string; primary: string }[];
}

async function statusOf({ url }: LocalCluster): Promise<Status> {
  return (await (await fetch(`${url}/status`)).json()) as Status;
}

async function workerIn(cluster: LocalCluster, id: string) {
  return (await statusOf(cluster)).workers.find((worker) => worker.id === id);
}

async function everythingIsOk(cluster: LocalCluster): Promise<void> {
  await waitUntil(
    async () => (await statusOf(cluster)).partitions.every(({ state }) => state === "ok"),
    { what: "every partition to be ok", timeoutMs: MINUTE },
  );
}

describe("the commands with a partitioned cluster of four", () => {
  let cluster: LocalCluster;

  beforeAll(async () => {
    cluster = await startCluster(["--partitioned", "--partitions", "16"]);
  });

  afterAll(() => cluster.stop("SIGINT"));

  test("the cluster prints the URL of its web console and next steps", () => {
    const output = cluster.stdout();
    expect(output).toContain("16 partitions with 3 replicas each on 4 workers, write quorum 2");
    expect(addressesToOpen(output)).toHaveLength(1);
    expect(output).toMatch(/^controller +http/m);
    expect(output).toMatch(/^worker4 +http/m);
  });

  test("write, read, remove and list through any worker", async () => {
    for (let key = 0; key < 20; key++) {
      const at = ["--node", cluster.worker((key % 4) + 1)];
      expect((await runKvnode(["put", `key${key}`, String(key), ...at])).code).toBe(0);
    }
    for (let worker = 1; worker <= 4; worker++) {
      const got = await runKvnode(["get", "key7", "--node", cluster.worker(worker)]);
      expect(got).toMatchObject({ code: 0, stdout: "7\n" });
    }
    expect((await runKvnode(["delete", "key19", "--node", cluster.worker(3)])).code).toBe(0);
    const listed = await runKvnode(["list", "--prefix", "key", "--node", cluster.worker(2)]);
    expect(listed.stdout.match(/^key\d+/gm)).toHaveLength(19);
  });

  test("status shows the workers, whether it queries the controller or a worker", async () => {
    await everythingIsOk(cluster);
    for (const url of [cluster.url, cluster.worker(3)]) {
      const { code, stdout } = await runKvnode(["status", "--node", url]);
      expect(code).toBe(0);
      expect(stdout).toContain("16 partitions with 3 replicas each, writes need 2");
      expect(stdout).toMatch(/^controller runs release \d+\.\d+\.\d+(-rc\.\d+)?\.$/m);
      expect(stdout).toMatch(/^worker1 +\d+% .* \d+\.\d+\.\d+(-rc\.\d+)?$/m);
      expect(stdout).toContain("16 partitions: 16 ok");
      expect(stdout.match(/^worker\d .* up$/gm)).toHaveLength(4);
    }
    const all = await runKvnode(["status", "--partitions", "--node", cluster.url]);
    expect(all.stdout.match(/^\d+ +\d+ +worker\d +worker\d, worker\d +ok$/gm)).toHaveLength(16);
  });

  test.each([[["get", "a"]], [["put", "a", "1"]], [["delete", "a"]], [["list"]]])(
    "%p against the controller names a node to use instead",
    async (args) => {
      const finished = await runKvnode([...args, "--node", cluster.url]);
      expectExit(finished, 2, /is a controller and stores no keys: use .* --node http:/);
    },
  );

  test("backup --follow is refused, and the controller does not refer it to a worker", async () => {
    for (const node of [cluster.url, cluster.worker(1)]) {
      const finished = await runKvnode(["backup", "--follow", makeDirectory(), "--node", node]);
      expectExit(finished, 2, "a partitioned cluster, which has no archives");
    }
  });

  test("check reports that all replicas are equal", async () => {
    const { code, stdout } = await runKvnode(["check", "--node", cluster.worker(1)]);
    const expectedMessage = "All 16 partitions are equal in all 48 replicas: 19 keys.";
    expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining(expectedMessage) });
  });

  test(
    "drain empties a worker, and --undo gives it partitions again",
    async () => {
      const drained = await runKvnode(["drain", "worker4", "--node", cluster.url]);
      expect(drained).toMatchObject({ code: 0, stdout: "worker4 is empty and can be stopped.\n" });
      const shown = await runKvnode(["status", "--node", cluster.url]);
      expect(shown.stdout).toMatch(/^worker4 +\S+ +0 +0 .* draining$/m);
      const checked = await runKvnode(["check", "--node", cluster.url]);
      expect(checked).toMatchObject({ code: 0, stdout: expect.stringContaining("48 replicas") });

      const undone = await runKvnode(["drain", "worker4", "--undo", "--node", cluster.worker(2)]);
      expect(undone).toMatchObject({ code: 0 });
      const hasShare = async () => (await workerIn(cluster, "worker4"))?.partitions;
      await waitUntil(hasShare, { what: "worker4 to have partitions again", timeoutMs: MINUTE });
      await everythingIsOk(cluster);
    },
    3 * MINUTE,
  );

  test("draining an unknown worker is refused in one sentence", async () => {
    const { code, stderr } = await runKvnode(["drain", "nobody", "--node", cluster.url]);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^kvnode: .*nobody.*\n$/);
  });

  test("a killed worker is detected, and its replicas are rebuilt on other workers", async () => {
    process.kill(cluster.pidOf("worker2"), "SIGKILL");
    const isDown = async () => (await workerIn(cluster, "worker2"))?.status === "down";
    await waitUntil(isDown, { what: "worker2 to be down", timeoutMs: 15_000 });
    await everythingIsOk(cluster);
    const put = await runKvnode(["put", "after", "1", "--node", cluster.worker(1)]);
    expect(put.code).toBe(0);
    const { code, stdout } = await runKvnode(["check", "--node", cluster.url]);
    const expectedMessage = "All 16 partitions are equal in all 48 replicas: 20 keys.";
    expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining(expectedMessage) });
    expect(stdout).toMatch(/^worker2 +\S+ +0 +0 .* down$/m);
    expect(cluster.stderr()).toContain("serve --node-id worker2");
  });

  test("a drain with no target worker reports it, and outlasts the waiting command", async () => {
    const waiting = startKvnode(["drain", "worker3", "--node", cluster.worker(4)]);
    await waiting.untilPrinted("the drain needs another worker");
    expect(waiting.stderr()).toContain("each partition has 3 replicas and only 2 of the other");
    expect((await waiting.stop("SIGINT")).code).not.toBe(0);
    const stateOf = async () =>
      (await statusOf(cluster)).workers.find(({ id }) => id === "worker3")?.status;
    expect(await stateOf()).toBe("draining");
    const undone = await runKvnode(["drain", "worker3", "--undo", "--node", cluster.url]);
    expect(undone.code).toBe(0);
    expect(await stateOf()).toBe("up");
  });
});

describe("kvnode cluster --partitioned", () => {
  test("stops all nodes and removes the controller's temporary directory", async () => {
    // A private TMPDIR, because other test files start clusters at the same time.
    const TMPDIR = makeDirectory();
    const ours = () => readdirSync(TMPDIR).filter((name) => name.startsWith("kvnode-cluster-"));
    const args = ["--partitioned", "--workers", "1", "--partitions", "4"];
    const cluster = await startCluster(args, { env: { TMPDIR } });
    expect(ours().length).toBeGreaterThan(0);
    expect(cluster.stdout()).toContain("write quorum 1,");
    const pids = [cluster.pidOf("controller"), cluster.pidOf("worker1")];
    expect((await cluster.stop("SIGINT")).code).toBe(0);
    expect(pids.map(isGone)).toEqual([true, true]);
    expect(ours()).toEqual([]);
  });

  test("recovers all data from its directory, and refuses other partitions for it", async () => {
    const directory = `${makeDirectory()}/data`;
    const args = ["--partitioned", "--workers", "2", "--data-dir", directory];
    const first = await startCluster([...args, "--partitions", "4"]);
    expect((await runKvnode(["put", "kept", "1", "--node", first.worker(1)])).code).toBe(0);
    expect((await first.stop("SIGINT")).code).toBe(0);
    expect(existsSync(`${directory}/controller`)).toBe(true);

    // A worker is also identified by its address.
    const again = await startCluster(args, { port: first.port });
    expect(again.stdout()).toContain("4 partitions with 3 replicas each on 2 workers");
    const got = await runKvnode(["get", "kept", "--node", again.worker(2)]);
    expect(got).toMatchObject({ code: 0, stdout: "1\n" });
    expect((await again.stop("SIGINT")).code).toBe(0);
    const other = await runKvnode(["cluster", `--port=${first.port}`, ...args, "--partitions=8"]);
    expect(other.code).not.toBe(0);
    expect(other.stderr).toMatch(/controller \| kvnode: .*PARTITIONS.*4/);
  });

  test("restarts with its data on different ports", async () => {
    const args = ["--partitioned", "--workers", "2", "--replicas", "2"];
    args.push("--data-dir", makeDirectory());
    const first = await startCluster([...args, "--partitions", "4"]);
    expect((await runKvnode(["put", "kept", "1", "--node", first.worker(1)])).code).toBe(0);
    expect((await first.stop("SIGINT")).code).toBe(0);
    const again = await startCluster(args);
    const got = await runKvnode(["get", "kept", "--node", again.worker(2)]);
    expect(got).toMatchObject({ code: 0, stdout: "1\n" });
    expect(again.stderr()).toContain("the data comes from a run on different ports");
    expect((await again.stop("SIGINT")).code).toBe(0);
  });
});
