/**
 * Sends operations as a script that declares none of their keys. The simulator tests what the
 * engine does with such a request, so its scripts are lists of operations instead of Lua.
 */

import { silentLogger } from "#base/logging/log.ts";
import type { Operation, RedisCall } from "#core/contracts/requests/operations.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { runOperations } from "#core/engine/operations/table.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { Scripts, type ScriptsParts } from "#server/redis/scripts/scripts.ts";

/** Functions run in the real Lua. Its time is not limited or charged, so that runs repeat. */
export const SIMULATED_SCRIPTS = new Scripts({
  scriptTimeoutMs: Number.POSITIVE_INFINITY,
  scriptMemoryBytes: 2 ** 26,
  maxValueBytes: 2 ** 26,
  pendingBytes: 2 ** 26,
  peers: { serve() {} } as unknown as ScriptsParts["peers"],
  clock: new VirtualClock(),
  logger: silentLogger,
});

export function asScript(operations: readonly Operation[]): RedisCall {
  return {
    do: "call",
    key: "",
    keys: [],
    args: [JSON.stringify(operations)],
    writes: true,
    protocol: 2,
    database: 0,
    grant: undefined,
    script: { sha: "", source: "", sendsSource: false },
  };
}

export const SCRIPT_INTERPRETER: Interpreter = {
  run({ args: [text = ""] }, view) {
    const operations = JSON.parse(text) as Operation[];
    for (const { key } of operations) view.discover(key);
    const values = runOperations(operations, view).map(({ value }) => value);
    return { reply: JSON.stringify(values), messages: undefined };
  },
};

/** The value that each operation of the script returned. */
export function valuesOfScript({ results }: TransactionAnswer): (string | undefined)[] {
  const values = JSON.parse(results[0]?.value ?? "") as (string | null)[];
  return values.map((value) => value ?? undefined);
}
