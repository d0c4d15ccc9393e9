/** Volumes are lost, or nodes are new. Their advice, followed word by word, keeps all data. */
import { describe, expect, test } from "bun:test";
import { OK, Wire } from "../../redis/wire.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import { Nodes, PATIENT } from "../../support/processes/nodes.ts";
import {
  failoverGroupOf,
  groupOf,
  newDirectory,
  underRedisServer,
  useFleets,
} from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { chartGroup, MANUAL_JOIN, membersOf } from "./chart-like.ts";
import { backUp, command, follow, readyOf, saveAndEmpty, statusOf, untilSaid } from "./operator.ts";
import {
  contentsOf,
  dataAfterWrite,
  directoryOf,
  fill,
  like,
  replaceDirectory,
  restart,
  untilShows,
} from "./volumes.ts";

useFleets();

describe("with AUTO_JOIN, empty nodes found no group while a node in MEMBERS is silent.", () => {
  test("Started as advised, that node leads the group with its data", async () => {
    const { fleet, first, second, third: survivor } = chartGroup();
    const { data } = await fill(fleet);
    await fleet.killAll();
    for (const lost of [first, second]) replaceDirectory(lost);
    for (const lost of [first, second]) await restart(fleet, lost, { blank: true });
    await statusOf(second, `${first.url} creates the group`);
    await readyOf(first, `It waits for ${survivor.url}: start it`);
    fleet.start(survivor, KVNODE_COMMAND);
    await follow(await statusOf(first, "kvnode promote"));
    expect(await dataAfterWrite(fleet)).toEqual(like(data, "afterward"));
  });

  test("With MEMBERS shortened as advised, they found it", async () => {
    const { fleet: three, first, second, third } = chartGroup();
    const fleet = three.without(third);
    for (const node of fleet.places) fleet.start(node, KVNODE_COMMAND);
    await readyOf(first, "only if it holds no data, shorten MEMBERS");
    for (const node of fleet.places) await restart(fleet, node, {}, membersOf(first, second));
    expect(Object.keys((await dataAfterWrite(fleet)).keys)).toEqual(["0:afterward"]);
  });
});

describe("the last copy, on a removed node, is restored into a new group", () => {
  async function afterLoss() {
    const { fleet } = chartGroup();
    const { leader, node, data } = await fill(fleet);
    await command(leader, "member", "remove", node);
    await untilShows(node, { removed: true });
    await fleet.killAll();
    for (const lost of fleet.without(node).places) replaceDirectory(lost);
    await restart(fleet, node, { removed: true });
    for (const lost of fleet.without(node).places) await restart(fleet, lost, { blank: true });
    return { fleet, node, data, founder: fleet.places[0] as Place };
  }

  type Read = (nodes: { node: Place; founder: Place }) => Promise<string>;
  test.each<[string, Read]>([
    ["the founder", ({ founder }) => readyOf(founder, "restore the backup into the new group")],
    ["kvnode status", ({ node }) => statusOf(node, "restore the newest backup into the new group")],
  ])("as %s advises", async (_, read) => {
    const { fleet, node, founder, data } = await afterLoss();
    const backup = await saveAndEmpty(fleet, node, await read({ node, founder }));
    await fleet.untilReady();
    await command(founder, "restore", backup);
    expect(await dataAfterWrite(fleet)).toEqual(like(data, "afterward"));
  });
});

test("kvnode status aims a backup at its node, even if that node has no ADDRESS", async () => {
  const [former, fleet] = [groupOf("on disk"), groupOf("on disk")];
  const { node: source, data } = await fill(former);
  await former.killAll();
  await fleet.startAll(KVNODE_COMMAND);
  const [leader, node] = [await fleet.leader(), fleet.place(source.id)];
  await fleet.end(node);
  replaceDirectory(node, directoryOf(source));
  // On separate machines with one port, every node has the same default.
  await restart(fleet, node, { blank: false }, { ADDRESS: leader.url });
  const advice = await statusOf(leader, /not ready: .* backup --stale/);
  for (const backup of await follow(advice, "backup")) {
    expect(await contentsOf(backup)).toEqual(like(data));
  }
});

test("under redis-server, the error names the missing KVNODE_FAILOVER_TIMEOUT", async () => {
  const fleet = underRedisServer(failoverGroupOf("on disk"), "yes");
  const untimed = fleet.places.map(({ env: { FAILOVER_TIMEOUT: _, ...env }, ...place }) => {
    return { ...place, env };
  });
  for (const place of untimed) await restart(fleet, place, {}, { REPLICATION_TIMEOUT: "1s" });
  const write = async ({ redisPort }: Place) => {
    using wire = new Wire(redisPort);
    return await wire.ask("SET a 1");
  };
  const pattern = /set KVNODE_(\w+) on every node, such as to (\w+)/;
  const advise = (place: Place) => untilSaid(() => write(place), pattern);
  const [error = ""] = await Promise.all(untimed.map(advise));
  const [, name = "", value = ""] = pattern.exec(error) ?? [];
  for (const place of untimed) await restart(fleet, place, {}, { [name]: value });
  await fleet.untilReady();
  expect(await Promise.all(untimed.map(write))).toEqual([OK, OK, OK]);
});

test("with TLS and tokens, the commands that kvnode status relays work as printed", async () => {
  const credentials = new Credentials(newDirectory());
  await using nodes = new Nodes(credentials);
  const settings = () => ({ ...credentials.env, DATA_DIR: newDirectory() });
  const [[leader, , node], [stranger]] = [await nodes.group(settings), [nodes.start(settings())]];
  const env = { KVNODE_TOKEN: credentials.tokens.admin };
  const kvnode = (at: { url: string }, ...words: string[]) =>
    runKvnode([...words, "--node", at.url, "--ca", credentials.tls.TLS_CA], { env });
  const notesAt = (at: { url: string }, words: string) =>
    untilSaid(async () => (await kvnode(at, "status")).stderr, words);
  expect(await kvnode(leader, "put", "own", "1")).toMatchObject({ code: 0 });
  await nodes.replicated(leader, node);
  expect(await kvnode(leader, "member", "remove", node.url)).toMatchObject({ code: 0 });
  const advice = await notesAt(node, "was removed");
  expect(Object.keys((await contentsOf(await backUp(advice, node, env))).keys)).toEqual(["0:own"]);
  await follow(advice, "member add", env);
  await nodes.ready(node);

  await nodes.ready(stranger);
  expect(await kvnode(stranger, "put", "foreign", "1")).toMatchObject({ code: 0 });
  const { stderr: refusal } = await kvnode(leader, "member", "add", stranger.url);
  const saved = await contentsOf(await backUp(refusal, stranger, env));
  expect(Object.keys(saved.keys)).toEqual(["0:foreign"]);
});

describe.each<[string, () => Fleet]>([
  ["with FAILOVER_TIMEOUT", () => chartGroup(MANUAL_JOIN).fleet],
  ["without FAILOVER_TIMEOUT", () => groupOf("on disk", { ...PATIENT, WRITE_QUORUM: "1" })],
])("%s, the first GET at a starting member", (_, fleetOf) => {
  /** A follower is down while its value of `session` is replaced. */
  async function afterAbsence() {
    const fleet = fleetOf();
    await fleet.startAll(KVNODE_COMMAND);
    const leader = await fleet.leader();
    const node = fleet.without(leader).places.at(-1) as Place;
    await command(leader, "put", "session", "valid");
    await fleet.untilEqual();
    await fleet.end(node);
    await command(leader, "put", "session", "revoked");
    return { fleet, leader, node };
  }

  /** Starts the node, and resolves to the first reply after it has loaded its data. */
  function firstGet(fleet: Fleet, node: Place, env = {}): Promise<string> {
    fleet.start(node, KVNODE_COMMAND, env);
    const get = async () => {
      using wire = new Wire(node.redisPort);
      return await wire.ask("GET session");
    };
    return untilSaid(get, /^(?!-LOADING)./);
  }

  test("has the current value", async () => {
    const { fleet, node } = await afterAbsence();
    expect(await firstGet(fleet, node)).toContain("revoked");
  });

  test("fails if the member was removed, and has the current value after the advice", async () => {
    const { fleet, leader, node } = await afterAbsence();
    await command(leader, "member", "remove", node);
    const error = await firstGet(fleet, node);
    expect(error).toMatch(/^-.*This node was removed from its group/);
    await follow(error, "member add");
    await fleet.untilReady();
    using wire = new Wire(node.redisPort);
    expect(await wire.ask("GET session")).toContain("revoked");
  });

  test("fails if only a follower can tell it of its removal", async () => {
    const { fleet, leader, node } = await afterAbsence();
    await command(leader, "member", "remove", node);
    await fleet.without(node).untilEqual();
    await fleet.end(leader, "SIGKILL");
    expect(await firstGet(fleet, node)).toMatch(/^-.*This node was removed from its group/);
  });

  test("has no old value if the leader that the others name can't reach the member", async () => {
    const { fleet, node } = await afterAbsence();
    // The leader dials the old port, to which this ADDRESS keeps the node bound.
    const hidden = { ADDRESS: node.url, PORT: String(freePort()), REPLICATION_TIMEOUT: "1s" };
    expect(await firstGet(fleet, node, hidden)).toMatch(/revoked|^-TRYAGAIN/);
  });
});
