/** WAIT. A write's reply already implies its quorum, so WAIT blocks only for more replicas. */
import { atMost, delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Args } from "../resp/parser.ts";
import { integer, type Reply } from "../resp/reply.ts";
import type { Client, Commands } from "../session/client.ts";
import { toBlockMs, toInteger } from "./arguments.ts";
import { atNode } from "./shapes.ts";

/** The longest pause between polls. The pause doubles each time. */
const PAUSE_MS_MAX = 50;

export const WAITS: Commands = {
  wait: atNode(3, (args, client) => wait(args, client, true), {
    slowOnPurpose: true,
    runInMulti: (args, client) => wait(args, client, false),
  }),
};

function wait(args: Args, client: Client, blocks: boolean): Reply | Promise<Reply> {
  const wanted = toInteger(args[1]);
  const timeoutMs = toBlockMs(args[2]);
  const { acks } = client.keyspace;
  if (acks !== undefined && acks >= wanted) return integer(acks);
  if (!blocks) return waitFor(wanted, 0, client);
  const { counts } = client.server;
  counts.blocked += 1;
  return waitFor(wanted, timeoutMs || Number.POSITIVE_INFINITY, client).finally(() => {
    counts.blocked -= 1;
  });
}

async function waitFor(wanted: number, timeoutMs: number, client: Client): Promise<Reply> {
  const { clock } = client.server;
  const deadlineMs = clock.nowMs() + timeoutMs;
  const leftMs = () => deadlineMs - clock.nowMs();
  let holders = client.keyspace.acks ?? 0;
  let polling: Promise<void> | undefined;
  const poll = async () => {
    try {
      holders = Math.max(holders, await client.keyspace.countHolders());
    } catch (error) {
      // Without a leader, keep the previous count.
      if (!(error instanceof KvError)) throw error;
    }
    polling = undefined;
  };
  for (let pauseMs = 0.5; ; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
    polling ??= poll();
    await atMost(clock, PAUSE_MS_MAX, polling);
    if (holders >= wanted || leftMs() <= 0 || client.ended) return integer(holders);
    await delay(clock, Math.min(pauseMs, leftMs()));
  }
}
