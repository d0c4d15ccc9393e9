/** `kvnode import --follow` ends with a copy that equals its source. */
import { describe, expect, test } from "bun:test";
import type { Redis } from "ioredis";
import { hasReference } from "../../support/processes/references.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { contentsOf } from "./contents.ts";
import { followServers, keepWriting } from "./servers.ts";

const { connect, redis, redisCluster, kvnode, start, follow } = followServers();

/** K and L are keys, N is a number, and MANY are enough members for several pages. */
const WRITES = `SET K N,SET K N EX 7200,APPEND K N,INCR K,DEL K,EXPIRE K 36000,PERSIST K,RENAME K L,
  PEXPIREAT K 1,HSET K N N,HDEL K N,SADD K N N,SPOP K,ZADD K N N,ZPOPMIN K,RPUSH K N N,LPOP K,
  LMOVE K L LEFT RIGHT,XADD K * f N,XADD K MAXLEN 2 * f N,XGROUP CREATE K g 0 MKSTREAM,
  XREADGROUP GROUP g N COUNT 1 STREAMS K >,XAUTOCLAIM K g N 0 0,XGROUP DESTROY K g`.split(/,\s*/);
const LARGE_WRITES = ["RPUSH K MANY", "HSET K MANY", "SADD K MANY", "ZADD K MANY"];
const MANY = Array.from({ length: 5_000 }, (_, index) => index);

/** Errors such as WRONGTYPE are expected, and change nothing. */
function writeSomething(client: Pick<Redis, "call">, turn: number) {
  let draws = 0;
  const below = (limit: number) => Bun.hash.murmur32v3(`${turn} ${draws++}`) % limit;
  const [tag, writes] = ["ab"[below(2)], below(200) === 0 ? LARGE_WRITES : WRITES];
  const [command = "", ...words] = (writes[below(writes.length)] as string).split(" ");
  const args = words.flatMap((word): (string | number | Buffer)[] => {
    if (/^[KL]$/.test(word))
      return [Buffer.from(`{${tag}}${below(20)}${"k\xff"[below(2)]}`, "latin1")];
    return word === "MANY" ? MANY : [word === "N" ? below(5) : word];
  });
  return client
    .call(command.toLowerCase(), ...args)
    .catch((error: Error) => expect(error.name).toBe("ReplyError"));
}

const MOVES = [
  ["Redis 7.4", "group"],
  ["Redis 8", "cluster"],
  ["Valkey", "group"],
  ["Redis Cluster", "cluster"],
] as const;

for (const [source, target] of MOVES.slice(0, LONG_SUITE ? undefined : 1)) {
  const isCluster = source === "Redis Cluster";
  test.if(hasReference(isCluster ? undefined : source))(
    `from ${source} into a ${target}`,
    async () => {
      const [from, to] = await Promise.all([
        isCluster ? redisCluster() : redis("", source),
        kvnode(target),
      ]);
      let turns = 0;
      const stopWriting = keepWriting(() =>
        Promise.all([1, 2, 3].map(() => writeSomething(from.client, turns++))),
      );
      const running = await follow(from, to);
      const end = turns + byTier({ quick: 0, all: 1_500, long: 6_000 });
      await waitUntil(() => turns > end);
      await stopWriting();

      // Redis reports none of these, and each is the only change to its stream.
      const silent = [
        "xack K g 1-0",
        "xreadgroup GROUP g c STREAMS K >",
        "xclaim K g d 0 1-0",
        "xsetid K 9-0",
        "xgroup CREATE K h 0",
        "xgroup DESTROY K g",
        "xgroup SETID K g 0",
      ];
      const run = (text: string, at: number) =>
        from.client.call(...(text.replace(" K ", ` {a}s${at} `).split(" ") as [string]));
      const setUp = [
        "xadd K 1-0 f v",
        "xgroup CREATE K g 0",
        silent[1] as string,
        "xadd K 2-0 f v",
      ];
      for (const at of silent.keys()) {
        for (const text of setUp) await run(text, at);
      }
      await waitUntil(async () => (await to.client.xlen(`{a}s${silent.length - 1}`)) === 2);
      await Promise.all([...silent.map(run), run("xgroup CREATE K g 0 MKSTREAM", 99)]);

      const { code, stderr } = await running.stop("SIGINT");
      expect([code, stderr]).toEqual([0, expect.stringContaining("the copy is current")]);
      expect(await contentsOf(to.client)).toEqual(await contentsOf(...from.all));
    },
  );
}

describe.if(hasReference())("a follow", () => {
  test("removes only keys that it copied, unless --replace is given", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    const other = connect(from.port, 1);
    await from.client.set("flushed", 1);
    const running = await follow(from, to);
    await to.client.set("own", 1);
    await from.client.flushdb();
    await from.client.set("kept", 1);
    await other.multi().mset("own", 2, "kept", 2).flushdb().exec();
    expect((await running.stop()).code).toBe(0);
    expect(await to.client.mget("flushed", "own", "kept")).toEqual([null, "1", "1"]);

    const refused = await start(from, to).finished;
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("an empty one")]);
    const empty = await start({ url: `${from.url}/1` }, to, "--replace").finished;
    expect([empty.code, empty.stderr]).toEqual([1, expect.stringContaining("remove them all")]);
    expect((await (await follow(from, to, "--replace")).stop()).code).toBe(0);
    expect(await to.client.keys("*")).toEqual(["kept"]);
  });

  test.if(LONG_SUITE && hasReference())("keeps a field's new TTL", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.hset("hash", "field", 1);
    const running = await follow(from, to, "--db", "3");
    await from.client.call("hexpire", "hash", 3_600, "FIELDS", 1, "field");
    expect((await running.stop()).stderr).toContain("Database 0 of Redis goes to database 3");
    const ttl = await connect(to.port, 3).call("httl", "hash", "FIELDS", 1, "field");
    expect(Number(ttl)).toBeCloseTo(3_600, -2);
  });
});
