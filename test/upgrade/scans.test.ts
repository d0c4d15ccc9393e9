/** Scans whose pages go to each node of a group in turn, one of which runs release 0.9. */
import { describe, expect, test } from "bun:test";
import {
  addAll,
  expectAllIn,
  KEPT_IN,
  namesOf,
  scanAll,
  withScore,
  withValue,
} from "../redis/scanning.ts";
import { times, Wire } from "../redis/wire.ts";
import { PATIENT } from "../support/processes/guarded-nodes.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { groupOf, useFleets } from "./deployments.ts";
import { commandOf, useReleases } from "./releases.ts";

/** Even the small size exceeds the page with which a scan of members starts over. */
const SIZE = byTier({ all: 30_000, long: 1_000_000 });
const COUNT = 1_000;

useFleets();

/** `at` gives the connection for each turn. Turn 0 is that of the old node. */
async function startGroup(role: string, connections: DisposableStack) {
  const fleet = groupOf("in memory", { WRITE_QUORUM: "2", MAX_MEMORY: "1GiB", ...PATIENT });
  const old = fleet.place(role === "leader" ? "leader" : "follower2");
  await fleet.startAll((place) => (place === old ? commandOf("0.9") : KVNODE_COMMAND));
  const places = [old, ...fleet.without(old).places];
  const wires = places.map(({ redisPort }) => connections.use(new Wire(redisPort)));
  const at = (turn: number) => wires[turn % wires.length] as Wire;
  const inTurn = (command: string, firstTurn: number, count = COUNT) => {
    return (cursor: string, page: number) =>
      at(firstTurn + page).ask(`${command} ${cursor} COUNT ${count}`);
  };
  return { at, inTurn };
}

describe.if(useReleases(["0.9"])).each(["leader", "follower"])("beside a %s of 0.9,", (role) => {
  test("a scan of keys is complete", async () => {
    using connections = new DisposableStack();
    const { at, inTurn } = await startGroup(role, connections);
    const names = namesOf(SIZE);
    await addAll(at(1), "MSET", names, withValue);
    const keys = await scanAll(inTurn("SCAN", 0));
    expectAllIn(keys, names);
    expect(keys.length).toBe(SIZE);
  });

  test("scans of members are complete", async () => {
    using connections = new DisposableStack();
    const { at, inTurn } = await startGroup(role, connections);
    const names = namesOf(SIZE);
    await addAll(at(1), "SADD large", names);
    expectAllIn(await scanAll(inTurn("SSCAN large", 0)), names);
    expectAllIn(await scanAll(inTurn("SSCAN large", 1), KEPT_IN.int32), names);

    // The ID of a collection decides whether both releases give it the same stamp.
    const few = namesOf(600);
    for (const key of times(8, (index) => `small${index}`)) {
      await addAll(at(1), `ZADD ${key}`, few, withScore);
      for (const firstTurn of [0, 1, 2]) {
        expectAllIn(await scanAll(inTurn(`ZSCAN ${key}`, firstTurn, 100)), few);
      }
      // A scan that leaves the old node for good does not start over.
      const membersAndScores = await scanAll((cursor, page) =>
        at(Math.min(page, 1)).ask(`ZSCAN ${key} ${cursor} COUNT 100`),
      );
      expect(membersAndScores.length).toBe(2 * few.length);
    }
  });
});
