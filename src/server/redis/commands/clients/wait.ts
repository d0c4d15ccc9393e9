/**
 * WAIT and WAITAOF. A write's reply already implies its quorum, and a node with a disk syncs a
 * write before it confirms it. So they block only for more followers.
 */
import { minOf } from "#base/arrays.ts";
import { atMost, delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { View } from "#core/engine/view.ts";
import type { Args } from "../../resp/parser.ts";
import { array, fail, integer, type Reply } from "../../resp/reply.ts";
import type { Client, Session } from "../../session/client.ts";
import { toBlockMs, toCount, toInteger } from "../toolkit/arguments.ts";
import { evaluateAtLeader } from "../toolkit/at-leader.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

/** The longest pause between polls. The pause doubles each time. */
const PAUSE_MS_MAX = 50;
const NO_DISK = "WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

export const WAITS = inGroup("generic", {
  wait: {
    summary: "Blocks until enough followers have this connection's writes.",
    syntax: "numreplicas timeout",
    since: "3.0.0",
    level: 5,
    categories: ["connection"],
    flags: ["blocking"],
    ...atNode(3, (args, client) => wait(args, client, true), {
      slowOnPurpose: true,
      runInMulti: (args, client) => wait(args, client, false),
      inScript: waitInScript,
    }),
  },
  waitaof: {
    summary: "Like WAIT, for the disks of the leader and followers.",
    syntax: "numlocal numreplicas timeout",
    since: "7.2.0",
    level: 5,
    categories: ["connection"],
    flags: ["blocking"],
    ...atNode(4, (args, client) => waitForDisks(args, client, true), {
      slowOnPurpose: true,
      runInMulti: (args, client) => waitForDisks(args, client, false),
      evaluate: ([, sequence], { server }, view) =>
        `${Number(server.durable)} ${view.holdersOf(toInteger(sequence), true)}`,
      inScript: waitForDisksInScript,
    }),
  },
});

/** A script can't block, and its own writes are replicated only after it has ended. */
function waitInScript(args: Args, { view }: { view: View }): Reply {
  parseWait(args);
  return integer(view.holdersOf("committed", false));
}

function waitForDisksInScript(args: Args, script: Session & { view: View }): Reply {
  parseWaitForDisks(args, script);
  return array([script.server.durable, script.view.holdersOf("committed", true)].map(integer));
}

function parseWait([, followers, timeout]: Args) {
  return { wanted: toInteger(followers), timeoutMs: toBlockMs(timeout) };
}

function parseWaitForDisks([, local, followers, timeout]: Args, { server }: Session) {
  const leaders = toInteger(local);
  if (leaders < 0 || leaders > 1) fail("value is out of range, value must between 0 and 1");
  const wanted = toCount(followers);
  const timeoutMs = toBlockMs(timeout);
  if (leaders > 0 && !server.durable) fail(NO_DISK);
  return { leaders, wanted, timeoutMs };
}

function wait(args: Args, client: Client, blocks: boolean): Reply | Promise<Reply> {
  const { wanted, timeoutMs } = parseWait(args);
  const { acks } = client.keyspace;
  if (acks !== undefined && acks >= wanted) return integer(acks);
  let holders = acks ?? 0;
  const count = async () => {
    holders = Math.max(holders, (await client.keyspace.countHolders().catch(ignoreRefusal)) ?? 0);
  };
  const ended = blocks
    ? block(client, { count, isDone: () => holders >= wanted, timeoutMs })
    : atMost(client.server.clock, PAUSE_MS_MAX, count());
  return ended.then(() => integer(holders));
}

async function waitForDisks(args: Args, client: Client, blocks: boolean): Promise<Reply> {
  const { leaders, wanted, timeoutMs } = parseWaitForDisks(args, client);
  let [local, holders, isCounted] = [0, 0, false];
  const count = async () => {
    const counts = await countDisks(client).catch(ignoreRefusal);
    if (counts !== undefined) [local, holders] = [counts.local, Math.max(holders, counts.holders)];
    isCounted ||= counts !== undefined || leaders === 0;
  };
  const isDone = () => isCounted && (holders >= wanted || local < leaders);
  await (blocks ? block(client, { count, isDone, timeoutMs }) : count());
  if (isCounted && local < leaders) fail(NO_DISK);
  return array([local, holders].map(integer));
}

/** The lowest counts among the partitions that the connection has written to. */
async function countDisks({ server, keyspace }: Client) {
  const asked = (await keyspace.lastWrites()).map(([partition, upTo]) =>
    evaluateAtLeader(server, partition, { args: ["WAITAOF", `${upTo}`, "", ""], writes: false }),
  );
  const answers = await Promise.all(asked);
  const lowest = (at: number) => minOf(answers.map((answer) => Number(answer.split(" ")[at])));
  return { local: lowest(0), holders: lowest(1) };
}

/** Without a leader, the previous count stays. */
function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof KvError)) throw error;
}

interface Polling {
  count(): Promise<void>;
  isDone(): boolean;
  /** 0 for none. */
  readonly timeoutMs: number;
}

async function block(client: Client, { count, isDone, timeoutMs }: Polling): Promise<void> {
  const { clock, counts } = client.server;
  const deadlineMs = clock.nowMs() + (timeoutMs || Number.POSITIVE_INFINITY);
  const leftMs = () => deadlineMs - clock.nowMs();
  let polling: Promise<void> | undefined;
  counts.blocked += 1;
  try {
    for (let pauseMs = 0.5; ; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
      polling ??= count().then(() => (polling = undefined));
      await atMost(clock, PAUSE_MS_MAX, polling);
      if (isDone() || leftMs() <= 0 || client.ended) return;
      await delay(clock, Math.min(pauseMs, leftMs()));
    }
  } finally {
    counts.blocked -= 1;
  }
}
