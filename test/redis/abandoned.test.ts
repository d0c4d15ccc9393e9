/** Writes whose clients leave while a real node is frozen. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { portOf, redisNodes } from "./nodes.ts";
import { bulk, encode, type Line, OK, times, Wire } from "./wire.ts";

const { nodes } = redisNodes();
/** A freeze counts once it has lasted for a second. */
const FREEZE_MS = 1_200;
const PUT = 'PUT /kv/key HTTP/1.1\r\nHost: node\r\nContent-Length: 15\r\n\r\n{"value":"old"}';
const ABANDONED: Line[][] = [
  ["BLPOP jobs 0"],
  ["SET key old"],
  ["LPOP jobs", "SELECT 0", "LPOP jobs", "SELECT 0", "SET lock old NX"],
  ["MULTI", "SET key old", "EXEC"],
  [["EVAL", "redis.call('set', KEYS[1], 'old')", "1", "key"]],
  ["FLUSHALL"],
  // The end of this connection waits behind more than the node's machine buffers.
  times(10_000, () => `SET key ${"old".repeat(30)}`),
];

async function connect(stack: DisposableStack, node: GroupNode, { overHttp = false } = {}) {
  const tls = node.env.TLS_CERT ? { ca: nodes.credentials.authority.cert } : undefined;
  const wire = stack.use(new Wire(overHttp ? Number(node.env.PORT) : portOf(node), tls));
  await wire.send(overHttp ? "HEAD /health HTTP/1.1\r\nHost: node\r\n\r\n" : "PING\r\n");
  await wire.reply();
  return wire;
}

describe.each(["TCP", "TLS"])("over %s", (transport) => {
  let group: GroupNode[];

  beforeAll(async () => {
    const tls = transport === "TLS" && nodes.credentials.tls;
    group = await nodes.group({ ...tls, FAILOVER_TIMEOUT: "2s" });
  });

  async function roles() {
    await nodes.ready(...group);
    await nodes.upgraded(...group);
    const leader = await nodes.leaderAmong(group);
    const [follower, other] = group.filter((node) => node !== leader) as [GroupNode, GroupNode];
    return { leader, follower, other };
  }

  test.each(["follower", "leader"] as const)(
    "a resumed %s drops abandoned writes",
    async (role) => {
      const { [role]: frozen, other } = await roles();
      using stack = new DisposableStack();
      const current = await connect(stack, other);
      const patient = await connect(stack, frozen);
      const leaving = await Promise.all(ABANDONED.map(() => connect(stack, frozen)));
      const http = await connect(stack, frozen, { overHttp: true });
      await current.ask("FLUSHALL");

      frozen.kill("SIGSTOP");
      for (const [at, lines] of ABANDONED.entries()) {
        leaving[at]?.socket.end(lines.map(encode).join(""));
      }
      http.socket.end(PUT);
      const waited = patient.pipelined(["SET first 1", "SELECT 0", "INCR patient"]);
      await Bun.sleep(FREEZE_MS);
      expect(await current.pipelined(["SET key new", "RPUSH jobs a b c"])).toEqual([OK, ":3\r\n"]);
      frozen.kill("SIGCONT");

      const [blocked, ...replies] = await Promise.all(leaving.map((wire) => wire.rest()));
      expect(blocked).toBe("");
      // A leader may start a write before it learns that it was deposed.
      const failed = role === "leader" ? /^-(TRYAGAIN|INDETERMINATE) /m : /^-TRYAGAIN /m;
      for (const reply of replies) expect(reply).toMatch(failed);
      expect((await waited).at(-1)).toBe(":1\r\n");
      const state = await current.pipelined(["GET key", "LLEN jobs", "EXISTS lock"]);
      expect(state).toEqual([bulk("new"), ":3\r\n", ":0\r\n"]);

      const later = await connect(stack, frozen);
      later.socket.end(encode("SET later 1"));
      expect(await later.rest()).toBe(OK);
    },
  );
});

test("a leader that keeps its epoch, and a healthy follower, run what they find", async () => {
  const { leader, follower } = await nodes.pair();
  using stack = new DisposableStack();
  const reader = await connect(stack, leader);
  const atFollower = await connect(stack, follower);
  atFollower.socket.end(["INCR count", "SELECT 0", "INCR count"].map(encode).join(""));
  expect(await atFollower.rest()).toBe(`:1\r\n${OK}:2\r\n`);

  const atLeader = await connect(stack, leader);
  const http = await connect(stack, leader, { overHttp: true });
  leader.kill("SIGSTOP");
  atLeader.socket.end(encode("INCR count"));
  http.socket.end(PUT);
  await Bun.sleep(FREEZE_MS);
  leader.kill("SIGCONT");
  expect(await atLeader.rest()).toBe(":3\r\n");
  await waitUntil(async () => (await reader.ask("GET key")) === bulk("old"), { what: "the PUT" });
});
