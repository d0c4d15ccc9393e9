/** Tests the commands for a partitioned cluster against scripted nodes. */
import { afterEach, beforeEach, describe, expect, onTestFinished, spyOn, test } from "bun:test";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { checkCluster } from "#tools/cli/check/check-cluster.ts";
import { findPartitioned } from "#tools/cli/nodes/discovery.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { showCluster, summaryOf } from "#tools/cli/status/show-cluster.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

const NO_REPORTS = { statuses: new Map(), loading: [] };

type Json = Readonly<Record<string, unknown>>;
type Routes = Readonly<Record<string, () => Json>>;

let printed = "";
let print: { mockRestore: () => void };

beforeEach(() => {
  printed = "";
  print = spyOn(process.stdout, "write").mockImplementation((text) => {
    printed += text;
    return true;
  });
});

afterEach(() => print.mockRestore());

/** Starts a node with these responses by path and query. Other requests get a 404. */
function listen(routes: Routes): string {
  const server = serveLocally((request) => {
    const { pathname, search } = new URL(request.url);
    const answer = routes[pathname + search] ?? routes[pathname];
    return answer === undefined
      ? Response.json({ error: "not_found", message: "There is none." }, { status: 404 })
      : Response.json(answer());
  });
  onTestFinished(() => server.stop(true));
  return server.url.origin;
}

interface AssignedReplica {
  readonly keys: number;
  readonly digest: string;
  readonly dump?: Json;
}

/**
 * Starts three workers with the given replicas of one partition. Undefined means a worker is down.
 */
function startCluster(
  copies: readonly (AssignedReplica | undefined)[],
  partition: Partial<ControllerStatus["partitions"][number]> = {},
  hidden = false,
) {
  const controllerRoutes: Record<string, () => Json> = {};
  const controller = listen(controllerRoutes);
  const workers = copies.map((copy, index) => {
    const id = `worker${index + 1}`;
    const routes: Routes =
      copy === undefined
        ? {}
        : {
            "/status": () => ({ node: id, role: "worker", controller }),
            "/digest?partition=0&follow=true": () => ({ keys: copy.keys, digest: copy.digest }),
            "/functions?partition=0": () => ({ libraries: [] }),
            "/dump?partition=0": () => copy.dump ?? {},
          };
    if (hidden) {
      for (const [path, answer] of Object.entries(routes)) {
        controllerRoutes[`/via/${id}${path}`] = answer;
      }
    }
    const address = copy === undefined || hidden ? "http://127.0.0.1:1" : listen(routes);
    const status = copy === undefined ? "down" : "up";
    return { id, address, status, heartbeatAgeMs: 10, partitions: 1, primaries: index ? 0 : 1 };
  });
  const members = workers.map(({ id, address }, index) => {
    const role = index === 0 ? "primary" : "replica";
    return { id, address, role, state: copies[index] ? "synced" : "down", lagEntries: 0 };
  });
  const one = { partition: 0, generation: 3, epoch: 3, primary: "worker1", members };
  controllerRoutes["/status"] = () => ({
    node: "controller",
    role: "controller",
    cluster: { id: "c", name: "kvnode", partitions: 1, replicas: 3, writeQuorum: 2 },
    workers,
    partitions: [{ ...one, state: "ok", missing: [], ...partition }],
    moving: [],
    refused: [],
    events: [],
  });
  return { controller, workers };
}

async function check(url: string, waitMs = 0): Promise<string> {
  const cluster = await findPartitioned(new NodeClient(url, 2_000));
  if (cluster === undefined) throw new Error("it is a leader/follower group");
  try {
    await checkCluster(cluster, { waitMs, json: false });
    return "equal";
  } catch (error) {
    const { message, exitCode } = error as Error & { exitCode: number };
    return `${exitCode}: ${message}`;
  }
}

const SAME = { keys: 2, digest: "aa" };
const version = (value: string, number: number) => ({ value, version: number });

describe("check in a partitioned cluster", () => {
  test("finds the cluster from a worker, and reports that all replicas are equal", async () => {
    const { workers } = startCluster([SAME, SAME, SAME]);
    expect(await check(workers[2]?.address ?? "")).toBe("equal");
    expect(printed).toContain("The only partition is equal in all 3 replicas: 2 keys.");
  });

  test("goes through the controller if the workers' addresses are unreachable", async () => {
    const { controller } = startCluster([SAME, SAME, SAME], {}, true);
    expect(await check(controller)).toBe("equal");
  });

  test("lists what is missing, extra and stale, with the worker and the partition", async () => {
    const { controller } = startCluster([
      { ...SAME, dump: { a: version("1", 1), b: version("2", 2) } },
      { keys: 1, digest: "bb", dump: { a: version("1", 1) } },
      {
        keys: 3,
        digest: "cc",
        dump: { a: version("0", 0), b: version("2", 2), c: version("3", 3) },
      },
    ]);
    expect(await check(controller)).toBe("1: The replicas of 1 partition differ (0).");
    expect(printed).toContain("worker2, partition 0, missing: b\n");
    expect(printed).toContain("worker3, partition 0, extra: c\n");
    expect(printed).toContain("worker3, partition 0, stale: a (has version 0, should have 1)\n");
  });

  test("uses a different exit code if a replica can't be reached", async () => {
    const { controller } = startCluster([SAME, SAME, undefined]);
    expect(await check(controller)).toBe(
      "3: The reachable replicas are equal, but worker3 can't be reached.",
    );
  });

  test("reports a partition that has lost more replicas than the quorum tolerates", async () => {
    const lost = { state: "lost" as const, missing: ["worker2", "worker3"] };
    const { controller } = startCluster([SAME, undefined, undefined], lost);
    expect(await check(controller)).toBe(
      "1: 1 partition (0) can't serve requests: more replicas are missing than the write " +
        "quorum tolerates. Start the missing workers with their data directories.",
    );
  });

  test("waits for replicas to converge", async () => {
    let asked = 0;
    const late = {
      keys: 2,
      get digest() {
        return ++asked < 3 ? "bb" : "aa";
      },
    };
    const { controller } = startCluster([SAME, SAME, late]);
    expect(await check(controller, 10_000)).toBe("equal");
    expect(asked).toBe(3);
  });

  test("reports that no partition is placed yet", async () => {
    const { controller } = startCluster([SAME]);
    const cluster = await findPartitioned(new NodeClient(controller, 2_000));
    const empty = { ...cluster!, status: { ...cluster!.status, partitions: [] } };
    const options = { waitMs: 0, json: false };
    await expect(checkCluster(empty, options)).rejects.toThrow("have not been placed yet");
  });
});

describe("status in a partitioned cluster", () => {
  test("shows the workers and the unhealthy partitions", async () => {
    const { controller } = startCluster([SAME, SAME, undefined], { state: "under-replicated" });
    const cluster = await findPartitioned(new NodeClient(controller, 2_000));
    showCluster(cluster!, NO_REPORTS, { all: false, json: false });
    expect(printed).toContain("1 partition with 3 replicas each, writes need 2");
    expect(printed).toMatch(/worker3 +http:\/\/127\.0\.0\.1:1 +1 +0 +0 s ago +down/);
    expect(printed).toContain("1 partition: 1 under-replicated");
    expect(printed).toMatch(/0 +3 +worker1 +worker2, worker3 \(down\) +under-replicated/);
  });

  test("shows the controller's advice and the rejected workers", async () => {
    const { controller } = startCluster([SAME, undefined, undefined], { state: "lost" });
    const { controller: asked, status } = (await findPartitioned(
      new NodeClient(controller, 2_000),
    ))!;
    const w9 = { id: "w9", address: "http://w9", error: "not_member", at: "2026-01-01T00:00:00Z" };
    const refused = [{ ...w9, message: "Leave it." }];
    const withAdvice = { ...status, refused, advice: "Start worker2." };
    showCluster({ controller: asked, status: withAdvice }, NO_REPORTS, { all: false, json: false });
    expect(printed).toContain("w9 was rejected: Leave it.\n");
    expect(printed).toContain("Some partitions cannot accept writes. Start worker2.\n");
  });

  test("omits healthy partitions unless all are requested", async () => {
    const { controller } = startCluster([SAME, SAME, SAME]);
    const cluster = await findPartitioned(new NodeClient(controller, 2_000));
    showCluster(cluster!, NO_REPORTS, { all: false, json: false });
    expect(printed).not.toContain("PARTITION ");
    showCluster(cluster!, NO_REPORTS, { all: true, json: false });
    expect(printed).toContain("PARTITION ");
  });

  test("counts the partitions by state, healthy ones first", () => {
    const states = ["moving", "ok", "lost", "ok"];
    const partitions = states.map((state) => ({
      state,
    })) as unknown as ControllerStatus["partitions"];
    expect(summaryOf({ partitions })).toBe("4 partitions: 2 ok, 1 lost, 1 moving");
  });

  test("explains the failure when a worker's controller is unreachable", async () => {
    const controller = "http://127.0.0.1:1";
    const worker = listen({ "/status": () => ({ node: "worker1", role: "worker", controller }) });
    await expect(findPartitioned(new NodeClient(worker, 1_000))).rejects.toThrow(
      /a worker, and .* its controller failed: Can't connect to http:\/\/127\.0\.0\.1:1/,
    );
  });

  test("finds the controller on the worker's host if its name does not resolve", async () => {
    const { controller } = startCluster([SAME, SAME, SAME]);
    const hidden = `http://no-such-host.invalid:${new URL(controller).port}`;
    const worker = (id: string) =>
      listen({
        "/status": () => ({ node: "w", role: "worker", controller: hidden, cluster: { id } }),
      });
    const found = await findPartitioned(new NodeClient(worker("c"), 2_000));
    expect(found?.controller.url).toBe(controller);
    await expect(findPartitioned(new NodeClient(worker("other"), 2_000))).rejects.toThrow(
      "does not resolve here",
    );
  });

  test("does not apply to a leader/follower group", async () => {
    const leader = listen({ "/status": () => ({ node: "leader", role: "leader", members: [] }) });
    expect(await findPartitioned(new NodeClient(leader, 1_000))).toBeUndefined();
  });
});
