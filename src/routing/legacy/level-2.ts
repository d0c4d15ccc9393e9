/** Rewrites a transaction for a leader below feature level 3. */
import { toOldHistory } from "../../api/legacy/transact.ts";
import type { Transaction } from "../../api/transaction.ts";

export function toLevel2(transaction: Transaction): Transaction {
  if (!transaction.operations.some((it) => it.do === "load")) return transaction;
  const operations = transaction.operations.map((it) =>
    it.do === "load" && it.history ? { ...it, history: { lastId: toOldHistory(it.history) } } : it,
  );
  return { ...transaction, operations };
}
