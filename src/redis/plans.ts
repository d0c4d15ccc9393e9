/** Runs several commands as one transaction, for MULTI and for pipelines. */
import { systemClock } from "../base/clock.ts";
import { TimeSlice } from "../base/time-slice.ts";
import type { Client, Plan } from "./client.ts";
import { errorReply } from "./errors.ts";
import type { Found } from "./keyspace.ts";
import { ARG_OVERHEAD_BYTES, type Args } from "./parser.ts";
import { joinedInSlices, type Reply } from "./reply.ts";

/** Splits the results of a transaction into those of each of its plans. */
export function sharesOf(plans: readonly Pick<Plan, "operations">[], results: readonly Found[]) {
  let end = 0;
  return plans.map(({ operations }) => {
    end += operations.length;
    return results.slice(end - operations.length, end);
  });
}

/** Builds a plan's reply from its share of the results. */
export function replyOrError(plan: Plan, share: readonly Found[], client: Client): Reply {
  try {
    return plan.reply(share, client);
  } catch (error) {
    return errorReply(error);
  }
}

/** Estimates a command's memory use. */
export function bytesOf(args: Args): number {
  return args.reduce((sum, { length }) => sum + length + ARG_OVERHEAD_BYTES, 0);
}

/** An array reply for more bytes than this takes several milliseconds to build. */
const LONG_REPLY_BYTES = 512 * 1024;

/** Builds a plan's reply, in slices if it is long. */
export function replyTo(
  plan: Plan,
  results: readonly Found[],
  client: Client,
): Reply | Promise<Reply> {
  const { item } = plan;
  const sizeOf = (sum: number, { value = "" }: Found) => sum + value.length + ARG_OVERHEAD_BYTES;
  const isLong = item !== undefined && results.reduce(sizeOf, 0) > LONG_REPLY_BYTES;
  return isLong ? arrayInSlices(results, (one) => item(one, client)) : plan.reply(results, client);
}

async function arrayInSlices(results: readonly Found[], item: (found: Found) => Reply) {
  const slice = new TimeSlice(systemClock);
  const parts: Reply[] = [`*${results.length}\r\n`];
  for (const found of results) {
    parts.push(item(found));
    if (slice.over) await slice.next();
  }
  return joinedInSlices(parts);
}
