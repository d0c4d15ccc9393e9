/** Leadership avoids a node that lags far behind, and leaves one whose disk is slow. */
import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ControllerStatus, StatusAnswer } from "#core/contracts/api/status.ts";
import { SLOW_COMMIT_MS } from "#core/contracts/protocol/disk.ts";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { OK, Wire } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { freePorts } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import type { Env, Three } from "../support/processes/nodes.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { backgroundPause } from "../support/runner/background-pause.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const fleet = processFleet((env) => (env.SLOW_FILE === undefined ? undefined : WITH_SLOW_DISK));
const { start, newDirectory } = fleet;
const CAN_SLOW_DISKS = FULL_SUITE && hasLinux("slow disks");
/** Just slow enough. A write can wait for eight commits in a handover, and must not time out. */
const SLOW_MS = 1.2 * SLOW_COMMIT_MS;
/** More than the lag that an election tolerates. */
const MISSED_WRITES = 40;

const WITH_SLOW_DISK = [
  process.execPath,
  "--preload",
  join(import.meta.dir, "../support/faults/slow-disk.ts"),
  join(import.meta.dir, "../../src/main.ts"),
];

/** Starts a group of three, whose first node leads. Each node also gets its own settings. */
function startThree(...own: [Env, Env, Env]): Promise<Three> {
  return fleet.startThree(["group", "memory"], (at) => ({ FAILOVER_TIMEOUT: "1s", ...own[at] }));
}

/** Starts a controller and three workers, each of which has a replica of every partition. */
async function startCluster(partitions: number, envOf: (id: string) => Env) {
  const own = (at: number) => ({ NODE_ID: `w${at + 1}`, ...envOf(`w${at + 1}`) });
  const workers = await fleet.startThree(["cluster", "memory"], own, {
    PARTITIONS: `${partitions}`,
  });
  const status = async () =>
    (await call("GET", `${workers[0].env.CONTROLLER}/status`)).body as ControllerStatus;
  return { workers, status };
}

async function statusOf({ url }: GroupNode): Promise<StatusAnswer> {
  return (await call("GET", `${url}/status?data=false`)).body as StatusAnswer;
}

/** Writes at this node until `done` resolves. Returns its status codes and error codes. */
async function writeUntil({ url }: GroupNode, done: Promise<unknown>): Promise<unknown[]> {
  let isDone = false;
  const ended = done.finally(() => {
    isDone = true;
  });
  const codes = new Set<unknown>();
  const write = async (client: number) => {
    for (let count = 0; !isDone; count++) {
      const answer = await call("PUT", `${url}/kv/${client}-${count % 16}`, { value: count });
      codes.add(answer.body.error ?? answer.status);
      await backgroundPause(5);
    }
  };
  await Promise.all([ended, write(1), write(2)]);
  return [...codes];
}

describe("a follower that lags", () => {
  test("lets an up-to-date one win, although its own timer expires first", async () => {
    const [leader, current, laggard] = await startThree(
      { FAILOVER_TIMEOUT: "10m" },
      { FAILOVER_TIMEOUT: "10m" },
      { DATA_DIR: newDirectory() },
    );
    await laggard.stop("SIGKILL");
    for (let key = 0; key < MISSED_WRITES; key++) {
      expect((await call("PUT", `${leader.url}/kv/${key}`, { value: key })).status).toBe(200);
    }
    // After a crash, the other follower would campaign without being asked.
    leader.kill("SIGSTOP");
    const returned = start(laggard.env);
    expect((await fleet.nodes.leaderAmong([current, returned])).id).toBe(current.id);
    expect(returned.stdout()).toContain(`${current.url} has newer data`);
  });

  test.if(FULL_SUITE)("is not chosen as primary, although it is next in line", async () => {
    const { workers, status } = await startCluster(1, () => ({ DATA_DIR: newDirectory() }));
    const members = (await status()).partitions[0]?.members ?? [];
    const [primary, laggard, current] = members.map(({ id }) => {
      return workers.find((worker) => worker.id === id);
    }) as Three;
    await laggard.stop("SIGKILL");
    for (let key = 0; key < MISSED_WRITES; key++) {
      expect((await call("PUT", `${primary.url}/kv/${key}`, { value: key })).status).toBe(200);
    }
    const lagAtController = async () =>
      (await status()).partitions[0]?.members.find(({ id }) => id === laggard.id)?.lagEntries;
    await waitUntil(lagAtController, { what: "the primary to report the lag" });
    await primary.stop("SIGKILL");
    start(laggard.env);
    const takeover = async () => (await status()).events.find(({ type }) => type === "takeover");
    expect((await waitUntil(takeover, { what: "a takeover" })).worker).toBe(current.id);
  });
});

describe("a slow disk", () => {
  const slowDisk = () => ({ DATA_DIR: newDirectory(), SLOW_FILE: join(newDirectory(), "slow") });
  const slowDown = ({ env }: GroupNode) => writeFileSync(env.SLOW_FILE ?? "", String(SLOW_MS));
  const failsReadiness = (node: GroupNode) =>
    waitUntil(async () => (await statusOf(node)).reason?.includes("disk is slow"), {
      what: `${node.id} to report its slow disk`,
    });

  test.if(CAN_SLOW_DISKS)("that hangs in a long command gets its leader replaced", async () => {
    const [first = 0, second = 0] = freePorts(2);
    const disk = slowDisk();
    const [leader] = await startThree(
      { ...disk, REDIS_PORT: String(first), SCRIPT_TIMEOUT: "60s" },
      { REDIS_PORT: String(second) },
      {},
    );
    await leader.untilPrinted(`"featureLevel":${FEATURE_LEVEL_MAX}`);
    using atLeader = new Wire(first);
    using atFollower = new Wire(second);
    await atLeader.ask("SET before 1");
    writeFileSync(disk.SLOW_FILE, "600000");
    void atLeader.ask(["EVAL", "for i = 1, 100000 do redis.call('sadd', 'large', i) end", "0"]);
    await waitUntil(async () => (await atFollower.ask("SET after 1")) === OK);
    expect([":0\r\n", ":100000\r\n"]).toContain(await atFollower.ask("SCARD large"));
  });

  test.if(CAN_SLOW_DISKS)("makes a leader hand over without failing a write", async () => {
    const [slow, ...others] = await startThree(slowDisk(), {}, {});
    slowDown(slow);
    const handedOver = fleet.nodes.leaderAmong(others);
    const reported = handedOver.then(() => failsReadiness(slow));
    expect(await writeUntil(others[0], reported)).toEqual([200]);
    expect(slow.stdout()).toMatch(/storage\.slow.*leader\.slow.*leader\.handed_over/s);
    const { followers, disk } = await statusOf(await handedOver);
    expect(disk?.slow).toBe(false);
    expect(followers.find(({ node }) => node === slow.id)?.disk?.slow).toBe(true);
  });

  test.if(CAN_SLOW_DISKS)("costs a worker its primaries without failing a write", async () => {
    const { workers, status } = await startCluster(8, (id) => (id === "w1" ? slowDisk() : {}));
    const [slow, fast] = workers;
    expect((await status()).workers.find(({ id }) => id === slow.id)?.primaries).toBeGreaterThan(0);
    slowDown(slow);
    const hasMoved = async () =>
      (await status()).partitions.every(
        ({ primary, state }) => primary !== slow.id && state === "ok",
      );
    const moved = waitUntil(hasMoved, { what: "the primaries to move" });
    const reported = moved.then(() => failsReadiness(slow));
    expect(await writeUntil(fast, reported)).toEqual([200]);
    const types = (await status()).events.map(({ type }) => type);
    expect(types).toContain("worker_slow");
    expect(types).not.toContain("takeover");
  });
});
