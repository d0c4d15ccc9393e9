/** Converts the controller's state to and from stored records. */

import type { RecordChange, StoredRecord } from "../contracts/interfaces/controller-store.ts";
import type { ClusterIdentity } from "../contracts/protocol/assignment.ts";
import type { StoredAssignment, WorkerRecord } from "./cluster-state.ts";
import type { ClusterEvent } from "./events.ts";
import type { Decisions } from "./plan.ts";

export type StoredCluster = Readonly<ReturnType<typeof fromRecords>>;

export type Moved = "started" | "done";

/** The record that marks a directory as moved to etcd. */
export function movedRecord(value: Moved): RecordChange {
  return { kind: "moved", id: "marker", value };
}

/**
 * Returns the record that stores the feature level. `since` is the file version that the record
 * needs: 10 for level 8, and 11 for level 9. A controller whose release lacks the level thus
 * refuses the file.
 */
export function levelRecord(featureLevel: number): RecordChange {
  return { kind: "upgrade", id: "marker", value: featureLevel, since: featureLevel + 2 };
}

/** Decodes the stored records. Checksums have verified them, so their shape is not validated. */
export function fromRecords(records: Iterable<StoredRecord>) {
  const byKind = Map.groupBy(records, ({ kind }) => kind);
  const valuesOf = <T>(kind: StoredRecord["kind"]) =>
    (byKind.get(kind) ?? []).map(({ value }) => value as T);
  return {
    /** Undefined if no cluster has been bootstrapped yet. */
    identity: valuesOf<ClusterIdentity>("cluster")[0],
    workers: valuesOf<WorkerRecord>("worker"),
    assignments: valuesOf<StoredAssignment>("partition"),
    events: valuesOf<ClusterEvent>("event"),
    // Release 0.3 stores `true` for level 1.
    featureLevel: Number(valuesOf<number | true>("upgrade")[0] ?? 0),
    /** Set in a data directory whose cluster has moved into etcd. */
    moved: valuesOf<Moved>("moved")[0],
  };
}

export function identityRecord(identity: ClusterIdentity): RecordChange {
  return { kind: "cluster", id: "identity", value: identity };
}

/** The record changes for these decisions, excluding their events. */
export function decisionRecords(decisions: Decisions): readonly RecordChange[] {
  const { mapVersion } = decisions;
  return [
    ...decisions.workers.map(
      (worker): RecordChange => ({ kind: "worker", id: worker.id, value: worker }),
    ),
    ...decisions.assignments.map((assignment): RecordChange => {
      const value: StoredAssignment = { assignment, mapVersion };
      return { kind: "partition", id: String(assignment.partition), value };
    }),
  ];
}
