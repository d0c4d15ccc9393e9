/** Flushes beside release 0.8, which knows no flush mark, and beside and before release 0.9. */
import { expect, test } from "bun:test";
import { expectWholeTransactions, fill, LARGE, MAX_MEMORY, SMALL } from "../redis/flushing.ts";
import { OK, times, Wire } from "../redis/wire.ts";
import { PATIENT } from "../support/processes/guarded-nodes.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { groupOf, singleOf, useFleets } from "./deployments.ts";
import { commandOf, LEVELS, OLDEST_PEER, useReleases } from "./releases.ts";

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

const hasMarks = LONG_SUITE && useReleases(["0.9"]);

test.if(hasMarks).each(["leader", "follower1", "follower2"])(
  "with 0.9 as the %s, a flush replies only after its sweep",
  async (old) => {
    const fleet = groupOf("in memory", { WRITE_QUORUM: "2", MAX_MEMORY, ...PATIENT });
    await fleet.startAll(({ id }) => (id === old ? commandOf("0.9") : KVNODE_COMMAND));
    await fleet.untilLevel(LEVELS["0.9"]);
    using flusher = new Wire(fleet.place("follower1").redisPort);
    await fill(flusher, LARGE);
    expect(await flusher.ask("FLUSHALL")).toBe(OK);
    for (const { url } of fleet.places) {
      // A digest includes hidden keys.
      expect(await (await fetch(`${url}/digest`)).json()).toMatchObject({ keys: 0 });
    }
  },
);

/** The reply precedes the new store's commit. The mark's end and the file's rewrite follow it. */
const ENDS = [0, 10, 100, 1_500, 2_500].flatMap((delayMs) =>
  (["SIGKILL", "SIGTERM"] as const).map((signal) => [signal, delayMs] as const),
);

test.if(hasMarks).each(ENDS)(
  "0.9 opens a dropped store after a %s that follows the flush by %d ms",
  async (signal, delayMs) => {
    const fleet = singleOf();
    const place = fleet.place("single");
    const members = times(2_000, (at) => `m${at}`);
    await fleet.startAll(KVNODE_COMMAND);
    using before = new Wire(place.redisPort);
    await before.pipelined(["SELECT 1", ["SADD", "kept", ...members], "SELECT 0"]);
    await before.ask(["MSET", ...times(30_000, (at) => [`old:${at}`, "x".repeat(100)]).flat()]);
    expect(await before.ask("FLUSHDB")).toBe(OK);
    if (delayMs > 0) expect(await before.ask("SET old:1 new")).toBe(OK);
    await Bun.sleep(delayMs);
    await fleet.end(place, signal);
    await fleet.startAll(commandOf("0.9"));
    using after = new Wire(place.redisPort);
    expect(await after.ask("DBSIZE")).toBe(delayMs > 0 ? ":1\r\n" : ":0\r\n");
    expect(await after.pipelined(["SELECT 1", "SCARD kept"])).toEqual([OK, ":2000\r\n"]);
    expect(await after.ask("SMEMBERS kept")).toStartWith("*2000\r\n");
  },
);
