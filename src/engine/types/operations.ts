/** All operations. A new data type is a file in this folder and a line in each list below. */

import type { Call } from "../../api/call.ts";
import type { Command, Commands } from "../command.ts";
import { type DraftResult, failed } from "../results.ts";
import type { View } from "../view.ts";
import { CALL_COMMANDS } from "./calls.ts";
import { COUNTER_COMMANDS, type CounterOperation } from "./counters.ts";
import { KEY_COMMANDS, type KeyOperation } from "./keys.ts";
import { LOAD_COMMANDS, type Load } from "./load.ts";
import { MEMBER_COMMANDS, type ReadMembers } from "./members.ts";
import { STRING_COMMANDS, type StringOperation } from "./strings.ts";

/** One step of a transaction. Steps apply in order, and a key may occur more than once. */
export type Operation =
  | KeyOperation
  | StringOperation
  | CounterOperation
  | Call
  | ReadMembers
  | Load;

const COMMANDS: Commands<Operation> = {
  ...KEY_COMMANDS,
  ...STRING_COMMANDS,
  ...COUNTER_COMMANDS,
  ...CALL_COMMANDS,
  ...MEMBER_COMMANDS,
  ...LOAD_COMMANDS,
};

/** A name's position is its byte on the wire, so only append. */
export const OPERATION_NAMES = [
  "delete",
  "renew",
  "test",
  "get",
  "put",
  "append",
  "add",
  "increment",
  "addDecimal",
  "watch",
  "call",
  "members",
  "load",
] as const satisfies readonly Operation["do"][];

export function commandOf(name: (typeof OPERATION_NAMES)[number]): Command<Operation> {
  return COMMANDS[name] as Command<Operation>;
}

/** Whether the operation may change its key. */
export function mayWrite(operation: Operation): boolean {
  return operation.do === "call" ? operation.writes : commandOf(operation.do).readOnly !== true;
}

/** Whether the operation's outcome depends on its key's current entry. */
export function readsKey(operation: Operation): boolean {
  return commandOf(operation.do).isBlind?.(operation) !== true;
}

/** Applies the operations in order, and returns a result for each. */
export function runOperations(operations: readonly Operation[], view: View): DraftResult[] {
  const results: DraftResult[] = [];
  for (const operation of operations) {
    if (view.skipped > 0) {
      view.skipped -= 1;
      results.push(failed(operation.key, "skipped"));
      continue;
    }
    results.push(commandOf(operation.do).run(operation, view));
    view.checkTouched();
  }
  return results;
}
