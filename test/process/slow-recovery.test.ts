/** Elections and catch-ups of real nodes that need a value which outlasts their timeouts. */
import { describe, expect, test } from "bun:test";
import { OK } from "../redis/wire.ts";
import { MBIT, type SlowLine } from "../support/faults/slow-line.ts";
import { type GroupNode, stopAll } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { LARGEST_BYTES, type Setting, slowNodes, TEST_MS } from "./slow-nodes.ts";

const { nodes, lines, start, ask, untilReplies } = slowNodes();

/** It takes longer than `promote` may be without progress. */
const small = { mbits: 1, bytes: 11 * MBIT };
const SETTINGS = byTier<Setting[]>({
  all: [{ ...small, isSecure: false, kind: "group" }],
  long: [
    { ...small, isSecure: true, kind: "cluster" },
    { mbits: 1, bytes: LARGEST_BYTES, isSecure: true, kind: "group" },
    { mbits: 10, bytes: LARGEST_BYTES, isSecure: false, kind: "group" },
  ],
});

/** Writes the value over fast lines while one follower is down, and then slows the lines. */
async function startWithout(setting: Setting) {
  const fast = { ...setting, mbits: 1_000 };
  const [leader, holder, absent] = await start(fast, "manual");
  await untilReplies(absent, "GET first", "$1\r\n1\r\n");
  await stopAll([absent], "SIGKILL");
  await untilReplies(leader, ["SET", "large", "v".repeat(setting.bytes)], OK);
  for (const line of lines.values()) line.bytesPerSecond = setting.mbits * MBIT;
  return { leader, holder, absent };
}

describe.each(SETTINGS)("$bytes bytes at $mbits Mbit/s in a $kind, TLS $isSecure", (setting) => {
  const { bytes } = setting;
  const lineOf = (node: GroupNode) => lines.get(node) as SlowLine;

  test.if(setting.kind === "group")(
    "an election fetches the value once from its only holder",
    async () => {
      const { leader, holder, absent } = await startWithout(setting);
      leader.kill("SIGKILL");
      const candidate = nodes.start(absent.env);
      await waitUntil(() => nodes.ask(candidate, "GET /status"), { what: "the restart" });
      const { status, text } = await nodes.ask(candidate, "POST /admin/promote");
      expect(status, text).toBe(200);
      await untilReplies(candidate, "SET after 1", OK);
      expect(await ask(candidate, "STRLEN large")).toBe(`:${bytes}\r\n`);
      expect(Math.round(lineOf(holder).outwardBytes / bytes)).toBe(1);
    },
    TEST_MS,
  );

  test(
    "a catch-up gets the value once, and its estimate follows the rate",
    async () => {
      const { leader, absent } = await startWithout(setting);
      const returned = nodes.start(absent.env);
      const line = lineOf(absent);
      const options = { what: "a third of the value", timeoutMs: TEST_MS };
      await waitUntil(() => line.inwardBytes > bytes / 3, options);
      const { body } = await nodes.ask(leader, "GET /status?data=false");
      const leftMsMin = (1_000 * (bytes - line.inwardBytes)) / line.bytesPerSecond;
      const { followers } = body.partitions?.[0] ?? body;
      const { catchUp } = followers.find((follower: object) => "catchUp" in follower);
      expect(catchUp.progress).toBeGreaterThan(0.1);
      expect(catchUp.leftMs).toBeGreaterThan(0.8 * leftMsMin);
      await waitUntil(() => line.inwardBytes > bytes, { ...options, what: "the value" });
      await nodes.ready(returned);
      await untilReplies(returned, "STRLEN large", `:${bytes}\r\n`);
      expect(Math.round(line.inwardBytes / bytes)).toBe(1);
    },
    TEST_MS,
  );
});
