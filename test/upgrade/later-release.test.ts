/** This release works beside a later one, as docs/reference/stability.md promises. */
import { describe, expect, test } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { PROXIED_HEADER } from "#server/http/forwarding/proxy.ts";
import { OK, Wire } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { watches } from "../support/http/event-stream.ts";
import { untilBody, untilStatus } from "../support/http/until-answer.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { clusterOf, failoverGroupOf, placeOf, QUICK_HEARTBEATS, useFleets } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { LATER_CODES, LATER_COMMAND, LATER_FIELD, LATER_LEVEL } from "./later-release.ts";
import { PREVIOUS } from "./releases.ts";
import { promote } from "./rolling-upgrade.ts";
import { SAMPLES } from "./samples.ts";

useFleets();
const watch = watches();

const SAMPLE = SAMPLES[PREVIOUS];
const KEYS = Array.from({ length: 24 }, (_, index) => `job/${index}`);

/** Starts the later release at these places, and this one at the others. */
async function startMixed(fleet: Fleet, later: readonly Place[], env = {}): Promise<void> {
  for (const place of fleet.places) {
    if (later.includes(place)) fleet.start(place, LATER_COMMAND, env);
    else fleet.start(place, KVNODE_COMMAND);
  }
  await fleet.untilReady();
  await fleet.untilLevel(FEATURE_LEVEL_MAX);
  for (const { url } of later) {
    const { body } = await call("GET", `${url}/status?data=false`);
    expect(body).toMatchObject({ featureLevelMax: LATER_LEVEL, [LATER_FIELD]: true });
  }
}

async function lead(fleet: Fleet, place: Place): Promise<void> {
  await fleet.leader();
  await promote(place);
  expect(await fleet.leader()).toBe(place);
}

/** Makes the requests for which one node sends JSON to another. */
async function useRoutesBetweenNodes({ url }: Place): Promise<void> {
  const watcher = watch(url, "prefix=job/");
  await watcher.upTo("caught-up");
  await Promise.all(KEYS.map((key) => untilStatus(200, "PUT", `${url}/kv/${key}`, { value: 1 })));
  const watched = new Set<string>();
  while (watched.size < KEYS.length) watched.add((await watcher.upTo("put")).at(-1)?.data.key);
  expect([...watched].sort()).toEqual(KEYS.toSorted());
  watcher.close();

  await untilBody(`${url}/kv?prefix=job/`, ({ items }) => items.length === KEYS.length);
  await untilBody(`${url}/usage?prefix=job/`, ({ keys }) => keys === KEYS.length);
  const backup = await call("GET", `${url}/backup`);
  expect(KEYS.filter((key) => !backup.text.includes(`"${key}"`))).toEqual([]);
  const deleted = await call("DELETE", `${url}/kv?prefix=job/`);
  expect(deleted).toMatchObject({ status: 200, body: { deleted: KEYS.length } });
}

async function expectHealthy({ url }: Place): Promise<void> {
  expect(await runKvnode(["check", "--wait", "30s", "--node", url])).toMatchObject({ code: 0 });
  expect(await runKvnode(["status", "--node", url])).toMatchObject({ code: 0 });
}

describe("a later release", () => {
  test("leads a group, refills a follower, and has its errors passed on", async () => {
    const fleet = failoverGroupOf("in memory");
    const later = fleet.place("node1");
    const follower = fleet.place("node2");
    await startMixed(fleet, [later], { MAX_VALUE_BYTES: "1MiB" });
    await lead(fleet, later);
    await SAMPLE.store(follower, "sample");
    // The follower has no disk, so it returns empty.
    await fleet.restart(follower, KVNODE_COMMAND);
    await SAMPLE.check(follower, "sample", follower);
    await useRoutesBetweenNodes(follower);

    const { url } = follower;
    const create = () => call("PUT", `${url}/kv/lock`, { value: 1 }, { "if-none-match": "*" });
    expect((await create()).status).toBe(200);
    const refused = await create();
    expect(refused.status).toBe(412);
    expect(refused.body).toMatchObject({ error: LATER_CODES.condition_failed, outcome: "refused" });
    expect(refused.body).not.toHaveProperty("status");

    const large = "v".repeat(2 * 1024 ** 2);
    expect(await call("PUT", `${url}/kv/large?db=3`, { value: large })).toMatchObject({
      status: 413,
      body: { error: LATER_CODES.too_large, outcome: "refused" },
    });
    using wire = new Wire(follower.redisPort);
    expect(await wire.ask(["SET", "large", large])).toStartWith("-ERR ");
    expect(await wire.ask("SET large small")).toBe(OK);
    expect(await call("DELETE", `${url}/members/nobody`)).toMatchObject({
      status: 404,
      body: { error: LATER_CODES.unknown_member },
    });

    // The leader replicates the quorum and the members as JSON.
    for (const writeQuorum of [2, 1]) {
      const changed = await call("PATCH", `${url}/config`, { writeQuorum });
      expect(changed).toMatchObject({ status: 200, body: { writeQuorum } });
    }
    await addMember(fleet, follower);
    await expectHealthy(follower);
  });

  test("follows in a group, forwards requests, and hands the lead over", async () => {
    const fleet = failoverGroupOf("on disk");
    const later = fleet.place("node1");
    const leader = fleet.place("node2");
    await startMixed(fleet, [later]);
    await lead(fleet, later);
    await SAMPLE.store(later, "inherited");
    await lead(fleet, leader);
    await SAMPLE.check(leader, "inherited", leader);
    await SAMPLE.store(later, "forwarded");
    await useRoutesBetweenNodes(later);

    const changed = await call("PATCH", `${later.url}/config`, { maxDelay: "1ms" });
    expect(changed).toMatchObject({ status: 200, body: { maxDelay: "1ms" } });
    await addMember(fleet, later);
    // A client's own mistake is still refused, even if the lab's console relays its request.
    const misspelled = { address: "127.0.0.1:1", readonly: true };
    const relayed = { [PROXIED_HEADER]: "1" };
    expect(await call("POST", `${leader.url}/members`, misspelled, relayed)).toMatchObject({
      status: 400,
      body: { field: "readonly" },
    });
    await expectHealthy(leader);

    // The level has not risen, so this release opens the later one's directory.
    await fleet.restart(later, KVNODE_COMMAND);
    for (const name of ["inherited", "forwarded"]) await SAMPLE.check(later, name, later);
  });

  test("controls a cluster, and is one of its workers", async () => {
    const fleet = clusterOf("in memory", QUICK_HEARTBEATS);
    const controller = fleet.place("controller");
    const later = fleet.place("w4");
    await startMixed(fleet, [controller, later]);
    const worker = fleet.place("w1");
    await fleet.entry();
    await SAMPLE.store(later, "sample");
    for (const place of [worker, later]) await useRoutesBetweenNodes(place);
    await expectHealthy(controller);

    const twin = placeOf("w1", "in memory", { ROLE: "worker", CONTROLLER: controller.url });
    const rejected = fleet.start({ ...twin, id: "twin" }, KVNODE_COMMAND);
    await rejected.untilPrinted("controller.refuses");
    expect(rejected.stdout()).toContain("NODE_ID");

    // This release takes over the controller's directory, and the later worker stays.
    await fleet.restart(controller, KVNODE_COMMAND);
    await SAMPLE.check(worker, "sample", worker);
    await untilStatus(200, "PUT", `${later.url}/kv/after`, { value: 1 });
  });
});

/** Adds a read-only member of this release, by a request to `asked`. */
async function addMember(fleet: Fleet, asked: Place): Promise<void> {
  const added = placeOf("node4", "in memory", { ROLE: "follower", FAILOVER_TIMEOUT: "1s" });
  fleet.start(added, KVNODE_COMMAND);
  await untilStatus(200, "GET", `${added.url}/health`);
  const request = { address: added.url, readOnly: true };
  expect(await call("POST", `${asked.url}/members`, request)).toMatchObject({ status: 200 });
  await waitUntil(async () => (await fetch(`${added.url}/ready`)).ok);
}
