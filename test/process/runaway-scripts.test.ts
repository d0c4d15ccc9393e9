/** Many clients send endless scripts at once, for several times FAILOVER_TIMEOUT. */
import { expect, test } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { times } from "../redis/wire.ts";
import { backgroundPause } from "../support/runner/background-pause.ts";
import { byTier } from "../support/runner/tier.ts";

const { nodes } = redisNodes();
const ENDLESS = "redis.call('set', KEYS[1], 1) while true do pcall(string.rep, 'x', 1e6) end";

test("runaway scripts cause no election, and other clients are still served", async () => {
  // Back to back, these scripts would silence the leader for 10 s or more.
  const group = await nodes.group({ FAILOVER_TIMEOUT: "5s", REPLICATION_TIMEOUT: "6s" });
  const epochs = () =>
    Promise.all(group.map(async (node) => (await nodes.ask(node, "GET /status")).body.epoch));
  const before = await epochs();
  let isOver = false;
  const replies = Promise.all(
    times(byTier({ all: 20, long: 40 }), async (client) => {
      using wire = dial(group[0]);
      return await wire.ask(["EVAL", ENDLESS, "1", `runaway${client}`]);
    }),
  ).finally(() => {
    isOver = true;
  });
  using wire = dial(group[1]);
  let increments = 0;
  while (!isOver) {
    expect(await wire.ask("INCR n")).toBe(`:${++increments}\r\n`);
    await backgroundPause(10);
  }
  for (const reply of await replies) {
    expect(reply).toMatch(/^-(ERR The script took more than 500ms|TRYAGAIN The leader is busy)/);
  }
  expect(await wire.ask("KEYS runaway*")).toBe("*0\r\n");
  expect(await epochs()).toEqual(before);
});
