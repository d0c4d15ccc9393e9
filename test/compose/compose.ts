/**
 * Tests docker-compose.yml as a user runs it, with real ports and signals. Only `npm run
 * test:compose` runs it, and it is skipped without Docker.
 */

import { describe, expect, test } from "bun:test";
import { waitUntil } from "../support/runner/wait-until.ts";
import {
  composeOrSkip,
  inspect,
  MINUTES,
  put,
  putAll,
  run,
  untilHealthy,
  useStack,
} from "./docker.ts";

const NODES = ["leader", "follower1", "follower2", "follower3", "follower4", "follower5"];
const LEADER = urlOf("leader");

const STACK = { file: "docker-compose.yml", project: "kvnode-compose-test", namesContainers: true };
const COMPOSE = [...(await composeOrSkip()), "-f", STACK.file, "-p", STACK.project];

const onCluster = await useStack(STACK);

function urlOf(node: string): string {
  return `http://127.0.0.1:${5000 + NODES.indexOf(node)}`;
}

function containerOf(node: string): string {
  return `kvstore_${node}`;
}

async function digestOf(node: string): Promise<string> {
  return (await fetch(`${urlOf(node)}/digest`)).text();
}

function untilReady(): Promise<boolean> {
  const isReady = async () => {
    const answers = await Promise.all(NODES.map((node) => fetch(`${urlOf(node)}/ready`)));
    return answers.every((answer) => answer.ok);
  };
  return waitUntil(isReady, { what: "six ready nodes", timeoutMs: 30_000 });
}

function untilEqual(): Promise<boolean> {
  const equal = async () => new Set(await Promise.all(NODES.map(digestOf))).size === 1;
  return waitUntil(equal, { what: "six equal digests", timeoutMs: 30_000 });
}

describe("six containers of one image", () => {
  test(
    "become healthy and ready",
    async () => {
      await untilReady();
      await untilHealthy(NODES.map(containerOf));
    },
    MINUTES,
  );

  test("run the executable as process 1 and not as root", async () => {
    for (const node of NODES) {
      // A health check may be running in the container too.
      const pid = await inspect(containerOf(node), ".State.Pid");
      const processes = await run("docker", "top", containerOf(node), "-eo", "pid,uid,args");
      const rows = processes.split("\n").map((line) => line.trim().split(/\s+/));
      expect(rows).toContainEqual([pid, "10001", "/usr/local/bin/kvnode"]);
    }
  });

  test("are published only to this machine", async () => {
    for (const node of NODES) {
      expect(await run("docker", "port", containerOf(node))).toMatch(
        /^5000\/tcp -> 127.0.0.1:\d+$/,
      );
    }
  });

  test("acknowledge a write by at least three followers", async () => {
    const answer = await put(LEADER, "first", { hello: "world" });
    expect(answer.status).toBe(200);
    expect(answer.body.required).toBe(3);
    expect(answer.body.acks).toBeGreaterThanOrEqual(3);
    await putAll([LEADER], "all-", 50);
  });

  test(
    "keep accepting writes with two followers stopped",
    async () => {
      await onCluster("stop", "follower4", "follower5");
      await putAll([LEADER], "two-stopped-", 50);
    },
    MINUTES,
  );

  test(
    "refuse writes with a clear error when a third follower is stopped",
    async () => {
      await onCluster("stop", "follower3");
      const before = await digestOf("leader");
      const answer = await put(LEADER, "third-stopped", 1);
      expect(answer.status).toBe(503);
      expect(answer.body).toMatchObject({
        error: "not_enough_replicas",
        outcome: "refused",
        connected: 2,
        required: 3,
      });
      expect((await fetch(`${LEADER}/kv/third-stopped`)).status).toBe(404);
      expect(await digestOf("leader")).toBe(before);
    },
    MINUTES,
  );

  test(
    "converge after the three followers restart",
    async () => {
      // Start them in reverse order, so that Docker gives them each other's addresses.
      for (const node of ["follower5", "follower4", "follower3"]) await onCluster("start", node);
      await untilEqual();
      expect(JSON.parse(await digestOf("follower5"))).toMatchObject({ keys: 101 });
      await putAll([LEADER], "back-", 50);
      await untilEqual();
    },
    MINUTES,
  );

  test("are reachable by their own names again", async () => {
    const status = (await (await fetch(`${LEADER}/status`)).json()) as {
      followers: { node: string; address: string }[];
    };
    const expected = NODES.slice(1).map((node) => ({ node, address: `http://${node}:5000` }));
    expect(status.followers).toMatchObject(expected);
  });

  test(
    "keep every acknowledged write after all six are killed at once",
    async () => {
      // The digest may differ: the next election gives new versions to entries not known to be
      // committed.
      const { keys } = JSON.parse(await digestOf("leader")) as { keys: number };
      await onCluster("kill");
      await onCluster("start");
      await untilReady();
      await untilEqual();
      expect(JSON.parse(await digestOf("follower5"))).toMatchObject({ keys });
      await putAll([LEADER], "again-", 10);
    },
    MINUTES,
  );

  test(
    "apply another WRITE_QUORUM when they start again, and keep their data",
    async () => {
      for (const quorum of [5, 1]) {
        await run("env", `WRITE_QUORUM=${quorum}`, ...COMPOSE, "up", "--detach");
        const applies = async () => (await put(LEADER, "first", 1)).body.required === quorum;
        await waitUntil(applies, { what: `a quorum of ${quorum}`, timeoutMs: 30_000 });
        expect((await fetch(`${LEADER}/kv/again-0`)).status).toBe(200);
      }
    },
    2 * MINUTES,
  );

  test(
    "stop on SIGTERM within two seconds, with exit code 0",
    async () => {
      const asked = Date.now();
      await run("docker", "stop", "--time", "10", containerOf("leader"));
      const ended = Date.parse(await inspect(containerOf("leader"), ".State.FinishedAt"));
      expect(ended - asked).toBeLessThan(2_000);
      // The last log lines explain a nonzero exit code.
      const said = await run("docker", "logs", "--tail", "5", containerOf("leader"));
      expect({ code: await inspect(containerOf("leader"), ".State.ExitCode"), said }).toEqual({
        code: "0",
        said: expect.stringContaining("node.stopped"),
      });
    },
    MINUTES,
  );
});
