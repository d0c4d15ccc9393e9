/** Memory, tombstones and stalls of real nodes, in `/metrics`, INFO and `kvnode status`. */
import { beforeAll, describe, expect, test } from "bun:test";
import packageJson from "../../package.json" with { type: "json" };
import { dial, redisNodes } from "../redis/nodes.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
const LIMIT = { MAX_MEMORY: "128MiB" };
const LIMIT_BYTES = 128 * 2 ** 20;
const VALUE = "v".repeat(500_000);

function fieldsOf(text: string, line: RegExp): Record<string, string> {
  return Object.fromEntries(text.matchAll(line).map(([, name, value]) => [name, value]));
}

async function metricsOf(node: GroupNode) {
  return fieldsOf((await nodes.ask(node, "GET /metrics")).text, /^(\w+) (\S+)$/gm);
}

async function infoOf(node: GroupNode) {
  using wire = dial(node);
  return fieldsOf(await wire.ask("INFO"), /^(\w+):(.*)\r$/gm);
}

function status({ url }: GroupNode, ...flags: string[]) {
  return runKvnode(["status", "--node", url, ...flags]);
}

test("status names Redis settings that differ, and an address that does not answer", async () => {
  const odd = { SENTINEL_NAME: "shop", REDIS_ADDRESS: `127.0.0.1:${freePort()}` };
  const [a] = await nodes.group((at) => (at === 1 ? odd : {}));
  const { stderr } = await status(a);
  expect(stderr).toContain("SENTINEL_NAME: mymaster at node1 and node3; shop at node2.");
  expect(stderr).toContain(`are sent to ${odd.REDIS_ADDRESS} (node2), where no Redis port`);
  expect(stderr).toContain("KVNODE_REDIS_ADDRESS for kvnode redis-server");
});

describe("a group", () => {
  let leader: GroupNode;
  let follower: GroupNode;

  beforeAll(async () => {
    ({ leader, follower } = await nodes.pair({ ...LIMIT, WRITE_QUORUM: "0" }));
  });

  test("shows the release of each node", async () => {
    const { version } = packageJson;
    const lines = (await status(leader)).stdout.trimEnd().split("\n");
    const lastColumn = lines.slice(-3).map((line) => line.split(" ").at(-1));
    expect(lastColumn).toEqual(["RELEASE", version, version]);
    const { nodes } = JSON.parse((await status(leader, "--json")).stdout);
    expect(nodes).toMatchObject([{ release: version }, { release: version }]);
  });

  test("shows a stall of 100 ms", async () => {
    const stalledSeconds = async () =>
      Number((await metricsOf(follower)).kvnode_event_loop_stalled_seconds_total);
    const before = await stalledSeconds();
    follower.kill("SIGSTOP");
    // This is the fault itself, not a wait for a condition.
    await Bun.sleep(105);
    follower.kill("SIGCONT");
    await waitUntil(async () => (await stalledSeconds()) > before, { what: "the stall to count" });
    expect(Number((await infoOf(follower)).kvnode_longest_stall_usec)).toBeGreaterThan(99_999);
    await waitUntil(() => logged(follower, "node.stalled").length > 0, { what: "a log line" });
    expect((await status(leader)).stdout).toMatch(/^follower +\d+% of 128 MiB .* m?s +\S+$/m);
  });

  test("shows the tombstones that it keeps for a node that is down", async () => {
    await follower.stop("SIGKILL");
    using wire = dial(leader);
    await wire.oneByOne(["MSET a 1 b 2", "DEL a b"]);
    const metrics = await metricsOf(leader);
    expect(metrics).toMatchObject({ kvnode_tombstones: "2", kvnode_catching_up: "0" });
    expect((await infoOf(leader)).kvnode_tombstone_bytes).toBe(metrics.kvnode_tombstone_bytes);
    expect((await status(leader)).stdout).toMatch(/ 2 \(\d+ B\) /);
  });

  test("shows that it is full and refuses writes", async () => {
    using wire = dial(leader);
    for (let key = 0; !(await wire.ask(["SET", `${key}`, VALUE])).startsWith("-OOM"); key++);
    const metrics = await metricsOf(leader);
    expect(metrics).toMatchObject({
      kvnode_memory_limit_bytes: `${LIMIT_BYTES}`,
      kvnode_memory_full: "1",
      kvnode_out_of_memory_total: "1",
    });
    expect(await infoOf(leader)).toMatchObject({
      used_memory: metrics.kvnode_memory_used_bytes,
      maxmemory: `${LIMIT_BYTES}`,
      maxmemory_policy: "noeviction",
      errorstat_OOM: "count=1",
    });
    const { stdout, stderr } = await status(leader);
    expect(stdout).toMatch(/^leader +100% of 128 MiB .* 0 +1 +- +no disk /m);
    expect(stdout.split("\n").filter(({ length }) => length > 100)).toEqual([]);
    expect(stderr).toContain("MAX_MEMORY is reached, so writes that add data are refused.");
    const json = JSON.parse((await status(leader, "--json")).stdout);
    expect(json.nodes).toMatchObject([{ memory: { full: true } }, { memory: null }]);
    expect(json.notes[0].message).toContain("MAX_MEMORY is reached");
  });
});

test("a partitioned cluster shows evictions, disks and stalls", async () => {
  const ofWorker = () => ({ ...LIMIT, EVICTION: "expiring", DATA_DIR: directory() });
  const { controller, workers } = await nodes.cluster(directory(), {}, ofWorker);
  using wire = dial(workers[0]);
  let key = 0;
  const evicting = async () => {
    await wire.ask(["SET", `{one}${key++}`, VALUE, "EX", "1000"]);
    const infos = await Promise.all(workers.map(infoOf));
    return workers.find((_, at) => infos[at]?.evicted_keys !== "0");
  };
  const primary = await waitUntil(evicting, { what: "an eviction", intervalMs: 0 });
  const info = await infoOf(primary);
  expect(info).toMatchObject({ maxmemory_policy: "volatile-ttl", kvnode_disk_slow: "0" });
  expect(await metricsOf(primary)).toMatchObject({
    kvnode_evicted_keys_total: info.evicted_keys,
    kvnode_storage_slow: "0",
    kvnode_rebuilding: "0",
    kvnode_rolled_back: "0",
  });
  expect(await metricsOf(controller)).toHaveProperty("kvnode_event_loop_stalls_total");
  const { stdout, stderr } = await status(controller);
  expect(stdout.match(/^w\d +\d+% of 128 MiB .* ms /gm)).toHaveLength(3);
  expect(stderr).toContain("keys with a TTL are evicted");
  const json = JSON.parse((await status(workers[1], "--json")).stdout);
  expect(json.workers[0]).toMatchObject({ id: "w1", memory: { limitBytes: LIMIT_BYTES } });
});
