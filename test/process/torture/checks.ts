/** Checks the guarantees after a round, once all nodes are running again. */
import { checkLinearizable } from "../../../src/lab/linearizability/check.ts";
import type { Operation } from "../../../src/lab/linearizability/history.ts";
import type { Counts } from "./counts.ts";
import type { Ledger, StoredValue } from "./ledger.ts";
import type { Member, Members } from "./members.ts";
import type { RestartableNode } from "./restartable-node.ts";

const LIST_LIMIT = 1_000;

export interface Case {
  readonly members: Members;
  readonly leader: Member;
  /** Covers all rounds of this group. */
  readonly ledger: Ledger;
  /** The complete history of this round; all clients have stopped. */
  readonly history: readonly Operation[];
  /** Every key in the history. */
  readonly keys: readonly string[];
  readonly tally: Counts;
}

/** The data on one node. */
export interface NodeData {
  /** The node's ID. */
  readonly node: string;
  readonly listing: ReadonlyMap<string, StoredValue>;
  /** The keys that the node must either store or have deleted. */
  readonly keys: readonly string[];
}

/** Returns a message for each violation. */
export async function check(round: Case): Promise<readonly string[]> {
  const { members, ledger, history, tally, leader, keys } = round;
  // With ballast, a listing has megabytes. Sent together, they would use up each other's timeout.
  const listings: Map<string, StoredValue>[] = [];
  for (const member of members.all) listings.push(await listOf(member));
  const [first = new Map<string, StoredValue>()] = listings;
  const different = listings.flatMap((listing, number) => {
    return differences(first, listing, `node0 and node${number}`);
  });
  const nodeData = members.all.map(({ id: node }, number) => {
    return { node, listing: listings[number] ?? new Map(), keys: ledger.keys };
  });
  const last = await finalReads(keys, () => leader);
  return [
    ...different,
    ...checkNodeData(nodeData, ledger, tally),
    ...checkHistory([...history, ...last], ledger, tally),
  ];
}

/** Checks that the history is linearizable and that no read returned a refused write. */
export function checkHistory(
  history: readonly Operation[],
  ledger: Ledger,
  tally: Counts,
): string[] {
  const violations: string[] = [];
  for (const { kind, key, value, outcome } of history) {
    if (kind !== "read" || outcome !== "ok" || !ledger.isRefused(value)) continue;
    tally.visibleRefused += 1;
    violations.push(
      `visible refused: a client read ${value} from ${key}, but that write was refused`,
    );
  }
  const verdict = checkLinearizable(history);
  if (verdict.linearizable !== true) violations.push(verdict.explanation);
  return violations;
}

/** Compares the nodes' data with the ledger. A key that is wrong on several nodes counts once. */
export function checkNodeData(
  nodeData: readonly NodeData[],
  ledger: Ledger,
  tally: Counts,
): string[] {
  const violations = new Map<string, string>();
  for (const { node, listing, keys } of nodeData) {
    for (const key of new Set([...keys, ...listing.keys()])) {
      const stored = listing.get(key) ?? { value: undefined, version: undefined };
      const violation = ledger.check(key, stored);
      if (violation === undefined || violations.has(key)) continue;
      if (violation.finding === "lost") tally.lost += 1;
      else tally.visibleRefused += 1;
      violations.set(key, `${violation.finding} at ${node}: ${violation.message}`);
    }
  }
  return [...violations.values()];
}

/** Lists a node's keys with local reads. */
async function listOf(member: Member): Promise<Map<string, StoredValue>> {
  const found = new Map<string, StoredValue>();
  let after = "";
  for (;;) {
    const query = `limit=${LIST_LIMIT}${after === "" ? "" : `&after=${encodeURIComponent(after)}`}`;
    const answer = await member.ask("GET", `/kv?${query}`);
    const { items, next } = (await answer.json()) as {
      items: { key: string; value: unknown; version: string }[];
      next: string | null;
    };
    for (const { key, value, version } of items) {
      found.set(key, { value: JSON.stringify(value), version });
    }
    if (next === null) return found;
    after = next;
  }
}

/** Reports the keys that differ between two nodes. */
export function differences(
  one: ReadonlyMap<string, StoredValue>,
  other: ReadonlyMap<string, StoredValue>,
  who: string,
): string[] {
  const keys = [...new Set([...one.keys(), ...other.keys()])];
  const different = keys.filter(
    (key) =>
      one.get(key)?.value !== other.get(key)?.value ||
      one.get(key)?.version !== other.get(key)?.version,
  );
  if (different.length === 0) return [];
  return [`${who} differ in ${different.length} keys, such as ${different[0]}`];
}

/** Reads every key linearizably and returns the reads as the operations of an extra client. */
export function finalReads(
  keys: readonly string[],
  at: (key: string) => RestartableNode,
): Promise<Operation[]> {
  return Promise.all(
    keys.map(async (key): Promise<Operation> => {
      const invokedAtMs = performance.now();
      const node = at(key);
      const answer = await node.ask("GET", `/kv/${encodeURIComponent(key)}?level=linearizable`);
      const { value } = (await answer.json()) as { value?: unknown };
      if (answer.status !== 200 && answer.status !== 404) {
        throw new Error(`a linearizable read of ${key} on ${node.id} returned ${answer.status}`);
      }
      return {
        client: -1,
        key,
        kind: "read",
        value: answer.status === 200 ? JSON.stringify(value) : undefined,
        invokedAtMs,
        returnedAtMs: performance.now(),
        outcome: "ok",
      };
    }),
  );
}
