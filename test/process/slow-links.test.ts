/** Values that take far longer to cross a link than the link may be silent. */
import { describe, expect, test } from "bun:test";
import { bulk, OK } from "../redis/wire.ts";
import { MBIT, type SlowLine } from "../support/faults/slow-line.ts";
import { logged } from "../support/processes/nodes.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { LARGEST_BYTES, type Setting, slowNodes, TEST_MS } from "./slow-nodes.ts";

const { lines, start, leaderAmong, connectTo, ask, untilReplies, expectNoneLost, copiesTo } =
  slowNodes();
/** Several times the longest silence, and above every timeout of a request. */
const CROSSING_SECONDS = 7;

const small = { mbits: 1, bytes: CROSSING_SECONDS * MBIT };
const SETTINGS = byTier<Setting[]>({
  all: [{ ...small, isSecure: true, kind: "group" }],
  long: [
    { ...small, isSecure: true, kind: "cluster" },
    { mbits: 1, bytes: LARGEST_BYTES, isSecure: false, kind: "group" },
    { mbits: 10, bytes: LARGEST_BYTES, isSecure: true, kind: "group" },
    { mbits: 10, bytes: LARGEST_BYTES, isSecure: false, kind: "cluster" },
    { mbits: 100, bytes: LARGEST_BYTES, isSecure: false, kind: "group" },
    { mbits: 100, bytes: LARGEST_BYTES, isSecure: true, kind: "cluster" },
  ],
});

describe.each(SETTINGS)("$bytes bytes at $mbits Mbit/s in a $kind, TLS $isSecure", (setting) => {
  const { bytes } = setting;
  const value = "v".repeat(bytes);
  const SENT = /^(\+OK|-INDETERMINATE)/;

  test(
    "a write at a follower crosses each link once, and is read through a follower",
    async () => {
      const all = await start(setting);
      const [leader, follower] = all;
      expect(await ask(follower, ["SET", "large", value])).toMatch(SENT);
      await untilReplies(follower, "SET after 1", OK);
      // A script runs at the leader, so its reply crosses the link.
      const read = ["EVAL", "return redis.call('get', KEYS[1])", "1", "large"];
      expect((await ask(follower, read)) === bulk(value)).toBe(true);
      expect(all.map((node) => copiesTo(node, bytes))).toEqual([1, 1, 1]);
      expect(await leaderAmong(all)).toBe(leader);
      expectNoneLost(all);
    },
    TEST_MS,
  );

  test(
    "a published message arrives once, and so does the next one",
    async () => {
      const all = await start(setting);
      const [, publisher, receiver] = all;
      using subscriber = connectTo(receiver);
      await subscriber.ask("SUBSCRIBE news");
      using wire = connectTo(publisher);
      await wire.oneByOne([["PUBLISH", "news", value], "PUBLISH news next"]);
      expect((await subscriber.reply()).endsWith(bulk(value))).toBe(true);
      expect(await subscriber.reply()).toEndWith(bulk("next"));
      expect(copiesTo(receiver, bytes)).toBe(1);
      expectNoneLost(all);
    },
    TEST_MS,
  );

  test(
    "a subscriber keeps its keyspace notifications behind a message from the leader",
    async () => {
      const [leader, , receiver] = await start(setting);
      await untilReplies(leader, "CONFIG SET notify-keyspace-events Kx", OK);
      using subscriber = connectTo(receiver);
      await subscriber.ask("SUBSCRIBE __keyspace@0__:key");
      // By then the leader has reported that it sends events, so its silence counts.
      await ask(leader, "SET key 1 PX 1000");
      expect(await subscriber.reply()).toEndWith(bulk("expired"));
      using wire = connectTo(leader);
      await wire.oneByOne([["PUBLISH", "news", value], "SET key 2 PX 1"]);
      expect(await subscriber.reply()).toEndWith(bulk("expired"));
    },
    TEST_MS,
  );

  // At 100 Mbit/s, the value has arrived before a node could be frozen reliably.
  test.if(setting.mbits < 100).each(["leader", "follower"])(
    "a %s that freezes in the middle is noticed before the rest could have arrived",
    async (role) => {
      const [leader, follower, other] = await start(setting);
      const line = lines.get(follower) as SlowLine;
      void ask(leader, ["SET", "large", value]);
      await waitUntil(() => line.inwardBytes > bytes / 10, { what: "the value to begin" });
      (role === "leader" ? leader : follower).kill("SIGSTOP");
      const [watcher, event] = role === "leader" ? [follower, "leader"] : [leader, "follower"];
      await waitUntil(() => logged(watcher, `${event}.lost`).length > 0, { what: "the loss" });
      expect(line.inwardBytes).toBeLessThan(bytes / 2);
      await untilReplies(other, "SET after 1", OK);
    },
    TEST_MS,
  );
});
