/** The one-line health summary of a cluster or a group. */
import { describe, expect, test } from "bun:test";
import type { ControllerStatus, StatusAnswer } from "#core/contracts/api/status.ts";
import { clusterHeadline } from "#server/diagnosis/cluster-overview.ts";
import { groupOf, type Member } from "#server/diagnosis/group.ts";
import { groupHeadline } from "#server/diagnosis/group-overview.ts";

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
    const status = { cluster: CLUSTER, problem: null, refused: [], partitions: [], ...body };
    expect(say(clusterHeadline(status as unknown as ControllerStatus))).toMatch(expected);
  });
});

const NAMES = ["a", "b", "c"];
const READY = { connected: true, synced: true };

function leading(b: object, c: object, more: object = {}) {
  const followers = [b, c].map((state, at) => {
    return { node: NAMES[at + 1], address: `http://${NAMES[at + 1]}`, ...state };
  });
  return { role: "leader", followers, ...more };
}

/** A node without a status does not respond. */
function member(name: string, own: object | undefined): Member {
  const address = `http://${name}`;
  const members = NAMES.map((one) => `http://${one}`);
  const usual = { role: "follower", ready: true, leader: "http://a", followers: [], members };
  const status = own && { node: name, writeQuorum: 1, possibleLoss: [], ...usual, ...own };
  return {
    address,
    url: address,
    status: status as StatusAnswer | undefined,
    problem: undefined,
    isHostUnknown: false,
    isLoading: false,
    follower: undefined,
  };
}

describe("the headline of a group", () => {
  const WAITS = "A write waits for 1 of 2 followers.";
  const REFUSED = "Writes are refused until a node leads.";
  const ALONE = { ready: false, leader: null };
  test.each<[string, ...(object | undefined)[]]>([
    [`ok: Healthy. ${WAITS}`, leading(READY, READY), {}, {}],
    [`warn: c is not connected. ${WAITS}`, leading(READY, { connected: false }), {}, undefined],
    [
      `warn: Node "leader" is not connected. "leader" is only a name; a leads now. ${WAITS}`,
      leading(READY, { connected: false }),
      {},
      { node: "leader" },
    ],
    [`warn: b is catching up. ${WAITS}`, leading({ ...READY, synced: false }, READY), {}, {}],
    [
      "ok: Healthy. A write waits for 1 of 1 follower.",
      leading(READY, { ...READY, learner: true }),
      {},
      {},
    ],
    [
      "warn: No safe failover. A write waits for 0 of 2 followers.",
      leading(READY, READY, { writeQuorum: 0 }),
      {},
      {},
    ],
    [
      "bad: Writes are refused. Why.",
      leading(READY, READY, { ready: false, reason: "Why." }),
      {},
      {},
    ],
    [
      "bad: Writes may have been lost. The warnings below say which.",
      leading(READY, READY),
      { possibleLoss: ["Some."] },
      {},
    ],
    ["warn: The leader is not responding. b still follows http://a.", undefined, {}, {}],
    [
      "warn: The leader is not responding. b still follows http://a.",
      undefined,
      { ready: false, cause: { cannotForward: true } },
      ALONE,
    ],
    [
      "warn: Some nodes can't connect to each other. A write waits for 1 of 2 followers.",
      leading(READY, READY),
      { unreachable: { "http://c": "refused" } },
      {},
    ],
    [`bad: There is no leader. ${REFUSED}`, undefined, ALONE, ALONE],
    [
      `bad: There is no leader. ${REFUSED}`,
      undefined,
      ALONE,
      { ...ALONE, role: "candidate", cause: { waitsFor: ["http://b"] } },
    ],
    [
      `bad: An election is in progress. ${REFUSED}`,
      undefined,
      ALONE,
      { ...ALONE, role: "candidate" },
    ],
    [`bad: There is no leader. ${REFUSED}`, undefined, { ...ALONE, role: "candidate" }, undefined],
    ["bad: b does not vote. Why.", leading(READY, READY), { removed: true, reason: "Why." }, {}],
    [
      "bad: Not a member. Why.",
      leading(READY, READY, { members: ["http://a", "http://c"] }),
      { removed: true, reason: "Why." },
      {},
    ],
  ])("%s", (expected, a, b, c) => {
    const members = [member("a", a), member("b", b), member("c", c)];
    expect(say(groupHeadline(groupOf(members[1], members)))).toBe(expected);
  });
});
