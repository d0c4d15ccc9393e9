/**
 * How MULTI lists keys: at the leader, within the transaction, in the way that a script does. The
 * listing therefore shows the same state as the transaction's other commands.
 */

import type { Args } from "../../resp/parser.ts";
import { fail } from "../../resp/reply.ts";
import { scriptOf } from "../../scripts/cache.ts";
import type { Client, NodeCommand, Plan } from "../../session/client.ts";
import { callBy, planOfCall } from "../toolkit/plans.ts";

/**
 * The script that carries a listing, which also gives the listing a script's time budget. No leader
 * runs this source: each knows its SHA-1, which must not change, and calls the command directly.
 */
export const LISTING_SCRIPT = scriptOf("return redis.pcall(unpack(ARGV)) -- a listing in MULTI");

/** The part of a row that all listing commands share. */
export const LISTS_KEYS = { inMulti: "lists", check, planInMulti } satisfies Partial<NodeCommand>;

function check(_: Args, { queue, server }: Client): void {
  if (queue !== undefined && server.service.partitioned !== undefined) {
    fail("A transaction can't list the keys of a partitioned cluster; send this outside MULTI.");
  }
}

function planInMulti(args: Args, client: Client): Plan {
  const call = { keys: [], args: ["0", ...args], writes: false };
  return planOfCall(callBy(client, call, { ...LISTING_SCRIPT, sendsSource: false }));
}
