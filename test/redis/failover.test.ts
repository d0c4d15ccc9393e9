/** Clients of a surviving node, while real leaders are frozen and killed. */
import { expect, test } from "bun:test";
import { NO_LAG } from "../support/faults/lagging-follower.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { memberSettings } from "../support/processes/nodes.ts";
import { dial, redisNodes } from "./nodes.ts";
import { OK, times } from "./wire.ts";

const { nodes } = redisNodes();
const SCRIPT = "local n = redis.call('incr', KEYS[1]) redis.call('publish', 'news', n) return n";

/** Each kind of write increments its own key, and returns the reply that holds the new value. */
function counters(node: GroupNode, stack: DisposableStack) {
  const last = (...lines: (string | string[])[]) => {
    const wire = stack.use(dial(node));
    return async () => (await wire.pipelined(lines)).at(-1)?.replace("*1\r\n", "");
  };
  const overHttp = async () => {
    const body = JSON.stringify({ do: [{ add: "http", by: 1 }] });
    const text = await (await fetch(`${node.url}/batch`, { method: "POST", body })).text();
    return `:${JSON.parse(text).results?.[0].value ?? text}\r\n`;
  };
  return [
    last(["EVAL", SCRIPT, "1", "script"]),
    last("INCR command"),
    last("SET other 1", "RPUSH pipeline x"),
    last("MULTI", "HINCRBY multi n 1", "EXEC"),
    overHttp,
  ];
}

test("forwarded writes are applied once and get their replies, through two failovers", async () => {
  // The timeout is longer than the test, so only a new leader can end a call to the frozen one.
  const env = { FAILOVER_TIMEOUT: "2s", REPLICATION_TIMEOUT: "5m" };
  // The last quorum needs every survivor, so hundreds of writes in a row would wait for a lag.
  let alive = memberSettings(5).map((place) => nodes.start({ ...env, ...NO_LAG, ...place }));
  await nodes.ready(...alive);
  for (const signal of ["SIGSTOP", "SIGKILL"] as const) {
    await nodes.upgraded(...alive);
    const leader = await nodes.leaderAmong(alive);
    alive = alive.filter((node) => node !== leader);
    using stack = new DisposableStack();
    stack.defer(() => leader.kill("SIGKILL"));
    const subscriber = stack.use(dial(alive[0]!));
    expect(await subscriber.ask("FLUSHALL")).toBe(OK);
    await subscriber.ask("SUBSCRIBE news");
    const [count, failsAt] = [200, 50];
    await Promise.all(
      counters(alive[0]!, stack).map(async (increment, index) => {
        for (let value = 1; value <= count; value++) {
          if (index === 0 && value === failsAt) leader.kill(signal);
          expect(await increment()).toBe(`:${value}\r\n`);
        }
      }),
    );
    for (const value of times(count, (index) => index + 1)) {
      const message = await subscriber.reply();
      // A few seconds after the leader's death, the node closes its subscribers' connections.
      if (message === "" && value >= failsAt) {
        await alive[0]!.untilPrinted("messages.missed");
        break;
      }
      expect(message).toEndWith(`\r\n${value}\r\n`);
    }
  }
});
