/** Collects the status of all nodes. The caller supplies the function that makes a request. */
import type { StatusAnswer, WorkerStatus } from "#core/contracts/api/status.ts";
import { addressesOf, type Member } from "./group.ts";

/** The most nodes to query. No group is larger, and a foreign server could list nodes endlessly. */
const MEMBERS_MAX = 64;

/** A node has a status only if it is a kvnode that has finished loading. */
export interface Report<Status> {
  readonly status?: Status | undefined;
  readonly isLoading?: boolean;
  /** The error of a controller that responds, but knows no leader or can't use etcd. */
  readonly unavailable?: string | undefined;
  /** The refusal of a node that does not know the host name under which it was asked. */
  readonly foreignName?: string | undefined;
}

/**
 * Asks the nodes at `addresses`, and every node that a responding one lists. The result starts with
 * the `known` members, which are not asked again.
 */
export async function surveyGroup(
  ask: (address: string) => Promise<Omit<Member, "address">>,
  known: readonly Member[],
  addresses: readonly string[] = [],
): Promise<Member[]> {
  let found = [...known];
  for (;;) {
    const listed = new Set([...addresses, ...found.flatMap(addressesOf)]);
    for (const { address } of found) listed.delete(address);
    if (listed.size === 0 || found.length > MEMBERS_MAX) return found;
    // Keep the listed address: two nodes that report the same address are still two nodes.
    const asked = [...listed].slice(0, MEMBERS_MAX).map(async (address) => {
      return { ...(await ask(address)), address };
    });
    found = found.concat(await Promise.all(asked));
  }
}

/** The workers' own status, which has figures that the controller does not know. */
export interface WorkerReports {
  /** The workers that responded, by ID. */
  readonly statuses: ReadonlyMap<string, StatusAnswer<WorkerStatus>>;
  /** The IDs of the workers that are loading their data directories. */
  readonly loading: readonly string[];
}

/**
 * Collects the workers' status. It also asks those that the controller considers down, because they
 * may be loading.
 */
export async function surveyWorkers<Worker extends { readonly id: string }>(
  ask: (worker: Worker) => Promise<Report<StatusAnswer<WorkerStatus>>>,
  workers: readonly Worker[],
): Promise<WorkerReports> {
  const reports = await Promise.all(
    workers.map(async (one) => ({ id: one.id, ...(await ask(one)) })),
  );
  return {
    statuses: new Map(reports.flatMap(({ id, status }) => (status ? [[id, status]] : []))),
    loading: reports.filter(({ isLoading }) => isLoading).map(({ id }) => id),
  };
}
