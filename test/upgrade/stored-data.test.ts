/** All nodes of a release end, and this build starts on their directories. */
import { describe, expect, test } from "bun:test";
import type { Version } from "../../bench/guard/releases.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { HAS_ETCD, startEtcd } from "../support/processes/etcd.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { startLocalCluster } from "../support/processes/local-cluster.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { Contents } from "./contents.ts";
import {
  clusterOf,
  fleetFor,
  type Kind,
  newDirectory,
  placeOf,
  QUICK_HEARTBEATS,
  SIGNALS,
  UPGRADE_MS,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, useReleases, VERSIONS } from "./releases.ts";
import { reopen } from "./reopen.ts";
import { expectConsumable } from "./samples.ts";

type Case = [Version, NodeJS.Signals];

const EVERY_CASE = VERSIONS.flatMap((version) => SIGNALS.map((signal): Case => [version, signal]));

/** Each push runs only the chosen cases. There, states.test.ts opens those of the last release. */
const casesOf = (...chosen: Case[]) => byTier({ all: chosen, long: EVERY_CASE });

useFleets();

/** Replaces a follower with a new node, and returns the new group. The follower keeps running. */
async function replaceMember(fleet: Fleet, command: readonly string[]): Promise<Fleet> {
  const leader = await fleet.leader();
  const gone = fleet.without(leader).places[0] as Place;
  const { FAILOVER_TIMEOUT } = leader.env;
  const env = { ROLE: "follower", ...(FAILOVER_TIMEOUT && { FAILOVER_TIMEOUT }) };
  const added = placeOf("added", "on disk", env);
  fleet.start(added, command);
  await untilStatus(200, "GET", `${added.url}/health`);
  const args = ["member", "replace", gone.id, added.url, "--node", leader.url];
  expect(await runKvnode(args, { command })).toMatchObject({ code: 0 });
  return fleet.with(added).without(gone);
}

async function expectMembers(fleet: Fleet): Promise<void> {
  const { body } = await call("GET", `${(await fleet.leader()).url}/members`);
  const names = body.members.map(({ name }: { name: string }) => name);
  expect(names.sort()).toEqual(fleet.places.map(({ id }) => id).sort());
  expect(body.writeQuorum).toBe(1);
}

const isAvailable = useReleases(VERSIONS);

describe.if(isAvailable)("the directories of", () => {
  const singles = VERSIONS.map((version, at): Case => [version, at % 2 ? "SIGKILL" : "SIGTERM"]);

  test.each(casesOf(...singles))(
    "a single node of %s open whole after %s",
    async (version, signal) => {
      const fleet = fleetFor("single", version);
      await reopen(fleet, await Contents.writtenBy(version, fleet), signal);
    },
  );

  test.each(casesOf(["0.1", "SIGKILL"], ["0.7", "SIGTERM"]))(
    "a group of %s open whole after %s, with its members",
    async (version, signal) => {
      const hasMembers = LEVELS[version] > 0;
      let fleet = fleetFor("group", version);
      const contents = await Contents.writtenBy(version, fleet);
      if (hasMembers) fleet = await replaceMember(fleet, commandOf(version));
      await reopen(fleet, contents, signal);
      if (hasMembers) await expectConsumable(await fleet.leader(), "sample0");
      else fleet = await replaceMember(fleet, KVNODE_COMMAND);
      await expectMembers(fleet);
    },
  );

  test.each(casesOf(["0.1", "SIGTERM"]))(
    "a cluster of %s open whole after %s, with its workers",
    async (version, signal) => {
      const fleet = fleetFor("cluster", version);
      const contents = await Contents.writtenBy(version, fleet);
      await fleet.keepingCluster(() => reopen(fleet, contents, signal));
    },
  );

  test.if(HAS_ETCD).each(casesOf(["0.8", "SIGKILL"], [PREVIOUS, "SIGTERM"]))(
    "a cluster of %s open whole after %s, with its state in etcd",
    async (version, signal) => {
      await using etcd = await startEtcd(newDirectory());
      // Releases 0.1 and 0.2 ignore the setting, so their directory moves into etcd.
      const fleet = clusterOf("on disk", QUICK_HEARTBEATS, { CONTROLLER_STORE: etcd.url });
      const contents = await Contents.writtenBy(version, fleet);
      await fleet.keepingCluster(async () => {
        await reopen(fleet, contents, signal);
        const env = { DATA_DIR: newDirectory() };
        await fleet.restart(fleet.place("controller"), KVNODE_COMMAND, { env });
      });
    },
  );

  const KINDS = ["group", "cluster"] as const;

  test.if(LONG_SUITE).each(KINDS.flatMap((kind) => VERSIONS.map((it) => [kind, it] as const)))(
    "a %s of %s open whole if a member never returns",
    async (kind, version) => {
      const fleet = fleetFor(kind, version);
      const contents = await Contents.writtenBy(version, fleet);
      await fleet.killAll();
      // The new level waits for the member, which in a cluster keeps its replicas for an hour.
      const others = fleet.without(fleet.replicas[0] as Place);
      await reopen(others, contents, "SIGKILL", LEVELS[PREVIOUS]);
    },
  );

  test.each(byTier<Kind[]>({ all: ["single"], long: ["single", ...KINDS] }))(
    "a %s deployment open whole after every release in turn",
    async (kind) => {
      const fleet = fleetFor(kind, "0.1");
      const contents = new Contents();
      for (const [version, signal] of singles) {
        await fleet.startAll(commandOf(version));
        await fleet.untilLevel(LEVELS[version]);
        await contents.add(fleet, version);
        await fleet.stopAll(signal);
      }
      await reopen(fleet, contents);
    },
    UPGRADE_MS,
  );
});

describe.if(isAvailable && LONG_SUITE)("with old commands", () => {
  test("the directory of 0.1's cluster --auto-failover opens, with its controller", async () => {
    const args = ["--auto-failover", "--data-dir", newDirectory()];
    const before = await startLocalCluster(args, { command: commandOf("0.1") });
    const keys = Array.from({ length: 100 }, (_, index) => `key${index}`);
    for (const key of keys) {
      expect((await call("PUT", `${before.worker(1)}/kv/${key}`, { value: key })).status).toBe(200);
    }
    await before.stop("SIGINT");
    const after = await startLocalCluster(args, { port: before.port });
    expect(after.stdout()).toMatch(/^controller +http/m);
    for (const key of keys) {
      expect((await call("GET", `${after.worker(4)}/kv/${key}`)).body.value).toBe(key);
    }
    expect((await after.stop("SIGINT")).code).toBe(0);
  });
});
