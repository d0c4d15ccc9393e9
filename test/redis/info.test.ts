/** INFO, compared with a real Redis and read by the programs that operators use. */
import { beforeAll, expect, test } from "bun:test";
import { freePort } from "../support/free-port.ts";
import { type GroupNode, startKvnode } from "../support/kvnode-process.ts";
import { has } from "../support/needs.ts";
import { waitUntil } from "../support/wait-until.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { Wire } from "./wire.ts";

const { nodes } = redisNodes();
const LOAD = `MSET a 1 b 2|SET c 3 EX 1000|SET d 4 EX 9|EXPIRE d 3000|SET e 5 EX 7|PERSIST e
SET f 6 EX 7|DEL f|GET a|GET c|GET no|MGET a b no|EXISTS a no|TYPE a|STRLEN no|TTL c|GETSET a 2
GETDEL no|GETEX b|SET b 3 GET|INCR a|APPEND b x|SETNX a 1|MULTI|GET a|GET no|EXEC`.split(/[|\n]/);
/** The values that Redis 7.0 reports after the same commands. */
const EXPECTED = {
  keyspace_hits: "11",
  keyspace_misses: "6",
  blocked_clients: "0",
  db0: expect.stringMatching(/^keys=5,expires=2,avg_ttl=\d+$/),
};
let leader: GroupNode;
let follower: GroupNode;

async function infoOf(wire: Wire): Promise<Record<string, string>> {
  const fields = (await wire.ask("INFO")).matchAll(/^(\w+):(.*)\r$/gm);
  return Object.fromEntries(fields.map(([, name, value]) => [name, value]));
}

/** Starts a program that is killed at the end of the scope. */
function start(line: string) {
  const [program = "", ...words] = line.split(" ");
  const started = startKvnode(words, { command: [program] });
  return { ...started, [Symbol.dispose]: () => started.kill("SIGKILL") };
}

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair({ MAX_MEMORY: "1GiB" }));
  await dial(leader).oneByOne(LOAD);
});

test("INFO counts keys, TTLs, hits and misses, and names the followers", async () => {
  const info = await infoOf(dial(leader));
  expect({ ...info }).toMatchObject({ ...EXPECTED, connected_slaves: "1" });
  expect(info.slave0).toStartWith(`ip=127.0.0.1,port=${follower.env.PORT},state=online,offset=`);
  for (const { db0 = "" } of [info, await infoOf(dial(follower))]) {
    expect(Number(db0.split("avg_ttl=")[1])).toBeWithin(1_970_000, 2_002_000);
  }
});

test.if(has("redis-server"))("Redis reports the same counts", async () => {
  const port = freePort();
  using redis = start(`redis-server --bind 127.0.0.1 --port ${port} --save`);
  await waitUntil(() => redis.stdout().includes("Ready to accept"), { what: "Redis to start" });
  const wire = new Wire(port);
  await wire.oneByOne(LOAD);
  expect(await infoOf(wire)).toMatchObject(EXPECTED);
});

test.if(has("prometheus-redis-exporter"))("the Prometheus exporter reads it", async () => {
  const address = `127.0.0.1:${freePort()}`;
  const target = `-redis.addr 127.0.0.1:${portOf(leader)}`;
  using _ = start(`prometheus-redis-exporter ${target} -web.listen-address ${address}`);
  const scrape = () => fetch(`http://${address}/metrics`);
  await waitUntil(async () => (await scrape()).ok, { what: "the exporter to start" });
  expect((await (await scrape()).text()).split("\n")).toEqual(
    expect.arrayContaining([
      "redis_up 1",
      'redis_db_keys{db="db0"} 5',
      'redis_db_keys_expiring{db="db0"} 2',
      "redis_keyspace_hits_total 11",
      "redis_connected_slaves 1",
      "redis_evicted_keys_total 0",
      "redis_memory_max_bytes 1.073741824e+09",
    ]),
  );
});

test.if(has("redis-cli") && has("stdbuf"))("redis-cli --stat reads it", async () => {
  await dial(leader).send("WAIT 9 0\r\n");
  using stat = start(`stdbuf -oL redis-cli -h 127.0.0.1 -p ${portOf(leader)} --stat -i 0.05`);
  const row = /^5 +[\d.]+M +\d+ +1 +\d+ \(\+\d+\) +\d+ *$/m;
  await waitUntil(() => row.test(stat.stdout()), { what: "a row of --stat" });
  expect(stat.stdout()).not.toContain("-922");
});
