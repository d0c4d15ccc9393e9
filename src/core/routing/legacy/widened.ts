/** A leader below feature level 2 cannot inspect a value, so it is asked for all of it. */

import type { Sent } from "../../contracts/forward-port.ts";
import type { Operation } from "../../contracts/operations.ts";
import { LEVEL_PENDING } from "../../contracts/protocol.ts";
import type { Transaction, TransactionAnswer } from "../../contracts/transaction.ts";
import { needsUpgrade } from "../../engine/legacy/old-features.ts";
import { narrowed } from "../../engine/operations/inspect.ts";
import { isRecord } from "../../entries/collections/member-json.ts";

export async function executeWidened(
  execute: (transaction: Transaction) => Promise<Sent<TransactionAnswer>>,
  transaction: Transaction,
  isLevelPending: boolean,
): Promise<Sent<TransactionAnswer>> {
  const asked = transaction.operations;
  const refuse = (feature: string) =>
    ({ kind: "error", error: isLevelPending ? LEVEL_PENDING : needsUpgrade(feature) }) as const;
  if (asked.some((it) => it.do === "browse")) {
    return refuse("The parameters reverse, contains and part");
  }
  if (asked.some((it) => it.do === "load" && it.members.some((one) => isRecord(it.type, one)))) {
    return refuse("Consumer groups");
  }
  const operations = asked.map((it): Operation => {
    // At this level, a stream's history is only its last ID.
    if (it.do === "load" && it.history) return { ...it, history: { lastId: it.history.lastId } };
    return it.do === "inspect" ? { do: "get", key: it.key } : it;
  });
  const sent = await execute({ ...transaction, operations });
  if (sent.kind !== "answer") return sent;
  const results = sent.answer.results.map((found, at) => narrowed(asked[at] as Operation, found));
  return { ...sent, answer: { ...sent.answer, results } };
}
