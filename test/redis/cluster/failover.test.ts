/**
 * The cluster clients of ioredis, node-redis and redis-py, and BullMQ, all at once through faults.
 * They have their default options unless a test says otherwise. The long tier prints their pauses.
 */
import { expect, test } from "bun:test";
import { rmSync } from "node:fs";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import type { Options } from "./failover-clients.ts";
import { cutFrom, SETTINGS, UsedGroup } from "./failover-group.ts";

const fleet = redisNodes();
const { nodes, directory } = fleet;
nodes.endWith("each test");

const KILLS = byTier({ all: 1, long: 10 });
const REPEATS = byTier({ all: 1, long: 5 });
/** Each failover takes several seconds, because node-redis waits that long before it asks. */
const TIMEOUT_MS = 180_000;

/** A frozen node closes no connection, so each client needs a timer of its own to leave it. */
const WITH_TIMERS: Options = {
  ioredis: { slotsRefreshInterval: 1_000 },
  nodeRedis: {
    // By default, it never reconnects after a timeout. The pings keep an idle connection open.
    defaults: { socket: { socketTimeout: 2_000, reconnectStrategy: 100 }, pingInterval: 1_000 },
  },
  redisPy: { socket_timeout: 2 },
};

async function finish(group: UsedGroup, fault: string): Promise<void> {
  await group.expectNoLoss();
  if (LONG_SUITE) process.stdout.write(`Pauses for ${fault}:\n${group.describePauses()}\n`);
}

async function killLeaders(fault: string, options?: Options): Promise<void> {
  using group = await UsedGroup.start(fleet, options);
  for (let kills = 0; kills < KILLS; kills++) {
    const killed = await group.loseLeader((leader) => leader.stop("SIGKILL"));
    await group.admit(nodes.start(killed.env));
  }
  await finish(group, fault);
}

test(
  "cluster clients lose no acknowledged write, and resume, if the leader is killed",
  () => killLeaders("a killed leader"),
  TIMEOUT_MS,
);

test.if(LONG_SUITE)("node-redis also resumes if it asks for the new leader early", () =>
  killLeaders("a killed leader, with an early refresh", {
    nodeRedis: { topologyRefreshOnReconnectionAttemptStrategy: 100 },
  }),
);

test.if(LONG_SUITE)(
  "cluster clients with timers leave a frozen leader",
  async () => {
    using group = await UsedGroup.start(fleet, WITH_TIMERS);
    for (let freezes = 0; freezes < REPEATS; freezes++) {
      const frozen = await group.loseLeader((leader) => leader.kill("SIGSTOP"));
      frozen.kill("SIGCONT");
      await group.admit(frozen);
    }
    await finish(group, "a frozen leader");
  },
  TIMEOUT_MS,
);

test.if(LONG_SUITE)("cluster clients keep working through a handover", async () => {
  using group = await UsedGroup.start(fleet);
  for (let handovers = 0; handovers < REPEATS; handovers++) {
    const leader = await nodes.leaderAmong(group.members);
    const next = group.members.find((node) => node !== leader) as GroupNode;
    await group.through(() => group.run(next, "promote"));
  }
  await finish(group, "a handover");
});

test("cluster clients leave a leader that is cut off", async () => {
  using group = await UsedGroup.start(fleet);
  const isolated = await group.loseLeader((leader) => {
    leader.setLinkRules(group.members.map(cutFrom));
    for (const node of group.members) node.setLinkRules([cutFrom(leader)]);
  });
  const listings = ["SCAN 0", "KEYS *", "DBSIZE", "RANDOMKEY"];
  const onKeys = ["GET round", ...listings, "WATCH round", "FLUSHALL"];
  for (const line of ["CLUSTER SLOTS", "HELLO 3", ...onKeys]) {
    using wire = dial(isolated);
    expect(await wire.ask(line), line).toStartWith("-CLUSTERDOWN");
  }
  using operator = dial(isolated);
  expect(await operator.ask("INFO server")).toContain("tcp_port");

  for (const node of [isolated, ...group.members]) node.setLinkRules([]);
  await group.admit(isolated);
  const redirects = async () => {
    using wire = dial(isolated);
    return (await wire.ask("SET back 1")).startsWith("-MOVED");
  };
  await waitUntil(redirects, { what: "the former leader to redirect" });
  await finish(group, "a cut-off leader");
});

test("cluster clients leave a former leader that reaches only a follower", async () => {
  using group = await UsedGroup.start(fleet);
  const former = await group.loseLeader(async (leader) => {
    const next = group.members[0] as GroupNode;
    await group.run(next, "promote");
    leader.setLinkRules([cutFrom(next)]);
    next.setLinkRules([cutFrom(leader)]);
  });
  for (const line of ["PUBLISH rounds 0", "SPUBLISH rounds 0"]) {
    using wire = dial(former);
    expect(await wire.ask(line)).toStartWith("-CLUSTERDOWN");
  }
  await finish(group, "a broken link");
});

test.if(LONG_SUITE)("cluster clients leave a removed leader, after an addition", async () => {
  using group = await UsedGroup.start(fleet);
  const added = nodes.start({ ...SETTINGS, ROLE: "follower", DATA_DIR: directory() });
  await added.until(() => nodes.ask(added, "GET /ready"), { what: "the new node to listen" });
  await group.run(group.members[0] as GroupNode, "member", "add", added.url);
  await group.admit(added);
  await group.loseLeader((leader) => group.run(added, "member", "remove", leader.url));
  await finish(group, "a removed leader");
});

test.if(LONG_SUITE)("cluster clients leave a leader whose disk has failed", async () => {
  using group = await UsedGroup.start(fleet);
  await group.loseLeader(({ env }) => rmSync(`${env.DATA_DIR}`, { recursive: true }));
  await finish(group, "a failed disk");
});
