/** Reads at a follower see the writes of all connections, unless the client asks for less. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times } from "./wire.ts";

const { nodes } = redisNodes();

const NIL = "$-1\r\n";

let leader: GroupNode;
let follower: GroupNode;
/** A follower with READ_LEVEL=local. */
let local: GroupNode;

beforeAll(async () => {
  follower = nodes.start({ ROLE: "follower" });
  local = nodes.start({ ROLE: "follower", READ_LEVEL: "local" });
  leader = nodes.start({ FOLLOWERS: `${follower.url},${local.url}`, WRITE_QUORUM: "0" });
  await nodes.ready(leader, follower, local);
});

/** Delays each later write by this long on its way to the followers. */
async function delayWrites(delay: string): Promise<void> {
  const body = JSON.stringify({ minDelay: delay, maxDelay: delay });
  expect((await fetch(`${leader.url}/config`, { method: "PATCH", body })).status).toBe(200);
}

/** Writes a new key at the leader before each kind of read at the follower. */
async function expectEveryReadToSeeWrites(prefix: string): Promise<void> {
  using writer = dial(leader);
  using reader = dial(follower);
  const reads = ["GET @", "MGET @ none", "EXISTS @", "TYPE @", "STRLEN @", "KEYS @"];
  for (const [index, read] of [...reads, "SCAN 0 MATCH @", "DBSIZE"].entries()) {
    const key = `${prefix}${index}`;
    const line = read.replace("@", key);
    expect(await writer.ask(`SET ${key} value`)).toBe(OK);
    expect([line, await reader.ask(line)]).toEqual([line, await writer.ask(line)]);
  }
}

describe("a follower that lags slightly", () => {
  beforeAll(() => delayWrites("20ms"));

  test("shows every acknowledged write to every connection", () =>
    expectEveryReadToSeeWrites("near"));

  test("does not answer a command by the barrier of an earlier one", async () => {
    using writer = dial(leader);
    using reader = dial(follower);
    for (let round = 1; round <= 5; round++) {
      await writer.ask(`SET streamed ${round}`);
      await reader.send(encode("GET streamed"));
    }
    for (let round = 1; round <= 5; round++) {
      expect(Number((await reader.reply()).split("\r\n")[1])).toBeGreaterThanOrEqual(round);
    }
  });

  test("shows a pipeline its own writes", async () => {
    using wire = dial(follower);
    // PING keeps the second read out of the transaction of the write.
    const replies = await wire.pipelined(["GET own", "SET own 1", "PING", "GET own"]);
    expect(replies).toEqual([NIL, OK, "+PONG\r\n", bulk("1")]);
  });

  test("never shows a key that has expired at the leader", async () => {
    using writer = dial(leader);
    using reader = dial(follower);
    await writer.ask("SET brief 1 PX 60");
    await waitUntil(async () => (await writer.ask("GET brief")) === NIL, { what: "the expiry" });
    expect(await reader.pipelined(["GET brief", "KEYS brief"])).toEqual([NIL, "*0\r\n"]);
    // DBSIZE counts the key until it is deleted, which must not happen during a later test.
    await writer.oneByOne(["SET brief 1", "DEL brief"]);
  });
});

describe("a follower that lags far behind", () => {
  test("still shows every acknowledged write", async () => {
    await delayWrites("300ms");
    await expectEveryReadToSeeWrites("far");
  });

  test("answers from its own replica after READONLY, until READWRITE or RESET", async () => {
    await delayWrites("60s");
    using writer = dial(leader);
    using reader = dial(follower);
    await writer.ask("SET late 1");
    for (const undo of ["READWRITE", "RESET"]) {
      const replies = await reader.pipelined([
        "READONLY",
        "GET late",
        "KEYS late",
        undo,
        "GET late",
      ]);
      expect(replies.toSpliced(3, 1)).toEqual([OK, NIL, "*0\r\n", bulk("1")]);
    }
    const own = await reader.oneByOne(["READONLY", "SET mine 1", "GET mine"]);
    expect(own).toEqual([OK, OK, bulk("1")]);
  });

  test("answers from its own replica with READ_LEVEL=local", async () => {
    using writer = dial(leader);
    using reader = dial(local);
    await writer.ask("SET unseen 1");
    expect(await reader.oneByOne(["GET unseen", "READWRITE", "GET unseen"])).toEqual([
      NIL,
      OK,
      NIL,
    ]);
  });
});

test("a follower waits for its leader after a pause, and fails reads without one", async () => {
  const pair = await nodes.pair({ REPLICATION_TIMEOUT: "1s" });
  using writer = dial(pair.leader);
  using reader = dial(pair.follower);
  await writer.oneByOne(["SET kept 1", "HSET session user 1"]);
  const lowered = { method: "PATCH", body: JSON.stringify({ writeQuorum: 0 }) };
  expect((await fetch(`${pair.leader.url}/config`, lowered)).status).toBe(200);
  pair.follower.kill("SIGSTOP");
  const isDropped = async () => (await writer.ask("INFO replication")).includes("slaves:0");
  await waitUntil(isDropped, { what: "the leader to close the link" });
  await writer.ask("DEL session");
  const reads = ["EXISTS session", "HLEN session", "KEYS s*", "DBSIZE"];
  await reader.send(reads.map((line) => encode(line)).join(""));
  pair.follower.kill("SIGCONT");
  for (const line of reads) expect(await reader.reply()).toBe(await writer.ask(line));

  pair.leader.kill("SIGSTOP");
  const waiting = reader.pipelined(times(16, () => "GET kept"));
  using other = dial(pair.follower);
  await other.ask("PING");
  pair.leader.kill("SIGKILL");
  expect(await other.ask("XREAD BLOCK 1 STREAMS events 0")).toStartWith("-TRYAGAIN");
  for (const reply of await waiting) expect(reply).toMatch(/^-TRYAGAIN/);
  const local = await reader.oneByOne(["READONLY", "GET kept", "DBSIZE"]);
  expect(local).toEqual([OK, bulk("1"), ":1\r\n"]);
});
