/**
 * Compares kvnode's replies with Redis's. RECORD_REDIS=1 regenerates recorded.json from
 * redis-server 7.4.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import { freePort } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { SEED } from "../support/runner/seed.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { LISTINGS_IN_MULTI, linesOf, randomLines, randomPipeline } from "./corpus.ts";
import { NEWER_SCRIPTS } from "./newer-corpus.ts";
import { dial, hasRedis, portOf, redisNodes } from "./nodes.ts";
import { play, playScript, RECORDED } from "./play.ts";
import { playPubSub } from "./pubsub-corpus.ts";
import { bulk, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const WAYS = ["oneByOne", "pipelined"] as const;
const PLACES = ["leader", "follower", "leader on disk", "failover follower", "worker"] as const;
type Place = (typeof PLACES)[number];

const redisPort = freePort();
const places = {} as Record<Place, GroupNode>;

beforeAll(async () => {
  if (hasRedis()) await nodes.redisServer(redisPort, directory());
});

test.skipIf(!hasRedis())("the recorded replies are those of Redis 7.4", async () => {
  const replies = await playScript(redisPort, "oneByOne");
  if (process.env.RECORD_REDIS) await Bun.write(RECORDED, `${JSON.stringify(replies, null, 2)}\n`);
  expect(replies).toEqual(await Bun.file(RECORDED).json());
});

/** Runs the nodes for the enclosing block, and compares the replies of the named ones. */
function compareAt(named: Place[], start: () => Promise<readonly GroupNode[]>): void {
  nodes.endWith("this block");
  beforeAll(async () => {
    const started = await start();
    await nodes.upgraded(...started);
    for (const [at, place] of named.entries()) places[place] = started[at] as GroupNode;
  });
  describe.each(named)("a %s", compareReplies);
}

function compareReplies(place: Place): void {
  test("returns the recorded replies, byte for byte", async () => {
    for (const way of WAYS) {
      expect(await playScript(portOf(places[place]), way)).toEqual(await Bun.file(RECORDED).json());
    }
  });

  test.if(hasRedis() && place !== "worker")("lists keys in MULTI as Redis 7.4 does", async () => {
    for (const [index, way] of WAYS.entries()) {
      const at = (port: number) => play(port, ["FLUSHALL", ...LISTINGS_IN_MULTI], 2 + index, way);
      expect(await at(portOf(places[place]))).toEqual(await at(redisPort));
    }
  });

  for (const [name, reference, script] of NEWER_SCRIPTS) {
    test.if(hasReference(reference))(`answers ${name} as ${reference} does`, async () => {
      const lines = linesOf(`${script}|FLUSHALL`);
      for (const [index, way] of WAYS.entries()) {
        const protocol = 2 + ((index + PLACES.indexOf(place)) % 2);
        // The first reply is that to HELLO, which names the server.
        const at = async (port: number) => (await play(port, lines, protocol, way)).slice(1);
        expect(await at(portOf(places[place]))).toEqual(await at(await nodes.reference(reference)));
      }
    });
  }

  test.if(FULL_SUITE && hasRedis())("answers random commands as Redis 7.4 does", async () => {
    for (const way of WAYS) {
      const seed = 100 * SEED + 11 * PLACES.indexOf(place) + WAYS.indexOf(way);
      const lines = await randomLines(seed, way === "pipelined" ? 250 : 60, place !== "worker");
      const at = (port: number) => play(port, lines, 2 + (seed % 2), way);
      expect(await at(portOf(places[place]))).toEqual(await at(redisPort));
    }
  });

  test.if(hasRedis())("answers and publishes as Redis 7.4 does in a random pipeline", async () => {
    const lines = await randomPipeline(100 * SEED + PLACES.indexOf(place), 300);
    async function at(port: number) {
      using subscriber = new Wire(port);
      await subscriber.ask("SUBSCRIBE c");
      const replies = await play(port, lines, 2, "pipelined");
      await subscriber.send("QUIT\r\n");
      return [...replies, await subscriber.rest()];
    }
    expect(await at(portOf(places[place]))).toEqual(await at(redisPort));
  });
}

describe("with one follower", () => {
  compareAt(["leader", "follower"], async () => Object.values(await nodes.pair()));

  test("a SCAN in a MULTI returns keys that later commands delete, on the right page", async () => {
    using wire = dial(places.follower);
    const pages: string[] = [];
    for (let cursor = "0"; pages.length === 0 || cursor !== "0";) {
      const scan = `SCAN ${cursor} MATCH p? COUNT 1`;
      const lines = ["MULTI", "MSET p1 v p2 v p3 v p4 v p5 v", scan, "DEL p1 p3 p5", "EXEC"];
      const reply = (await wire.pipelined(lines)).pop() ?? "";
      cursor = reply.match(/^\d+/m)?.[0] ?? "0";
      pages.push(String(reply.match(/p\d/g)));
    }
    expect(pages.join()).toStartWith("p1,p2,p3,p4,p5");
    await wire.ask("DEL p2 p4");
  });
});

describe("with automatic failover", () => {
  compareAt(["leader on disk", "failover follower"], () =>
    nodes.group(() => ({ DATA_DIR: directory(), WRITE_QUORUM: "2" })),
  );

  test.skipIf(!hasRedis()).each([2, 3])(
    "pub/sub in RESP%d is that of Redis 7.4",
    async (protocol) => {
      const port = portOf(places["failover follower"]);
      expect(await playPubSub(port, protocol)).toEqual(await playPubSub(redisPort, protocol));
    },
  );
});

describe("across several partitions", () => {
  compareAt(["worker"], async () => (await nodes.cluster(directory(), {})).workers);

  const keys = times(30, (index) => `spread${index}`);
  const sets = keys.map((key) => `SET ${key} ${key}`);

  test("MSET and EXEC apply nothing", async () => {
    using wire = dial(places.worker);
    expect(await wire.ask(["MSET", ...keys])).toStartWith("-CROSSSLOT ");
    expect((await wire.pipelined(["MULTI", ...sets, "EXEC"])).pop()).toStartWith("-CROSSSLOT ");
    expect(await wire.ask(["EXISTS", ...keys])).toBe(":0\r\n");
  });

  test("MULTI refuses to list keys, and lists libraries", async () => {
    using wire = dial(places.worker);
    for (const listing of ["KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY"]) {
      const [, , queued, exec] = await wire.pipelined(["MULTI", "SET spread0 1", listing, "EXEC"]);
      expect(queued).toContain("send this outside MULTI");
      expect(exec).toStartWith("-EXECABORT");
    }
    for (const reads of [[], ["GET spread0"], ["GET spread1"], ["GET spread2"]]) {
      const replies = await wire.pipelined(["MULTI", "FUNCTION LIST", ...reads, "EXEC"]);
      expect(replies.at(-1)).toBe(reads.length === 0 ? "*1\r\n*0\r\n" : "*2\r\n*0\r\n$-1\r\n");
    }
  });

  test("RANDOMKEY picks among the keys of all partitions", async () => {
    using wire = dial(places.worker);
    await wire.ask("SELECT 3");
    const many = times(80, (index) => `any${index}`);
    await wire.pipelined(many.map((key) => `SET ${key} 1`));
    const picks = new Set(await wire.pipelined(times(20, () => "RANDOMKEY")));
    await wire.ask(["DEL", ...many]);
    expect(many.map(bulk)).toEqual(expect.arrayContaining([...picks]));
    expect(picks.size).toBeGreaterThan(5);
  });

  test("pipelines, MGET, EXISTS, DEL and WAIT work key by key", async () => {
    using wire = dial(places.worker);
    expect(await wire.pipelined(sets)).toEqual(keys.map(() => OK));
    expect(await wire.ask("WAIT 2 20")).toBe(":1\r\n");
    expect(await wire.ask(["MGET", ...keys])).toBe(`*30\r\n${keys.map(bulk).join("")}`);
    const counts = await wire.pipelined(["DBSIZE", ["EXISTS", ...keys], ["DEL", ...keys]]);
    expect(counts).toEqual(times(3, () => ":30\r\n"));
  });
});
