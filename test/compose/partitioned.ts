/**
 * Tests docker-compose.partitioned.yml as a user runs it, with real ports and signals. Only `npm
 * run test:compose` runs it, and it is skipped without Docker.
 */

import { describe, expect, test } from "bun:test";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { expectExitCodeZero, MINUTES, put, putAll, untilHealthy, useStack } from "./docker.ts";

const CONTROLLER = "http://127.0.0.1:8000";
const WORKERS = ["worker1", "worker2", "worker3", "worker4"];
const CONTAINERS = ["controller", ...WORKERS].map((node) => `kvstore_${node}`);

const onCluster = await useStack({
  file: "docker-compose.partitioned.yml",
  project: "kvnode-partitioned-test",
  namesContainers: true,
});

function urlOf(worker: string): string {
  return `http://127.0.0.1:${8001 + WORKERS.indexOf(worker)}`;
}

async function valueAt(worker: string, key: string): Promise<unknown> {
  return ((await (await fetch(`${urlOf(worker)}/kv/${key}`)).json()) as { value: unknown }).value;
}

/** Writes sequentially through these workers until the returned function is called. */
function writeOn(prefix: string, workers: readonly string[]): () => Promise<number[]> {
  let going = true;
  const statuses: number[] = [];
  const ended = (async () => {
    for (let index = 0; going; index++) {
      const worker = workers[index % workers.length] ?? "worker1";
      statuses.push((await put(urlOf(worker), `${prefix}${index % 50}`, index)).status);
      await Bun.sleep(5);
    }
  })();
  return async () => {
    going = false;
    await ended;
    return statuses;
  };
}

interface Status {
  readonly workers: readonly { id: string; status: string; partitions: number }[];
  readonly partitions: readonly { state: string }[];
}

async function status(): Promise<Status> {
  return (await (await fetch(`${CONTROLLER}/status`)).json()) as Status;
}

async function stateOf(worker: string): Promise<string | undefined> {
  return (await status()).workers.find(({ id }) => id === worker)?.status;
}

async function everyPartitionIsOk(): Promise<boolean> {
  const { partitions } = await status();
  return partitions.length > 0 && partitions.every(({ state }) => state === "ok");
}

async function allIsWell(what: string): Promise<void> {
  await waitUntil(everyPartitionIsOk, { what, timeoutMs: MINUTES });
}

describe("a controller and four workers as containers", () => {
  test(
    "become healthy, with all partitions assigned",
    async () => {
      await allIsWell("64 partitions that are ok");
      await untilHealthy(CONTAINERS);
      expect(await (await fetch(`${CONTROLLER}/health`)).json()).toMatchObject({
        status: "controller up",
        workers_count: 4,
      });
    },
    2 * MINUTES,
  );

  test("report where a key is stored, and serve the web page", async () => {
    const map = (await (await fetch(`${CONTROLLER}/map?key=demo-key`)).json()) as {
      primary: string;
      replicas: string[];
    };
    const kept = [map.primary, ...map.replicas];
    expect(kept).toHaveLength(3);
    for (const address of kept) expect(address).toMatch(/^http:\/\/worker([1-4]):800\1$/);
    const page = await fetch(`${CONTROLLER}/`, { headers: { accept: "text/html" } });
    expect(page.headers.get("content-type")).toStartWith("text/html");
  });

  test("serve a write from every worker and through the controller", async () => {
    expect((await put(urlOf("worker1"), "demo-key", "demo-value")).status).toBe(200);
    for (const worker of WORKERS) expect(await valueAt(worker, "demo-key")).toBe("demo-value");
    const via = await fetch(`${CONTROLLER}/via/worker3/kv/demo-key`);
    expect(await via.json()).toMatchObject({ value: "demo-value" });
    await putAll(WORKERS.map(urlOf), "all-", 100);
  });

  test(
    "can be checked from the host, where their own addresses do not resolve",
    async () => {
      const { code, stdout, stderr } = await runKvnode(["check", "--node", CONTROLLER]);
      expect({ code, stderr, stdout }).toMatchObject({ code: 0, stderr: "" });
      expect(stdout).toContain("All 64 partitions are equal in all 192 replicas: 101 keys.");
      // The controller's name does not resolve on the host, but its published port works.
      const shown = await runKvnode(["status", "--node", urlOf("worker1")]);
      expect(shown.stdout).toContain("64 partitions: 64 ok");
    },
    MINUTES,
  );

  test(
    "keep working when a worker is stopped, and rebuild its replicas elsewhere",
    async () => {
      const others = WORKERS.filter((worker) => worker !== "worker2");
      const stopWriting = writeOn("meanwhile-", others);
      await onCluster("stop", "worker2");
      await putAll(others.map(urlOf), "stopped-", 30);
      await waitUntil(async () => (await stateOf("worker2")) === "down", {
        what: "worker2 to be down",
      });
      await allIsWell("three replicas of every partition without worker2");
      expect(new Set(await stopWriting())).toEqual(new Set([200]));
      expect(await valueAt("worker1", "demo-key")).toBe("demo-value");
      await putAll(others.map(urlOf), "without-", 30);
    },
    3 * MINUTES,
  );

  test(
    "give a restarted worker its share, including the writes that it missed",
    async () => {
      const stopWriting = writeOn("meanwhile-", ["worker1", "worker3", "worker4"]);
      await onCluster("start", "worker2");
      await waitUntil(
        async () => {
          const { workers } = await status();
          const back = workers.find(({ id }) => id === "worker2");
          return back?.status === "up" && back.partitions > 0 && (await everyPartitionIsOk());
        },
        { what: "worker2 to have its share again", timeoutMs: 2 * MINUTES },
      );
      expect(new Set(await stopWriting())).toEqual(new Set([200]));
      expect(await valueAt("worker2", "without-7")).toBe(7);
      const { code, stdout } = await runKvnode(["check", "--node", CONTROLLER]);
      expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining("211 keys") });
    },
    4 * MINUTES,
  );

  test(
    "lose nothing when all five are killed at once",
    async () => {
      await onCluster("kill");
      await onCluster("start");
      await allIsWell("64 partitions that are ok again");
      for (const worker of WORKERS) expect(await valueAt(worker, "demo-key")).toBe("demo-value");
      const { code, stdout } = await runKvnode(["check", "--node", CONTROLLER]);
      expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining("211 keys") });
    },
    3 * MINUTES,
  );

  test(
    "exit with code 0 on SIGTERM, including the controller",
    async () => {
      await onCluster("stop");
      await expectExitCodeZero(CONTAINERS);
    },
    MINUTES,
  );
});
