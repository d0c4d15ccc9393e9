/** Fetches the workers' own status, which has figures that the controller does not know. */
import type { StatusAnswer, WorkerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import type { WorkerReports } from "../../diagnosis/cluster-notes.ts";
import { LoadingError } from "../call-errors.ts";
import { type PartitionedCluster, reachWorkers } from "./cluster-status.ts";

/** Also asks the workers that the controller considers down, because they may be loading. */
export async function workerReports(cluster: PartitionedCluster): Promise<WorkerReports> {
  const clients = await reachWorkers(cluster.controller, cluster.status.workers);
  const answers = await Promise.all(
    [...clients].map(async ([id, client]) => {
      try {
        const status = await client.get("/status?data=false");
        return { id, status: status as unknown as StatusAnswer<WorkerStatus> };
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        return { id, isLoading: error instanceof LoadingError };
      }
    }),
  );
  return {
    statuses: new Map(answers.flatMap(({ id, status }) => (status ? [[id, status]] : []))),
    loading: answers.filter(({ isLoading }) => isLoading).map(({ id }) => id),
  };
}
