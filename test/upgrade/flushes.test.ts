/** Flushes in a group that still has a node of release 0.8, which knows no flush mark. */
import { expect, test } from "bun:test";
import { expectWholeTransactions, fill, LARGE, MAX_MEMORY, SMALL } from "../redis/flushing.ts";
import { OK, Wire } from "../redis/wire.ts";
import { PATIENT } from "../support/processes/guarded-nodes.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { groupOf, useFleets } from "./deployments.ts";
import { commandOf, OLDEST_PEER, useReleases } from "./releases.ts";

useFleets();

test.if(useReleases([OLDEST_PEER])).each(["leader", "follower"])(
  "beside a %s of 0.8, a flush empties every node",
  async (role) => {
    const fleet = groupOf("in memory", { WRITE_QUORUM: "2", MAX_MEMORY, ...PATIENT });
    const old = fleet.place(role === "leader" ? "leader" : "follower2");
    await fleet.startAll((place) => (place === old ? commandOf(OLDEST_PEER) : KVNODE_COMMAND));
    using flusher = new Wire(fleet.place("follower1").redisPort);
    using writer = new Wire(fleet.place("leader").redisPort);
    await fill(writer, SMALL);
    await expectWholeTransactions(flusher, writer);
    await fill(writer, LARGE);
    expect(await flusher.ask("FLUSHALL")).toBe(OK);
    for (const { redisPort } of fleet.places) {
      using wire = new Wire(redisPort);
      expect(await wire.ask("DBSIZE")).toBe(":0\r\n");
    }
  },
);
