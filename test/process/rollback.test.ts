/** Real data directories that are replaced by older copies, in a group and in a cluster. */
import { describe, expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { type GroupNode, runKvnode, waitUntilReady } from "../support/processes/kvnode-process.ts";
import type { Three } from "../support/processes/nodes.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const fleet = processFleet();
const { start, newDirectory } = fleet;
const LOST = Array.from({ length: 20 }, (_, index) => `lost${index}`);

const startGroup = () => fleet.startThree(["group", "disk"], { FAILOVER_TIMEOUT: "1s" });

/** Starts a controller and three workers with one partition. The primary comes first. */
async function startCluster(): Promise<Three> {
  const own = (at: number) => ({ NODE_ID: `w${at + 1}` });
  const workers = await fleet.startThree(["cluster", "disk"], own, { PARTITIONS: "1" });
  const { body } = await call("GET", `${workers[0].env.CONTROLLER}/status`);
  const primary = (body as ControllerStatus).partitions[0]?.primary;
  return workers.sort((_, { id }) => (id === primary ? 1 : -1)) as Three;
}

/** Copies the directory like a VM snapshot. The returned function restores it after a kill. */
function snapshot(node: GroupNode): () => Promise<void> {
  const [directory, copy] = [node.env.DATA_DIR as string, newDirectory()];
  node.kill("SIGSTOP");
  cpSync(directory, copy, { recursive: true });
  node.kill("SIGCONT");
  return async () => {
    await node.stop("SIGKILL");
    rmSync(directory, { recursive: true });
    cpSync(copy, directory, { recursive: true });
  };
}

const statusOf = async ({ url }: GroupNode) => (await call("GET", `${url}/status?data=false`)).body;
const read = async ({ url }: GroupNode, key: string) =>
  (await call("GET", `${url}/kv/${key}?level=local`)).status;

async function change({ url }: GroupNode, method: "PUT" | "DELETE", key: string): Promise<void> {
  const body = method === "PUT" ? { value: key } : undefined;
  await untilStatus(200, method, `${url}/kv/${key}`, body);
}

async function untilAllHave(nodes: readonly GroupNode[], key: string, status: number) {
  for (const node of nodes) {
    const has = async () => (await statusOf(node)).upgraded && (await read(node, key)) === status;
    await waitUntil(has, { what: `${node.id} to answer ${status} for ${key}` });
  }
}

describe.each([
  ["a group", startGroup, true],
  ["a partitioned cluster", startCluster, FULL_SUITE],
])("in %s", (_, startThree, runs) => {
  test.if(runs)("a rolled-back follower is rebuilt, and a deleted key stays deleted", async () => {
    const nodes = await startThree();
    const [leader, follower] = nodes;
    await change(leader, "PUT", "deleted");
    await untilAllHave(nodes, "deleted", 200);
    const restore = snapshot(follower);
    await change(leader, "DELETE", "deleted");
    // The tombstone is dropped only when the leader knows that every member has it.
    await waitUntil(async () => (await statusOf(leader)).tombstones === 0, { what: "the purge" });
    await restore();
    const returned = start(follower.env);
    await waitUntilReady(returned);
    expect(await read(returned, "deleted")).toBe(404);
    await returned.untilPrinted("replica.rolled_back");
    expect((await statusOf(returned)).possibleLoss).toEqual([]);
  });

  test.if(FULL_SUITE)(
    "a returning leader saves the writes that were lost, for import",
    async () => {
      const nodes = await startThree();
      const [leader, follower, away] = nodes;
      await change(leader, "PUT", "deleted");
      await untilAllHave(nodes, "deleted", 200);
      await away.stop("SIGKILL");
      const restore = snapshot(follower);
      await change(leader, "DELETE", "deleted");
      for (const key of LOST) await change(leader, "PUT", key);
      await leader.stop("SIGKILL");
      await restore();
      const [other] = [start(follower.env), start(away.env)];
      await change(other, "PUT", "since");

      const returned = start(leader.env);
      await untilAllHave([returned], "since", 200);
      expect([await read(returned, "lost0"), await read(returned, "deleted")]).toEqual([404, 200]);
      const [warning] = (await statusOf(returned)).possibleLoss;
      expect(warning).toContain(`writes to ${LOST.length + 1} keys`);
      const [, file = ""] = /kvnode import (\S+) --node \S+$/.exec(warning) ?? [];
      expect(await runKvnode(["import", file, "--node", other.url])).toMatchObject({ code: 0 });
      for (const key of LOST) await untilAllHave([returned], key, 200);
      await untilAllHave([returned], "deleted", 404);
    },
  );
});
