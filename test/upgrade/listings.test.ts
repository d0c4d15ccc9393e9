/** Listings and scans on the Redis port, beside the last release. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { addAll, expectAllIn, namesOf, scanAll } from "../redis/scanning.ts";
import { bulk, OK, Wire } from "../redis/wire.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { groupOf, newDirectory, singleOf, useFleets } from "./deployments.ts";
import { commandOf, PREVIOUS, useReleases } from "./releases.ts";

useFleets();

describe.if(useReleases([PREVIOUS]))("the last release", () => {
  test("lists keys as the leader of a MULTI from this build", async () => {
    const group = groupOf("in memory");
    const follower = group.place("follower1");
    await group.startAll((place) => (place === follower ? KVNODE_COMMAND : commandOf(PREVIOUS)));
    await group.leader();
    using wire = new Wire(follower.redisPort);
    const listings = ["DBSIZE", "KEYS *", "RANDOMKEY", "SCAN 0", "FUNCTION LIST"];
    const replies = await wire.pipelined(["MULTI", "SET a 1", ...listings, "DEL a", "EXEC"]);
    const keys = `*1\r\n${bulk("a")}`;
    const listed = [":1\r\n", keys, bulk("a"), `*2\r\n${bulk("0")}${keys}`, "*0\r\n"];
    expect(replies.at(-1)).toBe(`*7\r\n${OK}${listed.join("")}:1\r\n`);
  });

  test("restores a large set whose slots it does not know", async () => {
    const [current, previous] = [singleOf(), singleOf()];
    await Promise.all([current.startAll(KVNODE_COMMAND), previous.startAll(commandOf(PREVIOUS))]);
    const [from, to] = [await current.leader(), await previous.leader()];
    await current.untilLevel(8);
    using source = new Wire(from.redisPort);
    const names = namesOf(600);
    await addAll(source, "SADD set", names);

    const file = join(newDirectory(), "set.kvbackup");
    expect(await runKvnode(["backup", file, "--node", from.url])).toMatchObject({ code: 0 });
    const restore = ["restore", file, "--node", to.url];
    expect(await runKvnode(restore, { command: commandOf(PREVIOUS) })).toMatchObject({ code: 0 });
    using target = new Wire(to.redisPort);
    expectAllIn(await scanAll((cursor) => target.ask(`SSCAN set ${cursor} COUNT 200`)), names);
    expect(await target.ask(["SREM", "set", ...names])).toBe(":600\r\n");
  });
});
