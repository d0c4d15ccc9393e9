/** The keys and random requests of the transaction clients. */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Condition } from "#core/contracts/requests/transaction.ts";
import { chance, pick } from "../draw.ts";
import { type KeyValue, PAIR } from "./requests.ts";

const [ONE, OTHER] = PAIR;
/** Counts the batches. */
export const SUM = "tn";
/** Written by plain writes, and read by each batch. */
export const PLAIN = "tc";
/** Written by each batch and by plain writes, so it is never older than the last batch. */
export const MIXED = "tm";
export const READ_ALL: readonly Operation[] = [ONE, OTHER, SUM, PLAIN].map((key) => {
  return { do: "get", key };
});

/** The value and version of a key as a client last received them. */
export interface Known extends KeyValue {
  readonly version: string;
}

export interface RequestSpec {
  readonly operations: readonly Operation[];
  /** The precondition as the model represents it. */
  readonly condition?: KeyValue;
  /** The same precondition as it is sent to the node. */
  readonly asked?: Condition;
  readonly isPlain?: boolean;
  /** Sends the operations as a script that does not declare their keys. */
  readonly isScript?: boolean;
}

/** Draws a request. `value` is unique; `known` is the client's last result for `ta`. */
export function drawRequest(
  random: Random,
  { value, known }: { readonly value: string; readonly known: Known | undefined },
): RequestSpec {
  const share = random.next();
  if (share < 0.25) {
    const put: Operation = { do: "put", key: PLAIN, value };
    const others: Operation[] = [
      { do: "delete", key: PLAIN },
      { do: "get", key: PLAIN },
    ];
    const mixed: Operation = { do: "put", key: MIXED, value };
    return { operations: [pick(random, [put, put, mixed, mixed, ...others])], isPlain: true };
  }
  if (share < 0.4) {
    return { operations: READ_ALL };
  }
  const removes = chance(random, 0.15);
  const pair = PAIR.map((key): Operation => {
    return removes ? { do: "delete", key } : { do: "put", key, value };
  });
  const operations: Operation[] = [
    { do: "get", key: PLAIN },
    ...pair,
    { do: "put", key: MIXED, value },
    { do: "add", key: SUM, by: 1 },
  ];
  if (share < 0.5) {
    const condition = { key: ONE, value: undefined };
    return { operations, condition, asked: { key: ONE, exists: false } };
  }
  if (share < 0.75 && known !== undefined) {
    const { key, version } = known;
    return { operations, condition: { key, value: known.value }, asked: { key, version } };
  }
  return { operations, isScript: share > 0.88 };
}
