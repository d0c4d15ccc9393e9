/** All operations. A new data type is a file in this folder and a line in each list below. */
import type { Command, Commands } from "../command.ts";
import { COUNTER_COMMANDS, type CounterOperation } from "./counters.ts";
import { KEY_COMMANDS, type KeyOperation } from "./keys.ts";
import { STRING_COMMANDS, type StringOperation } from "./strings.ts";

/** One step of a transaction. Steps apply in order, and a key may occur more than once. */
export type Operation = KeyOperation | StringOperation | CounterOperation;

const COMMANDS: Commands<Operation> = { ...KEY_COMMANDS, ...STRING_COMMANDS, ...COUNTER_COMMANDS };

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
] as const satisfies readonly Operation["do"][];

export function commandOf(name: (typeof OPERATION_NAMES)[number]): Command<Operation> {
  return COMMANDS[name] as Command<Operation>;
}

/** Whether the operation may change its key. */
export function mayWrite(operation: Operation): boolean {
  return commandOf(operation.do).readOnly !== true;
}

/** Whether the operation's outcome depends on its key's current entry. */
export function readsKey(operation: Operation): boolean {
  return commandOf(operation.do).isBlind?.(operation) !== true;
}
