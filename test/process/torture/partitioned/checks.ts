/** Checks the guarantees after a round, once all replicas are placed. */

import type { PartitionView } from "#core/contracts/api/status.ts";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import {
  checkConvergence,
  checkEqual,
  checkHistory,
  checkNodeData,
  type NodeData,
  readAt,
} from "../checks.ts";
import type { StoredValue } from "../ledger.ts";
import type { RestartableNode } from "../restartable-node.ts";
import type { ClusterStatus } from "./cluster-nodes.ts";
import { membersOf } from "./placement.ts";
import { type Fixture, PROGRESS_MS_MAX } from "./round-context.ts";

export interface Case {
  readonly fixture: Fixture;
  /** The complete history of this round; all clients have stopped. */
  readonly history: readonly Operation[];
  /** Every key in the history. */
  readonly keys: readonly string[];
}

/** Returns a message for each violation. */
export async function check({ fixture, history, keys }: Case): Promise<readonly string[]> {
  const { nodes, ledger, tally } = fixture;
  const status = await nodes.status();
  if (status === undefined) throw new Error("the controller does not respond");
  const violations = checkGenerations(fixture, status);
  for (const view of status.partitions) {
    const path = `/digest?partition=${view.partition}`;
    violations.push(...(await checkConvergence(replicasOf(fixture, view), path, PROGRESS_MS_MAX)));
  }
  const placed = [...fixture.present];
  violations.push(
    ...(await Promise.all(placed.map((worker) => checkReplicas(worker, status)))).flat(),
  );
  violations.push(...(await checkDumps(fixture, status)));
  // Any worker can serve a read, so use them in turn.
  const last = await Promise.all(
    keys.map((key, index) => readAt(placed[index % placed.length] as RestartableNode, key)),
  );
  violations.push(...checkHistory([...history, ...last], ledger, tally));
  return violations;
}

/** A generation never decreases and is never reused after a restart. */
function checkGenerations(
  { generations, tally }: Fixture,
  { partitions }: ClusterStatus,
): string[] {
  const violations: string[] = [];
  for (const { partition, generation } of partitions) {
    const before = generations.get(partition) ?? generation;
    if (generation < before) {
      violations.push(
        `partition ${partition} went from generation ${before} back to ${generation}`,
      );
    }
    tally.generations += generation - before;
    generations.set(partition, generation);
  }
  return violations;
}

function replicasOf({ nodes }: Fixture, view: PartitionView): readonly RestartableNode[] {
  return membersOf(view).flatMap((id) => nodes.worker(id) ?? []);
}

/** A worker must hold exactly its assigned replicas and report no data loss. */
async function checkReplicas(
  worker: RestartableNode,
  { partitions }: ClusterStatus,
): Promise<string[]> {
  const wanted = partitions
    .filter((view) => membersOf(view).includes(worker.id))
    .map(({ partition }) => partition);
  let kept: readonly number[] = [];
  let losses: readonly string[] = [];
  const asked = async () => {
    const answer = await worker.ask("GET", "/status");
    const own = (await answer.json()) as {
      partitions: readonly { partition: number; role: string }[];
      possibleLoss: readonly string[];
    };
    kept = own.partitions.map(({ partition }) => partition);
    losses = own.possibleLoss;
    return kept.join() === wanted.join();
  };
  const what = `${worker.id} to hold exactly its assigned replicas`;
  const violations: string[] = [];
  await waitUntil(asked, { what, timeoutMs: PROGRESS_MS_MAX }).catch((error: Error) => {
    violations.push(`${error.message} (it holds ${kept.join()}, but should hold ${wanted.join()})`);
  });
  return [...violations, ...losses.map((message) => `${worker.id} reports: ${message}`)];
}

/** Compares every replica of every partition, key by key. */
async function checkDumps(fixture: Fixture, { partitions }: ClusterStatus): Promise<string[]> {
  const { nodes, ledger, tally } = fixture;
  const keys = Map.groupBy(ledger.keys, (key) => partitionOf(key, nodes.settings.partitions));
  const violations: string[] = [];
  const nodeData: NodeData[] = [];
  for (const view of partitions) {
    const { partition } = view;
    const own = await Promise.all(
      replicasOf(fixture, view).map(async (member): Promise<NodeData> => {
        const listing = await dumpOf(member, partition);
        return { node: member.id, listing, keys: keys.get(partition) ?? [] };
      }),
    );
    violations.push(...checkEqual(own).map((message) => `partition ${partition}: ${message}`));
    nodeData.push(...own);
  }
  return [...violations, ...checkNodeData(nodeData, ledger, tally)];
}

async function dumpOf(
  worker: RestartableNode,
  partition: number,
): Promise<Map<string, StoredValue>> {
  const answer = await worker.ask("GET", `/dump?partition=${partition}`);
  if (!answer.ok)
    throw new Error(`could not dump a replica on ${worker.id}: ${await answer.text()}`);
  const dump = (await answer.json()) as Record<
    string,
    { value: unknown; version: number; epoch: number }
  >;
  return new Map(
    Object.entries(dump).map(([key, { value, version, epoch }]) => {
      return [key, { value: JSON.stringify(value), version: `${epoch}.${version}` }];
    }),
  );
}
