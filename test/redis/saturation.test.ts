/** Background work ends, and keeps its bounds, beside clients that leave it no idle time. */
import { expect, test } from "bun:test";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { type GroupNode, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { OK, times } from "./wire.ts";

const MIB = 2 ** 20;
const KEYS = 100_000;
const SATURATED_MS = 10 * 60_000;
/** Ends a test that hangs. */
const HANG_MS = 10 * 60_000;
const MAX_MEMORY_MIB = 512;

const { nodes } = redisNodes();
nodes.endWith("each test");
const onDisk = temporaryDirectories();

/** Writes the keys as one batch, which a backup must not split. */
async function fill(node: GroupNode): Promise<void> {
  using wire = dial(node);
  const pairs = times(KEYS, (index) => [`lasting:${index}`, "value"]);
  expect(await wire.ask(["MSET", ...pairs.flat()])).toBe(OK);
}

async function kvnode(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvnode(args);
  expect({ code, stderr: code === 0 ? "" : stderr }).toEqual({ code: 0, stderr: "" });
  return stdout;
}

/** Returns the number of entries in a verified backup. */
async function backUp(node: GroupNode): Promise<number> {
  const file = join(onDisk(), "all.kvbackup");
  await kvnode("backup", file, "--node", node.url);
  return JSON.parse(await kvnode("restore", "--verify", file, "--json")).entries;
}

async function measure(node: GroupNode) {
  const { text } = await nodes.ask(node, "GET /metrics");
  const metric = (name: string) => Number(new RegExp(`^${name} (.+)$`, "m").exec(text)?.[1]);
  const directory = node.env.DATA_DIR as string;
  const logs = readdirSync(directory).filter((name) => /log-|-wal$/.test(name));
  return {
    keys: metric("kvnode_keys"),
    tombstones: metric("kvnode_tombstones"),
    residentMib: metric("process_resident_memory_bytes") / MIB,
    logMib: logs.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0) / MIB,
  };
}

type Sample = Awaited<ReturnType<typeof measure>>;

test.if(has("redis-benchmark"))(
  "under ten minutes of saturation, backups end and nothing piles up",
  async () => {
    const node = await nodes.alone({ DATA_DIR: onDisk(), MAX_MEMORY: `${MAX_MEMORY_MIB}MiB` });
    await fill(node);
    const load = `-p ${portOf(node)} -n 2000000000 -r 1000000000 -c 50 -P 16 -q`;
    const clients = startKvnode(`${load} SET brief:__rand_int__ value PX 1000`.split(" "), {
      command: ["redis-benchmark"],
    });
    const endMs = performance.now() + SATURATED_MS;
    const samples: Sample[] = [];
    const sample = async () => {
      for (; performance.now() < endMs; await Bun.sleep(1_000)) samples.push(await measure(node));
    };
    const backUpRepeatedly = async () => {
      while (performance.now() < endMs) expect(await backUp(node)).toBeGreaterThanOrEqual(KEYS);
    };
    await Promise.all([sample(), backUpRepeatedly()]);
    // It would have exited at its first refused write.
    expect(clients.ended()).toBeUndefined();
    await clients.stop();

    const peak = (field: keyof Sample, among = samples) =>
      Math.max(...among.map((each) => each[field]));
    const third = Math.floor(samples.length / 3);
    const [early, late] = [samples.slice(0, third), samples.slice(-third)];
    for (const field of ["keys", "tombstones", "logMib"] as const) {
      // Steady growth would triple it.
      expect(peak(field, late), field).toBeLessThanOrEqual(2 * peak(field, early));
    }
    expect(peak("residentMib")).toBeLessThanOrEqual(1.25 * MAX_MEMORY_MIB + 64);
  },
  SATURATED_MS + HANG_MS,
);

test(
  "ten backups and ten checks at once end at a follower, with values of 16 MiB",
  async () => {
    const { leader, follower } = await nodes.pair({ MAX_MEMORY: "8GiB" });
    await fill(leader);
    using wire = dial(follower);
    const large = times(3, (index) => ["SET", `large:${index}`, String(index).repeat(16 * MIB)]);
    expect(await wire.oneByOne(large)).toEqual([OK, OK, OK]);
    const check = () => kvnode("check", "--wait", "30s", "--node", follower.url);
    const work = Promise.all([...times(10, () => backUp(follower)), ...times(10, check)]);
    // Keeps the pacer resting.
    while (Bun.peek.status(work) === "pending") {
      expect(await wire.ask("INCRBY counter 0")).toBe(":0\r\n");
      await Bun.sleep(5);
    }
    expect((await work).slice(0, 10)).toEqual(times(10, () => KEYS + large.length + 1));
  },
  HANG_MS,
);
