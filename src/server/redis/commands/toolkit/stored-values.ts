/** For the commands whose row has `stores`: values that may still be in the socket's buffers. */

import type { StringOrBytes } from "#base/encoding/received-bytes.ts";
import { checkValueBytes } from "#core/contracts/requests/transaction.ts";
import type { Args } from "../../resp/parser.ts";
import type { Plan, Session } from "../../session/client.ts";

/** Returns the value at this position, after checking its size. */
export function valueAt(args: Args, position: number, { server }: Session): StringOrBytes {
  const value = args.large?.at(position) ?? args[position] ?? "";
  checkValueBytes(value.length, server.maxValueBytes);
  return value;
}

/** Lets the command's large values be freed once the plan has succeeded. */
export function releasing(plan: Plan, { large }: Args): Plan {
  if (large === undefined) return plan;
  return {
    ...plan,
    reply(results, session) {
      large.succeeded();
      return plan.reply(results, session);
    },
  };
}
