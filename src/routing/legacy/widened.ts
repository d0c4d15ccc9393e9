/** A leader below feature level 2 cannot inspect a value, so it is asked for all of it. */

import type { ForwardPort, Sent } from "../../api/forward-port.ts";
import type { Operation } from "../../api/operations.ts";
import type { Transaction, TransactionAnswer } from "../../api/transaction.ts";
import { needsUpgrade } from "../../engine/legacy/old-features.ts";
import { narrowed } from "../../engine/operations/inspect.ts";
import { isRecord } from "../../entries/collections/member-json.ts";
import { loadedHistory } from "../../entries/collections/stream-history.ts";

export async function executeWidened(
  port: ForwardPort,
  to: string,
  transaction: Transaction,
): Promise<Sent<TransactionAnswer>> {
  const asked = transaction.operations;
  if (asked.some((it) => it.do === "browse")) {
    return { kind: "error", error: needsUpgrade("The parameters reverse, contains and part") };
  }
  if (asked.some((it) => it.do === "load" && it.members.some((one) => isRecord(it.type, one)))) {
    return { kind: "error", error: needsUpgrade("Consumer groups") };
  }
  const operations = asked.map((it): Operation => {
    // At this level, a stream's history is only its last ID.
    if (it.do === "load" && it.lastId) return { ...it, lastId: loadedHistory(it.lastId).last };
    return it.do === "inspect" ? { do: "get", key: it.key } : it;
  });
  const sent = await port.execute(to, { ...transaction, operations });
  if (sent.kind !== "answer") return sent;
  const results = sent.answer.results.map((found, at) => narrowed(asked[at] as Operation, found));
  return { ...sent, answer: { ...sent.answer, results } };
}
