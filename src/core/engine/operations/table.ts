/** Runs each operation with its handler. */

import { madeProgress } from "#base/progress.ts";
import type { Operation } from "../../contracts/operations.ts";
import { type DraftResult, failed } from "../results.ts";
import type { View } from "../view.ts";
import { PAGE_HANDLERS } from "./collection-page.ts";
import { COUNTER_HANDLERS } from "./counters.ts";
import type { Handler, Handlers } from "./handler.ts";
import { INSPECT_HANDLERS } from "./inspect.ts";
import { KEY_HANDLERS } from "./keys.ts";
import { LOAD_HANDLERS } from "./load.ts";
import { CALL_HANDLERS } from "./redis-calls.ts";
import { STRING_HANDLERS } from "./strings.ts";

const HANDLERS: Handlers<Operation> = {
  ...KEY_HANDLERS,
  ...STRING_HANDLERS,
  ...COUNTER_HANDLERS,
  ...CALL_HANDLERS,
  ...PAGE_HANDLERS,
  ...LOAD_HANDLERS,
  ...INSPECT_HANDLERS,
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
  "inspect",
  "browse",
  "compare",
] as const satisfies readonly Operation["do"][];

export function handlerOf(name: (typeof OPERATION_NAMES)[number]): Handler<Operation> {
  return HANDLERS[name] as Handler<Operation>;
}

export function mayWrite(operation: Operation): boolean {
  return operation.do === "call" ? operation.writes : handlerOf(operation.do).readOnly !== true;
}

/** Whether the operation's outcome depends on its key's current entry. */
export function readsKey(operation: Operation): boolean {
  return handlerOf(operation.do).isBlind?.(operation) !== true;
}

/** Applies the operations in order, and returns a result for each. */
export function runOperations(operations: readonly Operation[], view: View): DraftResult[] {
  const results: DraftResult[] = [];
  let skipped = 0;
  for (const operation of operations) {
    madeProgress();
    if (skipped > 0) {
      skipped -= 1;
      results.push(failed(operation.key, "skipped"));
      continue;
    }
    const handler = handlerOf(operation.do);
    const result = handler.run(operation, view);
    results.push(result);
    skipped = handler.skips?.(operation, result) ?? 0;
    view.events?.ran(operation);
    view.work.checkTouched();
  }
  return results;
}
