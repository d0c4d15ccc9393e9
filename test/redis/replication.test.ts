/** The guarantees that Redis clients get in a replicated group, including during failures. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK } from "./wire.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");

const numberIn = (reply: string) => Number(reply.split("\r\n")[1]);

describe("on a lagging follower", () => {
  let leader: GroupNode;
  let follower: GroupNode;

  nodes.endWith("this block");
  beforeAll(async () => {
    // Fresh reads would hide a failure to track what the connection has written.
    const env = { WRITE_QUORUM: "0", MIN_DELAY: "40ms", READ_LEVEL: "local" };
    // The last test waits for this timeout.
    ({ leader, follower } = await nodes.pair({ ...env, REPLICATION_TIMEOUT: "2s" }));
  });

  test("a connection reads what it has written", async () => {
    using wire = dial(follower);
    expect(await wire.oneByOne(["SET own 1", "GET own"])).toEqual([OK, bulk("1")]);
    expect(await wire.oneByOne(["INCR own", "GET own"])).toEqual([":2\r\n", bulk("2")]);
    expect(await wire.ask("KEYS own")).toBe(`*1\r\n${bulk("own")}`);
    expect(await wire.oneByOne(["DEL own", "EXISTS own"])).toEqual([":1\r\n", ":0\r\n"]);
  });

  test("a connection reads what it has watched, and WATCH notices EXPIRE", async () => {
    using wire = dial(follower);
    using other = dial(leader);
    await other.ask("SET watched 1");
    expect(await wire.oneByOne(["WATCH watched", "GET watched"])).toEqual([OK, bulk("1")]);
    await other.ask("EXPIRE watched 100");
    expect((await wire.pipelined(["MULTI", "INCR watched", "EXEC"])).pop()).toBe("*-1\r\n");
  });

  test("KEYS shows what a connection has watched", async () => {
    using wire = dial(follower);
    using other = dial(leader);
    await other.ask("SET listed 1");
    expect((await wire.oneByOne(["WATCH listed", "KEYS listed"])).pop()).toContain("listed");
  });

  test("WATCH detects an absent key being set and deleted, and ignores other keys", async () => {
    using other = dial(leader);
    for (const node of [leader, follower]) {
      using wire = dial(node);
      for (const [key, reply] of [
        ["passing", "*-1\r\n"],
        ["unrelated", `*1\r\n${OK}`],
      ]) {
        await wire.ask("WATCH passing");
        await other.oneByOne([`SET ${key} 1`, `DEL ${key}`]);
        expect((await wire.pipelined(["MULTI", "SET guarded 1", "EXEC"])).pop()).toBe(reply);
      }
    }
  });

  test("WAIT waits for more followers than the quorum", async () => {
    using wire = dial(leader);
    using other = dial(follower);
    expect(await wire.oneByOne(["SET waited 1", "WAIT 1 0"])).toEqual([OK, ":1\r\n"]);
    expect(await other.ask("GET waited")).toBe(bulk("1"));
    expect(await wire.ask("WAIT 2 100")).toBe(":1\r\n");
  });

  test("an expired lock can be acquired", async () => {
    using wire = dial(follower);
    expect(await wire.ask("SET lock a NX PX 30")).toBe(OK);
    await waitUntil(async () => (await wire.ask("EXISTS lock")) === ":0\r\n", {
      what: "the lock to expire",
    });
    expect(await wire.oneByOne(["SET lock b NX", "SET lock c NX"])).toEqual([OK, "$-1\r\n"]);
  });

  test("the remaining TTL never exceeds the TTL that was set", async () => {
    for (const node of [leader, follower]) {
      using wire = dial(node);
      for (let round = 0; round < (node === leader ? 20 : 2); round++) {
        const replies = await wire.oneByOne(["SET timed 1 EX 100", "DBSIZE", "GET timed"]);
        expect(replies[0]).toBe(OK);
        expect(Number((await wire.ask("PTTL timed")).slice(1))).toBeWithin(1, 100_001);
      }
    }
  });

  test("without a leader a write is refused, and the connection stays open", async () => {
    await leader.stop("SIGKILL");
    using wire = dial(follower);
    expect(await wire.ask("INCR orphan")).toStartWith("-TRYAGAIN ");
    expect(await wire.ask("EXISTS orphan")).toBe(":0\r\n");
  });
});

describe("in a group with automatic failover", () => {
  let group: [GroupNode, GroupNode, GroupNode];

  nodes.endWith("this block");
  beforeAll(async () => {
    group = await nodes.group({ WRITE_QUORUM: "1", FAILOVER_TIMEOUT: "1s" });
  });

  test("concurrent INCR and WATCH on all nodes lose no update", async () => {
    const count = async (node: GroupNode) => {
      using wire = dial(node);
      for (let step = 0; step < 20; step++) {
        await wire.ask("INCR steps");
        for (let reply: unknown = "*-1\r\n"; reply === "*-1\r\n";) {
          await wire.ask("WATCH steps");
          const next = numberIn(await wire.ask("GET steps")) + 1;
          reply = (await wire.pipelined(["MULTI", `SET steps ${next}`, "EXEC"])).pop();
        }
      }
    };
    await Promise.all(group.map(count));
    using wire = dial(group[1]);
    expect(await wire.ask("INCR steps")).toBe(":121\r\n");
  });

  test("acknowledged INCRs survive a killed leader, and refused ones are not applied", async () => {
    const count = async (node: GroupNode, index: number) => {
      using wire = dial(node);
      for (let [acknowledged, doubtful] = [0, 0]; acknowledged < 150;) {
        const asked = wire.ask(`INCR survivor${index}`);
        if (acknowledged === 50) group[0].kill("SIGKILL");
        const reply = await asked;
        expect(reply).toMatch(/^(:|-INDETERMINATE |-TRYAGAIN |-NOREPLICAS )/);
        if (reply.startsWith("-INDETERMINATE")) doubtful++;
        if (!reply.startsWith(":")) continue;
        expect(Number(reply.slice(1)) - ++acknowledged).toBeWithin(0, doubtful + 1);
      }
    };
    await Promise.all([...group.slice(1), ...group.slice(1)].map(count));
  });
});

test("a pending write is answered as indeterminate, even by a node that is stopping", async () => {
  const { leader, follower } = await nodes.pair({ REPLICATION_TIMEOUT: "700ms" });
  using wire = dial(leader);
  using other = dial(leader);
  expect(await wire.ask("INCR doubtful")).toBe(":1\r\n");
  follower.kill("SIGSTOP");
  await wire.send(encode("SET doubtful 1").repeat(2));
  await other.ask("PING");
  leader.kill("SIGTERM");
  expect(await wire.rest()).toMatch(/^(-INDETERMINATE .*\r\n){2}$/);
});

test("with too few followers a write gets NOREPLICAS, and is not applied", async () => {
  const { leader, follower } = await nodes.pair({ REPLICATION_TIMEOUT: "300ms" });
  follower.kill("SIGKILL");
  using wire = dial(leader);
  await waitUntil(async () => (await wire.ask("INFO")).includes("slaves:0"), { what: "the loss" });
  const writes = ["SET refused 1", "INCR refused"];
  for (const reply of [...(await wire.oneByOne(writes)), ...(await wire.pipelined(writes))]) {
    expect(reply).toStartWith("-NOREPLICAS ");
  }
  expect(await wire.ask("EXISTS refused")).toBe(":0\r\n");
});
