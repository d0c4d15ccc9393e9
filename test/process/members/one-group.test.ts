/** Mistakes in a deployment that could start a second group, or hide a service's data. */
import { describe, expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { FailingNames, nameOf } from "../../support/faults/failing-names.ts";
import type { Server } from "../../support/processes/beside-files.ts";
import { freePort, freePorts, HOST } from "../../support/processes/free-port.ts";
import { waitUntilReady } from "../../support/processes/kvnode-process.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { Machines } from "./machines.ts";

const fleet = processFleet();
const ALL = [0, 1, 2];
/** A request that waited for a leader would make its test hang. */
const PATIENT = { KVNODE_REPLICATION_TIMEOUT: "10m" };

/** Machine 0 has loaded a file of Redis, and has stopped. */
async function afterSwitch(): Promise<Machines> {
  const machines = new Machines(fleet.newDirectory);
  machines.saveAsRedis(0, "invoice", "4711");
  await machines.restart(0);
  await machines.stop(0);
  return machines;
}

function refusalOf(server: Server): string | undefined {
  expect(server.ended()?.code).toBe(2);
  return server.ended()?.stderr;
}

test("a copy of a single node's volume refuses to lead, and both choices work", async () => {
  await using machines = await afterSwitch();
  for (const copy of [1, 2]) cpSync(machines.volume(0), machines.volume(copy), { recursive: true });
  await machines.restart(0, [0]);
  for (const copy of [1, 2]) {
    const refusal = refusalOf(await machines.restart(copy, ALL));
    expect(refusal).toContain(`KVNODE_MEMBERS names ${machines.address(0)} as the founder`);
  }

  rmSync(join(machines.volume(1), "kvnode-data"), { recursive: true });
  const joined = await machines.restart(1, ALL);
  expect(await machines.command(0, "member", "add", 1)).toMatchObject({ code: 0 });
  expect(await joined.ask("INCR invoice")).toBe(4712);
  const alone = await machines.restart(2, [2]);
  expect(await alone.ask("INCR invoice")).toBe(4712);
});

describe("an empty member beside Redis's files", () => {
  test("founds no group, and loads the files when it starts once alone", async () => {
    await using machines = new Machines(fleet.newDirectory);
    machines.saveAsRedis(0, "invoice", "4711");
    for (const members of [[0], ALL]) {
      const server = await machines.restart(0, members, PATIENT);
      for (const command of ["INCR invoice", "GET invoice"]) {
        await expect(server.ask(command)).rejects.toThrow("once without KVNODE_MEMBERS");
      }
      await server.untilPrinted("once without KVNODE_MEMBERS");
    }
    await machines.restart(0);
    expect(await (await machines.restart(0, [0])).ask("INCR invoice")).toBe(4712);
  });

  test("founds one when the files are removed, and rejoins it without loading others", async () => {
    await using machines = new Machines(fleet.newDirectory);
    const path = machines.saveAsRedis(0, "invoice", "4711");
    const [first] = await Promise.all(ALL.map((machine) => machines.restart(machine, ALL)));
    await first?.untilPrinted("takeover.waits");
    rmSync(path);
    await machines.untilReady(...ALL);
    expect(await first?.ask("INCR invoice")).toBe(1);

    await machines.stop(0);
    rmSync(join(machines.volume(0), "kvnode-data"), { recursive: true });
    machines.saveAsRedis(0, "invoice", "4711");
    const wiped = await machines.restart(0, [0]);
    await machines.untilReady(0);
    expect(await wiped.ask("INCR invoice")).toBe(2);
    expect(refusalOf(await machines.restart(0))).toContain("may lack writes");
  });

  test("founds no group under kvnode serve either", async () => {
    await using machines = new Machines(fleet.newDirectory);
    const path = machines.saveAsRedis(0, "invoice", "4711");
    const PORT = String(freePort());
    const node = fleet.start({ PORT, MEMBERS: `${HOST}:${PORT}`, DATA_DIR: machines.volume(0) });
    await node.untilPrinted("takeover.waits");
    expect(await (await fetch(`${node.url}/ready`)).text()).toContain("once without MEMBERS");
    rmSync(path);
    await waitUntilReady(node);
  });
});

test("a single node does not become a member if Redis has written since it ran", async () => {
  await using machines = await afterSwitch();
  machines.saveAsRedis(0, "invoice", "5000");
  expect(refusalOf(await machines.restart(0, [0]))).toContain("once without KVNODE_MEMBERS");
  await machines.restart(0);
  expect(await (await machines.restart(0, [0])).ask("INCR invoice")).toBe(5001);
});

test("a new node that was given the first one's address founds no group", async () => {
  await using machines = await afterSwitch();
  await Promise.all([machines.restart(0, [0]), machines.restart(2, ALL)]);
  // The settings alone would reveal that a loopback address with its port is this node.
  const own = machines.address(1).replace(HOST, nameOf("db1"));
  const twin = await machines.restart(1, ALL, {
    ...new FailingNames(fleet.newDirectory()).env,
    KVNODE_PROTECTED_MODE: "no",
    KVNODE_ADDRESS: machines.address(0),
    KVNODE_MEMBERS: [machines.address(0), own, machines.address(2)].join(),
  });
  await twin.until(() => /set KVNODE_ADDRESS to.*takeover.waits/.test(twin.stdout()));
  await machines.stop(0);
  await expect(twin.ask("INCR invoice")).rejects.toThrow(`ADDRESS to ${own}`);
});

test("a node that waits to be added tells Redis clients at once, and so does status", async () => {
  await using machines = await afterSwitch();
  await machines.restart(0, [0]);
  const waiting = await machines.restart(1, ALL, PATIENT);
  const advice = `kvnode member add ${machines.address(1)} --node ${machines.address(0)}`;
  for (const command of ["SET a 1", "GET a", "BLPOP a 0", "PUBLISH a b", "SUBSCRIBE a"]) {
    await expect(waiting.ask(command)).rejects.toThrow(advice);
  }
  expect((await machines.command(1, "status")).stdout).toContain("waiting to be added");
  await waiting.until(async () => (await machines.status(0)).waiting?.length === 1);
  expect((await machines.command(0, "status")).stderr).toContain(advice);

  expect(await machines.command(0, "member", "add", 1)).toMatchObject({ code: 0 });
  expect((await machines.status(0)).waiting).toEqual([]);
  expect(await waiting.ask("INCR invoice")).toBe(4712);
});

test("a follower forwards nothing to another group's node at its leader's address", async () => {
  const [first = "", second = "", third = ""] = freePorts(3).map(String);
  const stranger = fleet.start({ PORT: first });
  await waitUntilReady(stranger);
  await fetch(`${stranger.url}/kv/own`, { method: "PUT", body: '{"value":1}' });
  const shared = { FAILOVER_TIMEOUT: "20s", REPLICATION_TIMEOUT: "1s" };
  const follower = fleet.start({ ...shared, PORT: second, ROLE: "follower" });
  fleet.start({ ...shared, PORT: third, ADDRESS: stranger.url, FOLLOWERS: follower.url });
  await follower.untilPrinted("upgrade.complete");
  const answers = await Promise.all([
    fetch(`${follower.url}/kv/own`, { method: "PUT", body: '{"value":2}' }),
    fetch(`${follower.url}/kv/own?level=linearizable`),
    fetch(`${follower.url}/kv?prefix=o`, { method: "DELETE" }),
  ]);
  expect(answers.map(({ status }) => status)).toEqual([503, 503, 503]);
  expect(await (await fetch(`${stranger.url}/kv/own`)).json()).toMatchObject({ value: 1 });
});
