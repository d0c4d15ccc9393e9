/** Roles and MOVED, beside a Redis Cluster of one master and two replicas, around a failover. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { COMMANDS } from "#server/redis/commands/table/table.ts";
import { HOST } from "../../support/processes/free-port.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { hasReference } from "../../support/processes/references.ts";
import { SEED } from "../../support/runner/seed.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { BITMAPS, HYPERLOGLOGS } from "../collections/bits.ts";
import { GEO } from "../collections/geo.ts";
import { FIELD_TTLS, HASHES } from "../collections/hashes.ts";
import { LISTS } from "../collections/lists.ts";
import { SETS } from "../collections/sets.ts";
import { SORTS } from "../collections/sort.ts";
import { SORTED_SETS } from "../collections/sorted-sets.ts";
import { STREAM_GROUPS } from "../collections/stream-groups.ts";
import { STREAMS } from "../collections/streams.ts";
import { linesOf, randomLines, transcript } from "../corpus.ts";
import { portOf, redisNodes } from "../nodes.ts";
import { ask, Wire } from "../wire.ts";
import { AS_CLUSTER, type Ports, startRedisShard, untilListed } from "./shards.ts";

const { nodes, directory } = redisNodes();
const open = new AsyncDisposableStack();
const BLOCKS = byTier({ all: 40, long: 600 });
const ROLES = ["the owner", "a replica", "the other replica"];
const TYPES = [BITMAPS, HYPERLOGLOGS, GEO, HASHES, FIELD_TTLS, LISTS, SETS, SORTS, SORTED_SETS];
/** The documented differences: databases, and writes without keys, which a replica forwards. */
const DIFFERS = /^(SELECT|FLUSHALL|EVAL .* 0 )/;

interface Shard {
  /** In the order of ROLES. */
  ports: Ports;
  promote(port: number): Promise<unknown>;
}
let shards: [group: Shard, redis: Shard];

/** Plays the scenario on both shards, and returns what the group and Redis agree on. */
async function expectSame(scenario: (ports: Ports, shard: Shard) => Promise<string[]>) {
  const [ours = [], theirs] = await Promise.all(
    shards.map(async (shard) => {
      const { ports } = shard;
      const anyPort = new RegExp(`\\b(${ports.join("|")})\\b`, "g");
      const named = (port: string) => `<${ROLES[ports.indexOf(Number(port))]}>`;
      return (await scenario(ports, shard)).map((reply) => reply.replace(anyPort, named));
    }),
  );
  expect(ours).toEqual(theirs as string[]);
  return ours;
}

/** Keeps the lines that a replica of Redis answers with such a reply. */
async function keepIf(lines: readonly string[], holds: (reply: string) => boolean) {
  using wire = new Wire(shards[1].ports[1]);
  const replies = await wire.pipelined(lines);
  return lines.filter((_, at) => holds(`${replies[at]}`));
}

/** Gives all nodes the same few keys. */
async function reset([owner]: Ports): Promise<void> {
  const replies = await ask(owner, "FLUSHALL", "MSET {k}a 1 {k}b two", "WAIT 2 0");
  expect(replies.at(-1)).toBe(":2\r\n");
  // A follower confirms a write before it learns of the commit, and a current read waits for that.
  for (const port of shards[0].ports) await ask(port, "DBSIZE");
}

/** Makes the first replica the owner, and the owner the first replica. */
async function failOver(shard: Shard): Promise<void> {
  const [former, next, other] = shard.ports;
  await shard.promote(next);
  shard.ports = [next, former, other];
  const follows = new RegExp(`master_port:${next}\r\nmaster_link_status:up`);
  for (const port of [former, other]) {
    await waitUntil(async () => follows.test(`${await ask(port, "INFO replication")}`));
  }
  await untilListed(shard.ports);
}

function compareRoles(round: number): void {
  test("INFO, ROLE and HELLO name one master", async () => {
    const fields = /^(role|master_(host|port|link_status)|connected_slaves):.*(?=\r)/gm;
    const said = await expectSame(async (ports) => {
      await reset(ports);
      const all = await Promise.all(
        ports.map((at) => ask(at, "INFO replication", "ROLE", "HELLO")),
      );
      return all.flatMap(([info = "", role = "", hello = ""]) => [
        `${info.match(fields)}`,
        // The order of a master's replicas is arbitrary, and offsets have different units.
        role.includes("slave") ? role.replace(/:\d+\r\n$/, "") : role.replace(/\d+/g, "N"),
        `${hello.match(/role\r\n.*\r\n(\w+)/)?.[1]}`,
      ]);
    });
    expect(said.filter((one) => one === "master")).toHaveLength(1);
  });

  describe.each([0, 1, 2].map((at) => [ROLES[at], at as 0 | 1 | 2] as const))("%s", (_, at) => {
    test.each(["READWRITE", "READONLY"])("answers random commands after %s", async (mode) => {
      const seed = 100 * SEED + 10 * round + 2 * at + Number(mode === "READONLY");
      const all = await randomLines(seed, BLOCKS, true);
      // A space in a value makes the next value a key of another slot.
      const inOneSlot = await keepIf(all, (reply) => !reply.startsWith("-CROSSSLOT"));
      const lines = [mode, ...inOneSlot.filter((line) => !DIFFERS.test(line))];
      for (const way of ["oneByOne", "pipelined"] as const) {
        const replies = await expectSame(async (ports) => {
          await reset(ports);
          using wire = new Wire(ports[at]);
          return transcript(lines, await wire[way](lines));
        });
        expect(replies.some((reply) => reply.includes("-MOVED"))).toBe(at > 0);
      }
    });
  });
}

describe.if(hasReference())("as in Redis Cluster,", () => {
  beforeAll(async () => {
    const [members, ports] = await Promise.all([
      nodes.group(AS_CLUSTER),
      startRedisShard(open, directory),
    ]);
    await nodes.upgraded(...members);
    const memberAt = (port: number) => members.find((one) => portOf(one) === port) as GroupNode;
    shards = [
      {
        ports: [portOf(members[0]), portOf(members[1]), portOf(members[2])],
        promote: (port) => nodes.ask(memberAt(port), "POST /admin/promote", { body: {} }),
      },
      { ports, promote: (port) => ask(port, "CLUSTER FAILOVER TAKEOVER") },
    ];
    await untilListed(shards[0].ports);
  });
  afterAll(() => open.disposeAsync());

  describe("before a failover,", () => compareRoles(0));

  test.each(["READWRITE", "READONLY"])("every type is redirected after %s", async (mode) => {
    const any = fc.oneof(...[...TYPES, STREAMS, STREAM_GROUPS].map(({ command }) => command));
    const samples = await fc.sample(any, { numRuns: 40 * BLOCKS });
    // Redis finds no keys in some malformed commands, whose error a group leaves to the owner.
    const all = samples.map((line) => line.replaceAll(" @", " {k}"));
    const lines = await keepIf(all, (reply) => reply.startsWith("-MOVED"));
    const replies = await expectSame(async (ports) => {
      await reset(ports);
      using wire = new Wire(ports[1]);
      const [, ...answers] = await wire.pipelined([mode, ...lines]);
      return answers.map((reply, at) => `${lines[at]} → ${/^-MOVED.*/.exec(reply) ?? "stays"}`);
    });
    expect(replies.join()).toContain(`-MOVED 7629 ${HOST}:<the owner>`);
  });

  test("every command that writes to a key is redirected", async () => {
    const lines = Object.values(COMMANDS)
      .filter(({ needs, kind }) => needs === "write" && kind !== "node")
      .map(({ typed, arity, syntax }) => {
        const [name, ...words] = typed.split(" ");
        if (syntax.includes("STREAMS")) return `${name} GROUP g c STREAMS 1 >`;
        return [name, ...words, ...Array(Math.abs(arity) - 1 - words.length).fill("1")].join(" ");
      });
    const [, ...replies] = await ask(shards[0].ports[1], "READONLY", ...lines);
    expect(lines.filter((_, at) => !replies[at]?.startsWith("-MOVED"))).toEqual([]);
  });

  test("a replica treats transactions, scripts and blocking commands alike", async () => {
    const reading = "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])";
    const writing = "#!lua\nreturn redis.call('INCR', KEYS[1])";
    const lines = [
      ...linesOf(`
WATCH @a|MULTI|GET @a|EXEC|MULTI|GET @a|SET @a 2|PING|EXEC|MULTI|WATCH @a|EXEC|MULTI|PING|EXEC
MULTI|SET @a 2|DISCARD|UNWATCH|ASKING|GET @a|GET @a|GET @b|MEMORY USAGE @x|OBJECT ENCODING @a
BLPOP @x 0|BLMPOP 0 1 @x LEFT|XREAD BLOCK 1 STREAMS @x $|EVAL return(1) 0|EVAL return(1) 2 @a
EVAL_RO return(redis.call('GET',KEYS[1])) 1 @a|FCALL_RO absent 1 @a|DBSIZE|SPUBLISH @a m
READONLY|MULTI|GET @a|READWRITE|EXEC|GET @a`),
      ["EVAL", reading, "1", "{k}a"],
      ["EVAL", writing, "1", "{k}a"],
    ];
    for (const mode of ["READWRITE", "READONLY"]) {
      await expectSame(async (ports) => {
        await reset(ports);
        const replies = [];
        for (const part of [lines.slice(0, -2), lines.slice(-2)]) {
          replies.push(...(await ask(ports[1], mode, ...part)));
        }
        return replies;
      });
    }
  });

  test("messages reach every node, and PUBLISH counts the local subscribers", async () => {
    await expectSame(async (ports) => {
      using wires = new DisposableStack();
      const subscribers = [ports[0], ports[1], ports[1]].map((port) => wires.use(new Wire(port)));
      const heard = [];
      for (const one of subscribers) {
        heard.push(...(await one.oneByOne(["SUBSCRIBE news", "SSUBSCRIBE orders"])));
      }
      for (const port of ports) {
        for (const line of ["PUBLISH news m", "SPUBLISH orders m"]) {
          heard.push(...(await ask(port, line)));
          for (const one of subscribers) heard.push(await one.reply());
        }
      }
      return heard;
    });
  });

  test("only the owner announces an expiry, which is a delete at a replica", async () => {
    const events = await expectSame(async (ports) => {
      await reset(ports);
      using wires = new DisposableStack();
      for (const port of ports) await ask(port, "CONFIG SET notify-keyspace-events KA");
      const subscribers = ports.map((port) => wires.use(new Wire(port)));
      for (const one of subscribers) await one.ask("SUBSCRIBE __keyspace@0__:timer");
      await ask(ports[0], "SET timer 1 PX 200");
      const heard = [];
      for (const one of subscribers) {
        for (let count = 0; count < 3; count++)
          heard.push(`${(await one.reply()).split("\r\n")[6]}`);
      }
      for (const port of ports) await ask(port, ["CONFIG", "SET", "notify-keyspace-events", ""]);
      return heard;
    });
    expect(events.join(" ")).toBe("set expire expired set expire del set expire del");
  });

  test("a failover redirects a queued transaction, and ends a blocked command", async () => {
    using blocked = new Wire(shards[0].ports[0]);
    using reader = new Wire(shards[0].ports[0]);
    using staying = new Wire(shards[0].ports[0]);
    using tailing = new Wire(shards[0].ports[0]);
    const popped = blocked.ask("BLPOP {k}jobs 0");
    const read = reader.ask("XREAD BLOCK 0 STREAMS {k}log 0");
    const stayed = staying.oneByOne(["READONLY", "XREAD BLOCK 0 STREAMS {k}log 0"]);
    const tailed = tailing.ask("XREAD BLOCK 0 STREAMS {k}log $");
    const info = async () => `${await ask(shards[0].ports[0], "INFO clients")}`;
    await waitUntil(async () => (await info()).includes("blocked_clients:4"));

    const replies = await expectSame(async ([owner], shard) => {
      using wire = new Wire(owner);
      await wire.oneByOne(["SET {k}a 1", "WAIT 2 0", "MULTI", "INCR {k}a"]);
      await failOver(shard);
      return [
        ...(await wire.oneByOne(["EXEC", "EXEC"])),
        ...(await ask(shard.ports[0], "GET {k}a")),
      ];
    });
    expect(replies[0]).toStartWith("-MOVED");

    // Redis instead closes the connections that are blocked at a former master.
    const [owner] = shards[0].ports;
    const moved = `-MOVED 7629 ${HOST}:${owner}\r\n`;
    expect([await popped, await read, await blocked.ask("PING")]).toEqual([
      moved,
      moved,
      "+PONG\r\n",
    ]);
    const pushed = await ask(owner, "RPUSH {k}jobs job", "LLEN {k}jobs", "XADD {k}log 1 f v");
    expect(pushed[1]).toBe(":1\r\n");
    expect((await stayed)[1]).toContain("1-0");
    // Repeated at the new owner, `$` would have skipped that entry.
    expect(await tailed).toContain("1-0");
    expect(await tailing.ask("XREAD STREAMS {k}log 1")).toBe(moved);
  });

  describe("after a failover,", () => compareRoles(1));
});
