/** The one-line health summary of a cluster or a group. */
import { describe, expect, test } from "bun:test";
import { clusterHeadline } from "../../../src/ui/cluster-headline.ts";
import { groupHeadline } from "../../../src/ui/group-headline.ts";
import { toControllerStatus } from "../../../src/ui/status/controller-status.ts";
import { toNodeStatus } from "../../../src/ui/status/node-status.ts";

const CLUSTER = { name: "kvnode", partitions: 2, replicas: 3, writeQuorum: 2 };

function workers(...states: readonly string[]) {
  return states.map((status, index) => ({ id: `w${index + 1}`, status }));
}

function partitions(...states: readonly string[]) {
  return states.map((state, partition) => {
    return { partition, state, missing: ["w3", "w2"], needed: state === "lost" ? 1 : 0 };
  });
}

function say({ tone, title, sentence }: ReturnType<typeof clusterHeadline>): string {
  return `${tone}: ${title} ${sentence}`.trim();
}

describe("the headline of a cluster", () => {
  test.each([
    [{ cluster: null, workers: [] }, /^warn: No worker has registered yet\./],
    [{ workers: workers("up", "up"), partitions: [] }, /^warn: Starting\. 2 workers registered/],
    [
      { workers: workers("up", "up", "up"), partitions: partitions("ok", "ok") },
      /^ok: Healthy\. All 2 partitions have 3 replicas on 3 workers\.$/,
    ],
    [
      {
        workers: workers("up", "down", "up"),
        partitions: partitions("catching up", "taking over"),
      },
      /^warn: w2 is down\. 1 partition taking over, 1 partition catching up\.$/,
    ],
    [
      { workers: workers("up", "down", "up"), partitions: partitions("ok", "ok") },
      /^warn: w2 is down\. Failover is complete: all 2 partitions have 2 replicas on 2 workers\.$/,
    ],
    [
      { workers: workers("up", "up"), partitions: partitions("moving", "ok") },
      /^warn: Changes in progress\. 1 partition moving\.$/,
    ],
    [
      {
        workers: workers("up", "down", "down"),
        partitions: partitions("lost", "ok"),
        advice: "Do.",
      },
      /^bad: 1 partition can't accept writes\. .* tolerates\. Do\.$/,
    ],
    [
      { workers: workers("up"), partitions: partitions("ok", "ok"), problem: "The disk is full." },
      /^bad: The controller can't make decisions\. The disk is full\.$/,
    ],
  ])("for %j matches %p", (body, expected) => {
    expect(say(clusterHeadline(toControllerStatus({ cluster: CLUSTER, ...body })))).toMatch(
      expected,
    );
  });
});

const READY = { connected: true, synced: true };

function followers(...states: readonly object[]) {
  return states.map((state, index) => ({ node: `f${index + 1}`, ...state }));
}

describe("the headline of a node in a group", () => {
  test.each([
    [
      { role: "leader", writeQuorum: 1, followers: followers(READY, READY) },
      "ok: Healthy. A write waits for 1 of 2 followers.",
    ],
    [
      { role: "leader", writeQuorum: 1, followers: followers(READY, { connected: false }) },
      "warn: f2 is down or catching up. A write waits for 1 of 2 followers.",
    ],
    [
      { role: "leader", writeQuorum: 1, followers: followers(READY, { ...READY, learner: true }) },
      "ok: Healthy. A write waits for 1 of 1 follower.",
    ],
    [
      { role: "follower", leader: "http://l", synced: true },
      "ok: Healthy. This node is following its leader.",
    ],
    [
      { role: "leader", writeQuorum: 0, possibleLoss: ["f1 never answered."] },
      "bad: Writes may have been lost. f1 never answered.",
    ],
    [
      { role: "worker", controllerState: "lost", controllerReason: null },
      "warn: The controller is unreachable. Reads and writes continue without failover.",
    ],
  ])("for the ready status %j is %p", (body, expected) => {
    expect(say(groupHeadline(toNodeStatus({ ready: true, reason: null, ...body })))).toBe(expected);
  });

  test.each([
    [{ role: "leader", possibleLoss: ["f1 never answered."] }, "bad: Writes are refused. Why."],
    [{ role: "candidate" }, "warn: This node is not the leader yet. Why."],
    [{ role: "follower", leader: "http://l", synced: true }, "bad: Not ready. Why."],
    [{ role: "follower", leader: "http://l" }, "warn: Not ready. Why."],
    [
      { role: "worker", controllerState: "refused" },
      "bad: The controller rejects this worker. Why.",
    ],
    [{ role: "worker", controllerState: "heard" }, "warn: Not ready. Why."],
  ])("for the unready status %j gives the reason from /ready: %p", (body, expected) => {
    const status = toNodeStatus({ ready: false, reason: "Why.", ...body });
    expect(say(groupHeadline(status))).toBe(expected);
  });
});
