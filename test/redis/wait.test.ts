/** What WAIT and WAITAOF count among real nodes, also in scripts. */
import { expect, test } from "bun:test";
import { stopAll } from "../support/processes/kvnode-process.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { OK, times } from "./wire.ts";

const { nodes, directory } = redisNodes();
const NO_DISK = /^-ERR WAITAOF cannot be used when numlocal is set/;

const counts = (local: number, followers: number) => `*2\r\n:${local}\r\n:${followers}\r\n`;
const onDisk = () => ({ DATA_DIR: directory() });

nodes.endWith("each test");

test("WAITAOF counts only the nodes that have the writes on a disk", async () => {
  const env = { ...PATIENT, WRITE_QUORUM: "0", MIN_DELAY: "20ms", READ_LEVEL: "local" };
  const durable = nodes.start({ ...env, ...onDisk(), ROLE: "follower" });
  const inMemory = nodes.start({ ...env, ROLE: "follower" });
  const leader = nodes.start({ ...env, ...onDisk(), FOLLOWERS: `${inMemory.url},${durable.url}` });
  await nodes.ready(leader, durable, inMemory);
  using reader = dial(durable);
  for (const [at, node] of [leader, durable, inMemory].entries()) {
    using wire = dial(node);
    expect(await wire.pipelined([`SET k${at} 1`, "WAITAOF 0 1 0"])).toEqual([OK, counts(1, 1)]);
    expect(await reader.ask(`EXISTS k${at}`)).toBe(":1\r\n");
    expect(await wire.ask("WAIT 2 0")).toBe(":2\r\n");
    expect(await wire.ask("WAITAOF 1 0 0")).toMatch(node === inMemory ? NO_DISK : counts(1, 1));
    expect(await wire.ask("WAITAOF 0 2 1")).toBeOneOf([counts(0, 0), counts(1, 1)]);
    const queued = await wire.pipelined(["MULTI", "WAITAOF 0 9 0", "EXEC"]);
    expect(queued.pop()).toBe(`*1\r\n${counts(1, 1)}`);
    const script = "return {redis.call('WAIT', 9, 0), redis.call('WAITAOF', 1, 9, 0)}";
    // The leader may have just committed a write of its own, which no follower has yet.
    const expected = `*2\r\n:2\r\n${counts(1, 1)}`;
    await waitUntil(async () => (await wire.ask(["EVAL", script, "0"])) === expected);
  }
});

test("a follower's disk does not stand in for the leader's", async () => {
  const follower = nodes.start({ ...PATIENT, ...onDisk(), ROLE: "follower" });
  await nodes.ready(nodes.start({ ...PATIENT, FOLLOWERS: follower.url }), follower);
  using wire = dial(follower);
  expect(await wire.pipelined(["SET k 1", "WAITAOF 0 1 0"])).toEqual([OK, counts(0, 1)]);
  expect(await wire.ask("WAITAOF 1 9 0")).toMatch(NO_DISK);
});

test("WAITAOF covers writes and flushes in all partitions", async () => {
  const { workers } = await nodes.cluster(directory(), {}, onDisk);
  for (const writes of [[], times(20, (at) => `SET k${at} 1`), ["FLUSHALL"]]) {
    using wire = dial(workers[0]);
    expect((await wire.pipelined([...writes, "WAITAOF 1 1 0"])).pop()).toBe(counts(1, 1));
  }
});

test("WAIT at a worker covers flushes, libraries, CONFIG SET and blocking pops", async () => {
  const delayMs = 150;
  const { workers } = await nodes.cluster(directory(), { WRITE_QUORUM: "1" }, () => ({
    MIN_DELAY: `${delayMs}ms`,
  }));
  const library = "#!lua name=waited\nredis.register_function('f', function() end)";
  using other = dial(workers[0]);
  await other.oneByOne(["RPUSH jobs 1 2", "WAIT 1 0"]);
  for (const write of [
    ["FUNCTION", "LOAD", library],
    "CONFIG SET notify-keyspace-events KEA",
    "BLPOP jobs 0",
    "FLUSHDB",
  ]) {
    using wire = dial(workers[0]);
    const sentAtMs = performance.now();
    expect((await wire.pipelined([write, "WAIT 1 0"]))[1]).toBe(":1\r\n");
    expect(performance.now() - sentAtMs).toBeGreaterThanOrEqual(delayMs);
  }
});

test("a follower that is gone, or lacks an indeterminate write, is not counted", async () => {
  const env = { ...PATIENT, WRITE_QUORUM: "2", REPLICATION_TIMEOUT: "1s" };
  const [near, far] = [0, 1].map(() => nodes.start({ ...env, ROLE: "follower" }));
  const leader = nodes.start({ ...env, FOLLOWERS: `${near!.url},${far!.url}` });
  await nodes.ready(leader, near!, far!);
  using wire = dial(leader);
  using earlier = dial(near!);
  const write = (at: typeof wire) => waitUntil(async () => (await at.ask("SET k 1")) === OK);
  far!.kill("SIGSTOP");
  expect(await wire.ask("SET k 2")).toStartWith("-INDETERMINATE");
  far!.kill("SIGCONT");
  await write(wire);
  const none = await wire.oneByOne(["WAIT 2 0", "GET k", "WAITAOF 0 2 0"]);
  expect(none).toEqual([":0\r\n", "$1\r\n1\r\n", counts(0, 0)]);
  for (const at of [wire, earlier]) {
    await waitUntil(async () => (await at.pipelined(["SET k 3", "WAIT 2 0"]))[1] === ":2\r\n");
  }
  const waiting = earlier.ask("WAIT 3 0");
  await stopAll([far!], "SIGKILL");
  await waitUntil(async () => (await wire.ask("WAIT 2 1")) === ":1\r\n");
  using admin = dial(near!);
  const id = /id=(\d+) .* flags=b /.exec(await admin.ask("CLIENT LIST"))?.[1];
  expect(await admin.ask(`CLIENT UNBLOCK ${id} ERROR`)).toBe(":1\r\n");
  expect(await waiting).toStartWith("-UNBLOCKED");
  await waitUntil(async () => (await earlier.ask("WAIT 1 1")) === ":1\r\n");
});
