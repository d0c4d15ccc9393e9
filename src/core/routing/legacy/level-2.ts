/** Rewrites transactions for a leader below feature level 3. */
import { toOldHistory } from "../../contracts/legacy/transact.ts";
import type { Operation } from "../../contracts/operations.ts";
import type { Transaction } from "../../contracts/transaction.ts";
import type { Topology } from "../topology.ts";

export function withOldLoads(transaction: Transaction): Transaction {
  if (!transaction.operations.some((it) => it.do === "load")) return transaction;
  const operations = transaction.operations.map((it) =>
    it.do === "load" && it.history ? { ...it, history: { lastId: toOldHistory(it.history) } } : it,
  );
  return { ...transaction, operations };
}

/** Such a leader finds the partition only by a key, so this finds a key for each partition. */
export class PartitionKeys {
  readonly #topology: Topology;
  readonly #keys = new Map<number, string>();
  #tried = 0;

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  withKey(transaction: Transaction): Transaction {
    const { partition } = transaction;
    if (partition === undefined) return transaction;
    for (; !this.#keys.has(partition); this.#tried++) {
      this.#keys.set(this.#topology.partitionOf(`${this.#tried}`), `${this.#tried}`);
    }
    const key = this.#keys.get(partition) as string;
    const operations = transaction.operations.map(
      (it): Operation => (it.do === "call" ? { ...it, key, keys: [key] } : it),
    );
    if (operations.length === 0) operations.push({ do: "test", key, is: "present", guards: 0 });
    return { ...transaction, partition: undefined, operations };
  }
}
