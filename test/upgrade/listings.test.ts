/** Listings on the Redis port, beside the last release. */
import { describe, expect, test } from "bun:test";
import { bulk, OK, Wire } from "../redis/wire.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { groupOf, useFleets } from "./deployments.ts";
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
});
