/** `kvnode backup --stale` saves a replica in every state in which it may be the last copy. */
import { describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Dump } from "../../support/data/redis-dataset.ts";
import { hasPrivateVolumes, PrivateVolume } from "../../support/faults/private-volume.ts";
import { call } from "../../support/http/call.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import { type Env, Nodes, PATIENT } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import {
  failoverGroupOf,
  groupOf,
  newDirectory,
  placeOf,
  singleOf,
  underRedisServer,
  useFleets,
} from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import {
  contentsOf,
  directoryOf,
  fill,
  like,
  put,
  replaceDirectory,
  restart,
  snapshotOf,
  untilReplicated,
  untilShows,
} from "./volumes.ts";

useFleets();

const FAILOVER = { ...PATIENT, FAILOVER_TIMEOUT: "10s" };
const GROUPS: [string, () => Fleet][] = [
  ["with automatic failover", () => failoverGroupOf("on disk", FAILOVER)],
  ["without automatic failover", () => groupOf("on disk", { ...PATIENT, WRITE_QUORUM: "1" })],
  ["under redis-server", () => underRedisServer(failoverGroupOf("on disk", FAILOVER), "yes")],
];

const newFile = () => join(newDirectory(), "rescued.kvbackup");

/** Backs up the node, and resolves to what a new node holds after restoring that file. */
async function rescue({ url }: Pick<Place, "url">, env: Env = {}): Promise<Dump> {
  const file = newFile();
  const saved = await runKvnode(["backup", file, "--stale", "--node", url], { env });
  expect(saved).toMatchObject({ code: 0, stderr: expect.stringContaining("may lack recent") });
  return await contentsOf(file);
}

async function expectRescued(place: Place, data: Dump): Promise<void> {
  expect(await rescue(place)).toEqual(like(data));
}

const keysRescued = async (...args: Parameters<typeof rescue>) =>
  Object.keys((await rescue(...args)).keys);

describe.each(GROUPS)("%s, a stale backup saves the replica", (_, fleetOf) => {
  test("of a removed node, beside its group and without it", async () => {
    const fleet = fleetOf();
    const { leader, node, data } = await fill(fleet);
    const removal = await runKvnode(["member", "remove", node.url, "--node", leader.url]);
    expect(removal).toMatchObject({ code: 0 });
    await untilShows(node, { removed: true });
    await put(leader, "later");
    await expectRescued(node, data);
    await fleet.killAll();
    await restart(fleet, node);
    await expectRescued(node, data);
  });

  test("of a leader without a quorum, and of the candidate that it restarts as", async () => {
    const fleet = fleetOf();
    const { leader, other, node, data } = await fill(fleet);
    for (const follower of [other, node]) await fleet.end(follower, "SIGKILL");
    await expectRescued(leader, data);
    await restart(fleet, leader, { role: "candidate" });
    await expectRescued(leader, data);
  });

  test("of the last survivor, and nothing at the empty nodes beside it", async () => {
    const fleet = fleetOf();
    const { leader, other, node, data } = await fill(fleet);
    for (const lost of [other, leader]) await fleet.end(lost, "SIGKILL");
    for (const lost of [other, leader]) {
      replaceDirectory(lost);
      await restart(fleet, lost, { blank: true });
    }
    const promotion = await call("POST", `${node.url}/admin/promote`, {});
    expect(promotion.body.error).toBe("unsafe");
    await expectRescued(node, data);
    await restart(fleet, node);
    await expectRescued(node, data);

    for (const { url } of [other, leader]) {
      const file = newFile();
      expect(await runKvnode(["backup", file, "--stale", "--node", url])).toMatchObject({
        code: 1,
        stderr: "kvnode: This node has no data to back up; make the backup at another node.\n",
      });
      expect(existsSync(file)).toBe(false);
    }
  });

  test("of a rolled-back node", async () => {
    const fleet = fleetOf();
    const { leader, other, node, data } = await fill(fleet);
    await fleet.end(node);
    const copy = snapshotOf(node);
    await restart(fleet, node, { ready: true });
    await fleet.end(other);
    await put(leader, "later");
    // The leader stores a follower's position when the link closes.
    for (const place of [node, leader]) await fleet.end(place);
    replaceDirectory(node, copy);
    await restart(fleet, leader);
    await restart(fleet, node, { rolledBack: true });
    await expectRescued(node, data);
    await restart(fleet, node, { rolledBack: true });
    await expectRescued(node, data);
  });

  test("of a node on the directory of another group", async () => {
    const [former, fleet] = [fleetOf(), fleetOf()];
    const { node: source, data } = await fill(former);
    await former.killAll();
    await fleet.startAll(KVNODE_COMMAND);
    const [leader, node] = [await fleet.leader(), fleet.place(source.id)];
    await put(leader, "live");
    await fleet.end(node);
    replaceDirectory(node, directoryOf(source));
    await restart(fleet, node, { blank: false });
    await expectRescued(node, data);
  });
});

describe.each([
  ["with automatic failover", { FAILOVER_TIMEOUT: "2s" }],
  ["without automatic failover", {}],
])("%s,", (_, env) => {
  test("a stale backup saves the data of a second group's leader", async () => {
    const fleet = singleOf(env);
    const [founder, member] = [
      fleet.place("single"),
      placeOf("added", "on disk", { ...env, ROLE: "follower" }),
    ];
    await fleet.startAll(KVNODE_COMMAND);
    await put(founder, "original");
    await restart(fleet, member);
    const addition = await runKvnode(["member", "add", member.url, "--node", founder.url]);
    expect(addition).toMatchObject({ code: 0 });
    await fleet.killAll();
    replaceDirectory(founder);
    await restart(fleet, founder, { ready: true });
    await put(founder, "second");
    await restart(fleet, member);
    await fleet.processOf(founder).untilPrinted("group.duplicate");
    expect(await keysRescued(founder)).toEqual(["0:second"]);
    expect(await keysRescued(member)).toEqual(["0:original"]);
    await restart(fleet, founder);
    await fleet.processOf(founder).untilPrinted("group.duplicate");
    expect(await keysRescued(founder)).toEqual(["0:second"]);
  });

  test("no backup has the data of another group's node at the leader's address", async () => {
    const fleet = singleOf();
    const stranger = fleet.place("single");
    const follower = placeOf("follower", "on disk", {
      ...env,
      ROLE: "follower",
      REPLICATION_TIMEOUT: "1s",
    });
    const leader = placeOf("leader", "on disk", {
      ...env,
      ADDRESS: stranger.url,
      FOLLOWERS: follower.url,
    });
    await fleet.startAll(KVNODE_COMMAND);
    await put(stranger, "foreign");
    for (const place of [follower, leader]) await restart(fleet, place);
    await put(leader, "own");
    const refused = await runKvnode(["backup", "-", "--node", follower.url]);
    expect(refused).toMatchObject({ stdout: "", stderr: expect.stringContaining("No leader") });
    expect(await keysRescued(follower)).toEqual(["0:own"]);
  });
});

test.if(hasPrivateVolumes()).each([
  ["a follower", () => failoverGroupOf("on disk", FAILOVER)],
  ["a single node", () => singleOf(PATIENT)],
])("a stale backup saves the replica of %s whose disk is full", async (_, fleetOf) => {
  using volume = await PrivateVolume.mount({ bytes: 64 * 1024 ** 2 });
  const fleet = fleetOf();
  const node = fleet.places.at(-1) as Place;
  fleet.start(node, volume.enter(KVNODE_COMMAND), { DATA_DIR: volume.path });
  await fleet.without(node).startAll(KVNODE_COMMAND);
  const leader = await fleet.leader();
  await put(leader, "stored");
  await untilReplicated(fleet);
  volume.fill();
  const hasFailed = async () => {
    await call("PUT", `${leader.url}/kv/large`, { value: "x".repeat(500_000) });
    return (await call("GET", `${node.url}/status?data=false`)).body.storageFailed;
  };
  await waitUntil(hasFailed, { what: "the disk to fail" });
  if (node !== leader) await put(leader, "later");
  expect((await keysRescued(node)).filter((key) => key !== "0:large")).toEqual(["0:stored"]);
});

test("a removed node with TLS, tokens and a secret asks for the rights of any backup", async () => {
  const credentials = new Credentials(newDirectory());
  await using nodes = new Nodes(credentials);
  const group = await nodes.group(() => ({ ...credentials.env, DATA_DIR: newDirectory() }));
  const [leader, , node] = group;
  const write = (key: string) =>
    nodes.ask(leader, `PUT /kv/${key}`, { as: "write", body: { value: 1 } });
  expect((await write("app/own")).status).toBe(200);
  await nodes.replicated(...group);
  const anonymous = { KVNODE_CA: credentials.tls.TLS_CA };
  const as = (holder: "admin" | "read" | "appAdmin") => ({
    ...anonymous,
    KVNODE_TOKEN: credentials.tokens[holder],
  });
  const removal = ["member", "remove", node.url, "--node", leader.url];
  expect(await runKvnode(removal, { env: as("admin") })).toMatchObject({ code: 0 });
  await node.untilPrinted("member.removed");
  expect((await write("later")).status).toBe(200);

  for (const [env, reason] of [
    [anonymous, "requires a token"],
    [as("appAdmin"), "is limited to keys"],
  ] as const) {
    const refused = await runKvnode(["backup", "-", "--stale", "--node", node.url], { env });
    expect(refused).toMatchObject({ code: 1, stdout: "", stderr: expect.stringContaining(reason) });
  }
  for (const query of ["stale=true", "level=local"]) {
    expect((await nodes.ask(node, `GET /backup?${query}`)).status).toBe(401);
    expect((await nodes.ask(node, `GET /backup?${query}`, { as: "appAdmin" })).status).toBe(403);
  }
  expect(await keysRescued(node, as("read"))).toEqual(["0:app/own"]);
});
