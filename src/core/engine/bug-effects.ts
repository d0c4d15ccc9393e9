/** The logic of the engine's injected bugs that exceeds a line. Correct code calls none of it. */

import type { Proposer, Waiter } from "../contracts/interfaces/proposer.ts";
import type { Transaction } from "../contracts/requests/transaction.ts";
import { chunkSize } from "../entries/collections/member-chunks.ts";
import { isMemberKey } from "../entries/collections/member-entry.ts";
import type { Write } from "../entries/formats/entry.ts";
import { checkConditions } from "./conditions.ts";
import { isRetryKey } from "./once/retry-record.ts";
import type { View } from "./view.ts";

const NOBODY: Waiter = { committed() {}, indeterminate() {} };

/** Moves the writes that precede a forwarded write's record to a batch of their own. */
export function proposeBeforeRecord(writes: Write[], leader: Proposer): void {
  const at = writes.findIndex(({ key }) => isRetryKey(key));
  if (at > 0) leader.propose(writes.splice(0, at), NOBODY);
}

/** Moves the first chunk of a list or stream to a batch of its own. */
export function proposeFirstChunk(writes: Write[], leader: Proposer): void {
  const at = writes.findIndex(({ key }) => isMemberKey(key) && chunkSize(key) > 0);
  if (at >= 0) leader.propose(writes.splice(at, 1), NOBODY);
}

/**
 * Checks a forwarded write's preconditions too early. An earlier attempt of the same write may have
 * changed the keys that they test.
 */
export function checkEarly(transaction: Transaction, view: View, leader: Proposer): void {
  if (transaction.attempt) checkConditions(transaction.conditions, view, leader.replica);
}
