/** Runs several commands as one transaction, for MULTI and for pipelines. */
import type { Client, Plan } from "./client.ts";
import { errorReply } from "./errors.ts";
import type { Found } from "./keyspace.ts";
import { ARG_OVERHEAD_BYTES, type Args } from "./parser.ts";
import type { Reply } from "./reply.ts";

/** Builds one reply per plan from the results of all their operations. */
export function repliesTo(
  plans: readonly Plan[],
  results: readonly Found[],
  client: Client,
): Reply[] {
  let end = 0;
  return plans.map(({ operations, reply }) => {
    const start = end;
    end += operations.length;
    try {
      return reply(results.slice(start, end), client);
    } catch (error) {
      return errorReply(error);
    }
  });
}

/** Estimates a command's memory use. */
export function bytesOf(args: Args): number {
  return args.reduce((sum, { length }) => sum + length + ARG_OVERHEAD_BYTES, 0);
}
