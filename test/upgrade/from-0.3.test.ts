/** Upgrades from release 0.3, which adds collections, databases, scripts and membership changes. */
import { describe, expect, test } from "bun:test";
import { times, Wire } from "../redis/wire.ts";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/kvnode-process.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";
import { waitUntil } from "../support/wait-until.ts";
import { clusterOf, failoverGroupOf, releaseOf } from "./deployments.ts";
import { testUpgradesFrom } from "./scenarios.ts";

const old = releaseOf("0.3");
const directory = temporaryDirectories();

describe.if(old.isAvailable)("from 0.3", () => {
  testUpgradesFrom(old);

  test("a stream from its files or its backup can get a consumer group", async () => {
    const fleet = failoverGroupOf("on disk");
    const { url, redisPort } = fleet.writable[0]!;
    const backup = [`${directory()}/old.kvbackup`, "--node", url];
    await fleet.startAll(old.command);
    await fleet.untilUpgraded();
    using before = new Wire(redisPort!);
    await before.oneByOne(["XADD s 1-0 f v", "XADD s 2-0 f v"]);
    await runKvnode(["backup", ...backup], { command: old.command });
    await fleet.killAll();
    await fleet.startAll(KVNODE_COMMAND);
    await fleet.untilUpgraded();
    using wire = new Wire(redisPort!);
    const consume = async () => {
      await wire.oneByOne(["XGROUP CREATE s g 0", "XREADGROUP GROUP g a COUNT 1 STREAMS s >"]);
      expect(await wire.ask("XINFO GROUPS s")).toMatch(/pending\r\n:1.*1-0.*lag\r\n:1/s);
      await wire.ask("DEL s");
    };
    await consume();
    await runKvnode(["restore", ...backup]);
    await consume();
  });

  test("a worker pages the members at an old primary, but does not ask it to search", async () => {
    const fleet = clusterOf("in memory");
    const { id, url, redisPort } = fleet.writable[0]!;
    await fleet.startAll((each) => (each === id ? KVNODE_COMMAND : old.command));
    using wire = new Wire(redisPort!);
    const adds = times(64, (at) => `SADD s${at} a`);
    const isStored = async () => (await wire.oneByOne(adds)).every((reply) => reply[0] === ":");
    await waitUntil(isStored, { what: "the sets" });
    const outcomes = new Set();
    for (const at of adds.keys()) {
      const { body } = await call("GET", `${url}/kv/s${at}?contains=a`);
      outcomes.add(body.error ?? body.members[0].member);
      expect((await call("GET", `${url}/kv/s${at}`)).body.members).toEqual([{ member: "a" }]);
    }
    // It searches its own replicas.
    expect(outcomes).toEqual(new Set(["a", "upgrade_first"]));
  });
});
