/** Lets a command that runs at the client's node do one step at a leader. */

import type { RedisCall } from "#core/contracts/requests/operations.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import type { Server } from "../../session/client.ts";

/** Returns the result of the command's `evaluate`. No token's prefix applies to it. */
export async function evaluateAtLeader(
  { service }: Server,
  partition: number,
  { args, writes }: Pick<RedisCall, "args" | "writes">,
): Promise<string> {
  const session = { protocol: 2, database: 0, script: undefined, grant: undefined } as const;
  const call: RedisCall = { do: "call", key: "", keys: [], args, writes, ...session };
  return (await service.execute({ ...transactionOf(call), partition })).results[0]?.value ?? "";
}
