/** A write that its own node refuses or pauses waits, and then goes to whichever node leads. */

import { expect, spyOn, test } from "bun:test";
import type { LeaderForward } from "#core/contracts/interfaces/forward-port.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { indeterminate } from "#core/replication/leader/indeterminate.ts";
import { createForwardingService } from "#core/routing/group/service.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";

const TIMEOUT_MS = 2_000;
const ADD = transactionOf({ do: "add", key: "counter", by: 1 });

/** Starts a group with automatic failover, and returns the first leader's forwarding service. */
async function startGroup() {
  const options = { followers: 2, writeQuorum: 1, replicationTimeoutMs: TIMEOUT_MS };
  const group = await startMemoryCluster({ ...options, failoverMs: 10_000 });
  const execute: LeaderForward["execute"] = async (to, transaction) => {
    const [{ service } = group.leader] = group.followers.filter((at) => at.settings.address === to);
    try {
      const answer = await service.execute(transaction);
      return { kind: "answer", answer: { ...answer, node: service.nodeId } };
    } catch (error) {
      return { kind: "error", error: await kvErrorOf(() => Promise.reject(error)) };
    }
  };
  const forward = { execute } as LeaderForward;
  const service = createForwardingService(group.leader.node, { forward, clock: group.clock });
  await group.outcome(service.execute(ADD));
  return { group, service };
}

test("a write at the leader gets the engine's own promise", async () => {
  const { group, service } = await startGroup();
  const execute = spyOn(group.leader.node.group.leader!.engine, "execute");
  const answer = service.execute(ADD);
  expect(execute.mock.results[0]?.value).toBe(answer);
  await group.outcome(answer);
});

test("writes that are queued at a handover or arrive during it reach the next leader", async () => {
  const { group, service } = await startGroup();
  const [sent, queued] = [service.execute(ADD), service.execute(ADD)];
  const handedOver = group.leader.node.handOver(TIMEOUT_MS);
  const answers = await group.outcome(Promise.all([sent, queued, service.execute(ADD)]));
  expect(answers.map(({ node }) => node !== undefined)).toEqual([false, true, true]);
  expect(answers.map(({ results }) => results[0]?.value).sort()).toEqual(["2", "3", "4"]);
  await group.outcome(handedOver);
});

test("the time that a write was queued counts toward its timeout", async () => {
  const { group, service } = await startGroup();
  for (const index of [0, 1]) group.stall(index);
  const startedMs = group.clock.nowMs();
  const sent = kvErrorOf(() => service.execute(ADD));
  const queued = kvErrorOf(() => service.execute(ADD));
  await group.clock.advance(TIMEOUT_MS / 2);
  group.leader.stop();
  expect(await group.outcome(sent)).toMatchObject({ outcome: "indeterminate" });
  expect(await group.outcome(queued)).toMatchObject({ outcome: "refused" });
  expect(group.clock.nowMs() - startedMs).toBeLessThan(1.25 * TIMEOUT_MS);
});

test("a write that a backup paused is not given to a primary that has been replaced", async () => {
  const cluster = await startPartitioned({ workers: 4, partitions: 8 });
  const first = cluster.primaryOf("key");
  const { partitioned } = first.service;
  await cluster.outcome(partitioned.hold({ id: "backup", does: "hold" }));
  const written = putAt(first.service, "key", "1");
  const replaced = () => first.worker.node.groups.get(partitioned.partitionOf("key"))?.leader;
  void first.worker.leave(5_000);
  while (replaced() !== undefined) {
    void partitioned.hold({ id: "backup", does: "hold" });
    await cluster.clock.advance(10);
  }
  const { entry } = await cluster.outcome(written);
  expect(entry.epoch).toBeGreaterThanOrEqual(2);
});

test("an indeterminate write names no version if several attempts are in doubt", async () => {
  const { group } = await startGroup();
  let epoch = 0;
  const execute: LeaderForward["execute"] = async () => {
    const write = { epoch: ++epoch, sequence: 7, acks: 0, required: 1 };
    return { kind: "error", error: indeterminate("timed out", write, TIMEOUT_MS) };
  };
  const forward = { execute, confirm(_to, _receipt) {} } as LeaderForward;
  const service = createForwardingService(group.followers[0]!.node, {
    forward,
    clock: group.clock,
  });
  const error = await group.outcome(kvErrorOf(() => service.execute(ADD)));
  expect([error.outcome, error.details]).toEqual(["indeterminate", { acks: 0, required: 1 }]);
});
