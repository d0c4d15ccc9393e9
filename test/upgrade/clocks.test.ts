/** A directory of `kvnode redis-server` is upgraded while the wall clock jumps. */
import { describe, expect, test } from "bun:test";
import { readMs } from "#base/text/duration.ts";
import { hasMovableClock, MovableClock } from "../support/faults/movable-clock.ts";
import { call } from "../support/http/call.ts";
import { type Server, start } from "../support/processes/beside-files.ts";
import { freePort, HOST } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { commandOf, PREVIOUS, type Release, since, useReleases } from "./releases.ts";

const HOUR_MS = 3_600_000;
const MONTH_MS = 30 * 24 * HOUR_MS;

const newDirectory = temporaryDirectories(FAST_ROOT);
const isAvailable = hasMovableClock() && useReleases(since("0.9"));
/** The releases whose TTLs follow the wall clock on a single node. */
const VERSIONS = byTier({ all: [PREVIOUS], long: since("1.0.0-rc.1") });

/** Resolves to the expiry time of the key and of the field. */
async function write(server: Server): Promise<number> {
  const atMs = Date.now() + 24 * HOUR_MS;
  await server.ask(`SET key 1 PXAT ${atMs}`);
  await server.ask("HSET hash field 1");
  await server.ask(`HPEXPIREAT hash ${atMs} FIELDS 1 field`);
  return atMs;
}

/** Release 0.9 measures the origin, so a pause during its start shifts the times that it shows. */
async function expectTimes(server: Server, atMs: number, slackMs = 0): Promise<void> {
  for (const command of ["PEXPIRETIME key", "HPEXPIRETIME hash FIELDS 1 field"]) {
    expect(Number(await server.ask(command))).toBeWithin(atMs - slackMs, atMs + slackMs + 1);
  }
}

describe.if(isAvailable).each(VERSIONS)("a directory of %s", (version) => {
  const STEPS = byTier<[number, NodeJS.Signals][]>({
    all: [[-MONTH_MS, "SIGTERM"]],
    long: [
      [-MONTH_MS, "SIGTERM"],
      [-MONTH_MS, "SIGKILL"],
      [8 * HOUR_MS, "SIGTERM"],
      [8 * HOUR_MS, "SIGKILL"],
    ],
  });

  test.each(STEPS)("has the same times after a step of %d ms and %s", async (stepMs, signal) => {
    using clock = new MovableClock();
    const [directory, port] = [newDirectory(), freePort()];
    const env = { ...clock.env, KVNODE_PORT: `${port}` };
    await using old = await start(directory, [], { env, command: commandOf(version) });
    const atMs = await write(old);
    clock.setOffset(stepMs);
    // A write is acknowledged only after the step that it has met is stored.
    if (signal === "SIGKILL") await old.ask("SET other 1 EX 1000");
    await old.stop(signal);

    await using node = await start(directory, [], { env });
    await expectTimes(node, atMs);
    const { text } = await call("GET", `http://${HOST}:${port}/backup`);
    expect(Number(text.match(/"unixMs":(\d+)/)?.[1])).toBe(atMs);
    await node.stop(signal);
    clock.setOffset(0);
    await using again = await start(directory, [], { env });
    await expectTimes(again, atMs);
  });
});

/** The releases that have used a directory, of which the first has a clock with a late origin. */
const HISTORIES = byTier<[Release[], NodeJS.Signals][]>({
  all: [[["0.9"], "SIGTERM"]],
  long: [
    [["0.9"], "SIGTERM"],
    [["0.9"], "SIGKILL"],
    [["0.9", "1.0.0-rc.2"], "SIGKILL"],
    [["0.9", PREVIOUS], "SIGKILL"],
  ],
});

test.if(isAvailable).each(HISTORIES)(
  "a directory of %j keeps Unix times through a late boot after %s, like a new one",
  async (history, signal) => {
    using clock = new MovableClock();
    const [directory, { env }] = [newDirectory(), clock];
    let atMs: number | undefined;
    for (const version of history) {
      await using old = await start(directory, [], { command: commandOf(version) });
      atMs ??= await write(old);
      await old.stop(signal);
    }

    clock.setOffset(-MONTH_MS);
    await using late = await start(directory, [], { env });
    await expectTimes(late, atMs as number, 10);
    await late.ask(`SET token 1 PXAT ${Date.now() + HOUR_MS}`);
    await late.ask(`SET local 1 PXAT ${clock.now() + HOUR_MS}`);
    expect(await late.ask("TTL local")).toBeWithin(3_500, 3_601);
    await late.stop(signal);

    clock.setOffset(0);
    await using node = await start(directory, [], { env });
    await expectTimes(node, atMs as number, 10);
    expect(await node.ask("TTL token")).toBeWithin(3_500, 3_601);
    expect(await node.ask("EXISTS local")).toBe(0);
    clock.setOffset(25 * HOUR_MS);
    expect(await node.ask("EXISTS key token")).toBe(0);
  },
);

describe.if(isAvailable && LONG_SUITE)("a single node", () => {
  test("gains its first peer, and then no step ends a TTL", async () => {
    using clock = new MovableClock();
    const [address, peer] = [`${HOST}:${freePort()}`, `${HOST}:${freePort()}`];
    const portOf = (url: string) => url.slice(HOST.length + 1);
    const env = { ...clock.env, KVNODE_PORT: portOf(address), KVNODE_ADDRESS: address };
    await using node = await start(newDirectory(), [], { env });
    const atMs = await write(node);
    clock.setOffset(-HOUR_MS);
    const settings = { ROLE: "follower", PORT: portOf(peer), DATA_DIR: newDirectory() };
    const follower = startKvnode(["serve"], { env: settings });
    try {
      await follower.until(() => follower.stdout().includes("node.started"));
      const added = await runKvnode(["member", "add", peer, "--node", address]);
      expect(added).toMatchObject({ code: 0 });
      await expectTimes(node, atMs);
      clock.setOffset(MONTH_MS);
      await node.ask("SET after 1 EX 1000");
      const read = (key: string) => call("GET", `http://${peer}/kv/${key}`);
      await waitUntil(async () => (await read("after")).status === 200, { what: "replication" });
      const leftMs = readMs((await read("key")).body.ttl);
      expect(leftMs).toBeWithin(25 * HOUR_MS - 60_000, 25 * HOUR_MS + 2_000);
      expect(await node.ask("TTL key")).toBeWithin(25 * 3_600 - 60, 25 * 3_600 + 1);
    } finally {
      await follower.stop("SIGKILL");
    }
  });
});
