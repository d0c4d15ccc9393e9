/** Checks the guarantees after a round, once all nodes are running again. */

import { checkLinearizable } from "#tools/lab/linearizability/check.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { Counts } from "./counts.ts";
import type { Ledger, StoredValue } from "./ledger.ts";
import type { RestartableNode } from "./restartable-node.ts";

/** The data on one node. */
export interface NodeData {
  /** The node's ID. */
  readonly node: string;
  readonly listing: ReadonlyMap<string, StoredValue>;
  /** The keys that the node must either store or have deleted. */
  readonly keys: readonly string[];
}

/** Waits until these nodes return the same digest at this path. Returns the violations. */
export function checkConvergence(
  nodes: readonly RestartableNode[],
  path: string,
  timeoutMs: number,
): Promise<readonly string[]> {
  const equal = async () => {
    const digests = await Promise.all(
      nodes.map(async (one) => (await one.ask("GET", path, undefined, timeoutMs)).text()),
    );
    if (new Set(digests).size === 1) return true;
    throw new Error(digests.join(", "));
  };
  return waitUntil(equal, { what: `the replicas to converge on ${path}`, timeoutMs }).then(
    () => [],
    (error: Error) => [error.message],
  );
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

/** Compares replicas of the same data key by key, and reports those that differ from the first. */
export function checkEqual([first, ...others]: readonly NodeData[]): string[] {
  if (first === undefined) return [];
  return others.flatMap(({ node, listing }) => {
    const keys = new Set([...first.listing.keys(), ...listing.keys()]);
    const different = [...keys].filter(
      (key) => !Bun.deepEquals(first.listing.get(key), listing.get(key)),
    );
    if (different.length === 0) return [];
    return `${first.node} and ${node} differ in ${different.length} keys, such as ${different[0]}`;
  });
}

/** Reads a key linearizably, as an operation of an extra client. Throws if the read fails. */
export async function readAt(
  node: RestartableNode,
  key: string,
  timeoutMs?: number,
): Promise<Operation> {
  const invokedAtMs = performance.now();
  const path = `/kv/${encodeURIComponent(key)}?level=linearizable`;
  const answer = await node.ask("GET", path, undefined, timeoutMs);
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
}
