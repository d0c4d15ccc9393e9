/**
 * A fake worker that sends heartbeats and holds no data. It follows assignments at once: it leads
 * the partitions assigned to it, and reports every member as synced.
 */
import type { AssignedReplica, Assignment } from "#core/contracts/protocol/assignment.ts";
import {
  HEARTBEAT_PROTOCOL,
  type Heartbeat,
  type HeartbeatAnswer,
  type ReplicaReport,
} from "#core/contracts/protocol/heartbeat.ts";
import { FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";

export const SETTINGS = { partitions: 8, replicas: 3, writeQuorum: 2 };

export class ScriptedWorker {
  readonly id: string;
  readonly address: string;
  instance = "first";
  clusterId: string | undefined;
  mapVersion = 0;
  stopping = false;
  /** The workers that it reaches on its links. */
  reaches: (worker: string) => boolean = () => true;
  /** The newest assignment that it has received for each partition. */
  readonly assignments = new Map<number, Assignment>();

  constructor(id: string) {
    this.id = id;
    this.address = `http://${id}:8000`;
  }

  /** Builds a complete heartbeat. */
  heartbeat(change: Partial<Heartbeat> = {}): Heartbeat {
    return {
      protocol: HEARTBEAT_PROTOCOL,
      featureLevelMax: FEATURE_LEVEL_MIN,
      id: this.id,
      address: this.address,
      cluster: "kvnode",
      instance: this.instance,
      clusterId: this.clusterId,
      settings: SETTINGS,
      mapVersion: this.mapVersion,
      stopping: this.stopping,
      copies: [...this.assignments.values()].flatMap((assignment) => this.#reportOf(assignment)),
      complete: true,
      ...change,
    };
  }

  /** Applies the controller's response. */
  heard(answer: HeartbeatAnswer): void {
    this.clusterId = answer.cluster.id;
    this.mapVersion = answer.mapVersion;
    for (const assignment of answer.assignments) {
      this.assignments.set(assignment.partition, assignment);
    }
  }

  /** Partitions that it leads, as far as it knows. */
  leads(): number[] {
    return [...this.assignments.values()]
      .filter(({ primary }) => primary === this.id)
      .map(({ partition }) => partition);
  }

  #reportOf(assignment: Assignment): ReplicaReport[] {
    const { partition, generation, members, learners, primary } = assignment;
    const isOwn = ({ worker }: AssignedReplica) => worker === this.id;
    const own = members.find(isOwn) ?? learners.find(isOwn);
    if (own === undefined) return [];
    const others = [...members, ...learners].filter((copy) => !isOwn(copy));
    const leads =
      primary !== this.id
        ? undefined
        : {
            generation,
            epoch: generation,
            open: true,
            founded: false,
            possibleLosses: 0,
            followers: others.map(({ worker, copy }) => ({
              worker,
              copy,
              connected: this.reaches(worker),
              synced: this.reaches(worker),
              lagEntries: 0,
            })),
          };
    return [{ partition, copy: own.copy, blank: false, synced: generation, leads }];
  }
}
