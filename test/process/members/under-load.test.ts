/** Without faults, no write fails while members change. */
import { expect, test } from "bun:test";
import { Credentials } from "../../support/processes/credentials.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { ChangingGroup, type GroupOptions } from "./changing-group.ts";
import { StrictWriters } from "./strict-writers.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

/**
 * Adds members and removes leaders to reach each size in turn, with clients at every member.
 * Returns the write quorum at each size.
 */
async function resize(options: GroupOptions, sizes: readonly number[]): Promise<number[]> {
  // A busy test machine must not count as a fault.
  const automatic = options.failover === "automatic" && { FAILOVER_TIMEOUT: "10s" };
  const env = { REPLICATION_TIMEOUT: "10s", ...automatic };
  const group = await new ChangingGroup({ ...options, env }).create(sizes[0] as number);
  const writers = new Map<GroupNode, StrictWriters>();
  const quorums: number[] = [];
  let keys = 0;
  for (const node of group.members) writers.set(node, new StrictWriters(group, node));
  for (const size of sizes) {
    while (group.members.length !== size) {
      await Promise.all([...writers.values()].map((each) => each.progress()));
      if (group.members.length < size) {
        const node = await group.add();
        writers.set(node, new StrictWriters(group, node));
      } else {
        const leader = await group.leader();
        keys += (await writers.get(leader)?.stop()) ?? 0;
        writers.delete(leader);
        await group.remove(leader);
        await leader.stop("SIGKILL");
      }
    }
    quorums.push((await group.settled()).writeQuorum);
  }
  for (const each of writers.values()) keys += await each.stop();
  expect(await group.converged()).toBe(keys);
  return quorums;
}

test.if(LONG_SUITE)(
  "no write fails while a single node grows to three and its leader is removed",
  async () => {
    expect(await resize({ failover: "automatic" }, [1, 3, 2])).toEqual([0, 1, 1]);
  },
);

test("no write fails from 3 to 5 to 3 members with TLS and tokens", async () => {
  const credentials = new Credentials(newDirectory());
  expect(await resize({ failover: "automatic", credentials }, [3, 5, 3])).toEqual([1, 2, 1]);
});

test.if(LONG_SUITE)("no write fails from 1 to 3 to 5 to 3 without FAILOVER_TIMEOUT", async () => {
  expect(await resize({ failover: "manual" }, [1, 3, 5, 3])).toEqual([0, 2, 3, 2]);
});
