/** Absolute and very distant expiry times. */
import { beforeAll, expect, test } from "bun:test";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { dial, hasRedis, redisNodes } from "./nodes.ts";
import { OK, Wire } from "./wire.ts";

const { nodes } = redisNodes();
let pair: Awaited<ReturnType<typeof nodes.pair>>;

beforeAll(async () => {
  pair = await nodes.pair();
  await nodes.upgraded(pair.leader, pair.follower);
});

const ABSOLUTE = `SET k 1 PXAT @000|SET k 1 EXAT @|PEXPIREAT k @000|EXPIREAT k @ GT|GETEX k EXAT @
GETEX k PXAT @000|EVAL redis.call('EXPIREAT','k','@') 0`.split(/[|\n]/);

test.each(["leader", "follower"] as const)("a time set at the %s is exact", async (role) => {
  using wire = dial(pair[role]);
  for (const [at, line] of [...ABSOLUTE, ...ABSOLUTE].entries()) {
    const time = 4_000_000_000 + at;
    await wire.ask(line.replace("@", `${time}`));
    const asked = ["PEXPIRETIME k", `EXPIREAT k ${time} GT`, `EXPIREAT k ${time} LT`];
    expect(await wire.oneByOne(asked), line).toEqual([`:${time}000\r\n`, ":0\r\n", ":0\r\n"]);
  }
});

test("a time beyond the longest TTL is stored as that", async () => {
  using wire = dial(pair.follower);
  // The second time is small enough to reach the leader.
  for (const time of [`EXAT ${Date.now()}`, `PXAT ${2 ** 48}`]) {
    expect(await wire.ask(`SET far 1 ${time}`)).toBe(OK);
    expect(Number((await wire.ask("PTTL far")).slice(1)) / TTL_MS_MAX).toBeCloseTo(1, 6);
  }
});

const ALL = `SET k 1 EX @|SET k 1 PX @|SET k 1 EXAT @|SET k 1 PXAT @|SETEX k @ 1|PSETEX k @ 1
GETEX k EX @|GETEX k PXAT @|EXPIRE k @|PEXPIRE k @|EXPIREAT k @|PEXPIREAT k @ LT`.split(/[|\n]/);

test.if(hasRedis())("the same times as in Redis are accepted", async () => {
  const limit = 2n ** 63n;
  const edges = [limit, limit - 1n, limit - 10n ** 13n, limit / 1000n, limit / 1000n + 1n];
  const lines = [...edges, ...edges.map((edge) => -edge), 10n ** 15n].flatMap((time) =>
    ALL.flatMap((line) => ["SET k 0", line.replace("@", `${time}`), "PERSIST k"]),
  );
  const repliesOf = async (wire: Wire) =>
    (await wire.pipelined(lines)).map((reply, at) => `${lines[at]}: ${reply}`);
  using wire = dial(pair.follower);
  using redis = new Wire(await nodes.reference());
  expect(await repliesOf(wire)).toEqual(await repliesOf(redis));
});
