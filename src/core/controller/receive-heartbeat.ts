/**
 * Processes heartbeats. They may be delayed, duplicated or from a process that has exited. So a
 * report about a generation counts only for that generation, and only the latest generation's
 * primary is trusted about the state of followers.
 */

import type { Assignment } from "../contracts/protocol/assignment.ts";
import type { DiskStatus } from "../contracts/protocol/disk.ts";
import {
  HEARTBEAT_PROTOCOL,
  type Heartbeat,
  keepsOtherData,
  type LeadReport,
  type ReplicaReport,
} from "../contracts/protocol/heartbeat.ts";
import type { ClusterState, Partition, Worker, WorkerRecord } from "./cluster-state.ts";
import { addWorker, setPresence } from "./create-cluster.ts";
import { challengeFor, isOutdated, refusedInstance } from "./heartbeat-order.ts";
import { hasOtherName } from "./identity.ts";
import type { Refusal } from "./refusals.ts";
import { levelMaxOf } from "./upgrade.ts";
import { isCopy } from "./view.ts";

export type HeartbeatResult =
  | { readonly refused: Refusal }
  | { readonly refused: undefined; readonly wantsAll: boolean; readonly challenge?: number };

/** How often all reports are requested again, in case a worker does not number its heartbeats. */
const REPORT_ALL_MS = 60_000;
const FORMER_INSTANCES_MAX = 16;

/** Processes a well-formed heartbeat. Call `plan` afterward. */
export function receiveHeartbeat(
  state: ClusterState,
  heartbeat: Heartbeat,
  nowMs: number,
): HeartbeatResult {
  state.nowMs = Math.max(state.nowMs, nowMs);
  const refused = refusalOf(state, heartbeat);
  if (refused !== undefined) {
    return { refused };
  }
  const known = state.byId.get(heartbeat.id);
  if (known !== undefined && isOutdated(known, heartbeat)) {
    return { refused: undefined, wantsAll: true };
  }
  const challenge = known && challengeFor(known, heartbeat, state.nowMs);
  if (known !== undefined && challenge !== undefined) {
    // Count the heartbeat as a sign of life anyway. If the controller's disk is failing, it can't
    // send the challenge, and the worker would otherwise time out.
    if (known.liveness !== "down") known.lastHeartbeatMs = state.nowMs;
    return { refused: undefined, wantsAll: true, challenge };
  }
  const worker = known ?? join(state, heartbeat);
  updateWorker(state, worker, heartbeat);
  worker.serial = heartbeat.serial ?? 0;
  worker.lastHeartbeatMs = state.nowMs;
  worker.formerSender = undefined;
  worker.featureLevelMax = levelMaxOf(heartbeat);
  if (worker.stopping !== heartbeat.stopping) {
    worker.stopping = heartbeat.stopping;
    markAll(state, worker);
    if (heartbeat.stopping) {
      state.clusterChanges.push({ type: "worker_stopping", worker: heartbeat.id });
    }
  }
  receiveDisk(state, worker, heartbeat.disk);
  receiveRefusing(state, worker, heartbeat.refusing ?? []);
  if (heartbeat.complete) {
    if (!worker.reported) {
      // This is the first complete report. A replica that it omits is now known to be missing, so
      // reevaluate all of the worker's partitions.
      markAll(state, worker);
    }
    worker.reported = true;
    worker.reportedMs = state.nowMs;
    forgetUnnamed(state, worker, heartbeat.copies);
  }
  for (const report of heartbeat.copies) {
    if (worker.partitions.has(report.partition)) {
      setReport(state, state.partitions[report.partition] as Partition, worker, report);
    }
  }
  const old = state.nowMs - worker.reportedMs >= REPORT_ALL_MS;
  return { refused: undefined, wantsAll: !worker.reported || old };
}

/** Starts or stops moving a worker's replicas away. Returns false if the worker is unknown. */
export function setDraining(state: ClusterState, id: string, draining: boolean): boolean {
  const worker = state.byId.get(id);
  if (worker === undefined) {
    return false;
  }
  if (worker.record.draining !== draining) {
    setRecord(state, worker, { draining });
    markAll(state, worker);
    state.clusterChanges.push({
      type: draining ? "worker_draining" : "worker_undrained",
      worker: id,
    });
  }
  return true;
}

/** Discards all of this worker's reports, so that they are requested again. */
export function forgetReports(state: ClusterState, worker: Worker): void {
  worker.reported = false;
  forgetUnnamed(state, worker, []);
  markAll(state, worker);
}

/** Marks all of this worker's partitions for `plan` to reevaluate. */
function markAll(state: ClusterState, worker: Worker): void {
  for (const number of worker.partitions) {
    state.dirty.add(number);
  }
}

function refusalOf(state: ClusterState, heartbeat: Heartbeat): Refusal | undefined {
  const { identity } = state;
  const { id, cluster, clusterId } = heartbeat;
  if (heartbeat.protocol !== HEARTBEAT_PROTOCOL) {
    const message =
      `${id} uses protocol ${heartbeat.protocol}, but this controller uses ` +
      `${HEARTBEAT_PROTOCOL}: run the same version of kvnode on both.`;
    return { code: "other_protocol", message };
  }
  if (cluster !== "" && cluster !== identity.name) {
    return { code: "other_cluster", message: hasOtherName(heartbeat, identity.name) };
  }
  if (clusterId !== undefined && clusterId !== identity.id) {
    const message = keepsOtherData({ id, clusterId }, identity.id, state.settings.shared);
    return { code: "other_cluster", message };
  }
  if (state.behind !== undefined) {
    return { code: "controller_behind", message: state.behind };
  }
  if (heartbeat.mapVersion > state.mapVersion) {
    const message =
      `${id} has a newer partition map than this controller (version ` +
      `${heartbeat.mapVersion}, here ${state.mapVersion}): ` +
      (state.settings.shared
        ? "restore the newest snapshot of etcd."
        : "start the controller with its newest directory.");
    // Anyone can claim a newer map, so trust only a worker that has this cluster's data.
    if (clusterId === identity.id) {
      state.behind = message;
    }
    return { code: "controller_behind", message };
  }
  return refusedName(state, heartbeat) ?? refusedInstance(state, heartbeat);
}

function refusedName(state: ClusterState, heartbeat: Heartbeat): Refusal | undefined {
  const { id, address, clusterId } = heartbeat;
  const holder = state.byId.get(id);
  if (holder !== undefined && holder.record.address !== address) {
    const bringsData = clusterId === state.identity.id;
    if (holder.liveness !== "down" || (holder.partitions.size > 0 && !bringsData)) {
      const message =
        `The ID ${id} belongs to the worker at ${holder.record.address}: ` +
        (bringsData
          ? "if it has moved here, stop the old process, and this one will replace it shortly."
          : "give this one another NODE_ID.");
      return { code: "id_taken", message };
    }
  }
  for (const other of holder?.record.address === address ? [] : state.workers) {
    const { record } = other;
    if (record.address === address && record.id !== id && other.liveness === "up") {
      const message =
        `The address ${address} belongs to ${record.id}, which is up: give ${id} its own ` +
        "ADDRESS.";
      return { code: "address_taken", message };
    }
  }
  return undefined;
}

function join(state: ClusterState, heartbeat: Heartbeat): Worker {
  const { id, address } = heartbeat;
  const record = { id, address, slot: state.workers.length, draining: false };
  state.lastJoinedMs = state.nowMs;
  state.clusterChanges.push({ type: "worker_joined", worker: id, detail: address });
  state.unstored.add(record.slot);
  return addWorker(state, record, "up");
}

/** Records whether the worker has moved, restarted or come back. */
function updateWorker(state: ClusterState, worker: Worker, heartbeat: Heartbeat): void {
  const { id, address, instance } = heartbeat;
  state.firstHeartbeatMs ??= state.nowMs;
  if (worker.record.address !== address) {
    setRecord(state, worker, { address });
    state.clusterChanges.push({ type: "worker_moved", worker: id, detail: address });
  }
  if (worker.instance !== instance) {
    if (worker.instance !== undefined) {
      const others = worker.formerInstances.filter((one) => one !== instance);
      worker.formerInstances = [...others, worker.instance].slice(-FORMER_INSTANCES_MAX);
      state.clusterChanges.push({ type: "worker_restarted", worker: id });
    }
    worker.instance = instance;
    forgetReports(state, worker);
  }
  if (worker.liveness === "down") {
    state.clusterChanges.push({ type: "worker_back", worker: id });
    forgetReports(state, worker);
  }
  if (worker.liveness !== "up") {
    worker.liveness = "up";
    state.idealsStale = true;
    markAll(state, worker);
    // Restart the timeouts, because the worker could not lead while it was down.
    for (const number of worker.partitions) {
      const partition = state.partitions[number] as Partition;
      if (partition.assignment?.primary === id) {
        partition.waitingSinceMs = state.nowMs;
      }
    }
  }
}

function receiveDisk(state: ClusterState, worker: Worker, disk: DiskStatus | undefined): void {
  const changed = (disk?.slow ?? false) !== (worker.disk?.slow ?? false);
  worker.disk = disk;
  if (changed) {
    const type = disk?.slow ? "worker_slow" : "worker_fast";
    const detail = `${Math.round(disk?.commitMs ?? 0)} ms`;
    state.clusterChanges.push({ type, worker: worker.record.id, detail });
  }
  // Reevaluate a slow primary at each heartbeat, because another disk may have become faster.
  if (changed || (disk?.slow === true && worker.primaries > 0)) {
    markAll(state, worker);
  }
}

function receiveRefusing(state: ClusterState, worker: Worker, ids: readonly string[]): void {
  const sinceMs = new Map<Worker, number>();
  for (const primary of new Set(ids.flatMap((id) => state.byId.get(id) ?? []))) {
    sinceMs.set(primary, worker.refusedSinceMs.get(primary) ?? state.nowMs);
    // Check for a crash of this primary at each report, without waiting for the periodic check.
    if (primary.liveness === "up") markAll(state, primary);
  }
  worker.refusedSinceMs = sinceMs;
}

function setRecord(state: ClusterState, worker: Worker, change: Partial<WorkerRecord>): void {
  worker.record = { ...worker.record, ...change };
  state.unstored.add(worker.record.slot);
  state.idealsStale = true;
}

function forgetUnnamed(state: ClusterState, worker: Worker, named: readonly ReplicaReport[]): void {
  const partitions = new Set(named.map((report) => report.partition));
  for (const number of worker.partitions) {
    if (!partitions.has(number)) {
      setReport(state, state.partitions[number] as Partition, worker, undefined);
    }
  }
}

function setReport(
  state: ClusterState,
  partition: Partition,
  worker: Worker,
  report: ReplicaReport | undefined,
): void {
  const { slot } = worker.record;
  const before = partition.copies.get(slot);
  if (report === undefined) partition.copies.delete(slot);
  else partition.copies.set(slot, report);
  if (before?.copy !== report?.copy || before?.blank !== report?.blank) {
    state.dirty.add(partition.partition);
  }
  if (partition.assignment?.primary === worker.record.id) {
    setLead(state, partition, leadOf(partition.assignment, report));
  }
}

/** Returns the report's leadership only if it is for the assigned generation and copy number. */
function leadOf(assignment: Assignment, report: ReplicaReport | undefined): LeadReport | undefined {
  const member = assignment.members.find((copy) => copy.worker === assignment.primary);
  const lead = report?.leads;
  return lead?.generation === assignment.generation && report?.copy === member?.copy
    ? lead
    : undefined;
}

function setLead(state: ClusterState, partition: Partition, reportedLead: LeadReport | undefined) {
  const before = partition.lead;
  // Once an epoch is open (serving), it stays open, so a report to the contrary is outdated.
  const open = reportedLead?.open || (before?.open && before.epoch === reportedLead?.epoch);
  const lead = reportedLead === undefined ? undefined : { ...reportedLead, open: open === true };
  if (fingerprintOf(before) !== fingerprintOf(lead)) {
    state.dirty.add(partition.partition);
  }
  partition.lead = lead;
  if (lead === undefined) {
    if (before !== undefined) {
      partition.waitingSinceMs = state.nowMs;
      partition.starvedSinceMs = undefined;
    }
    state.unserved.add(partition.partition);
    return;
  }
  reportLosses(state, partition, lead);
  partition.led = true;
  partition.lastFollowers = lead.followers;
  const starved = reachedMembers(partition, lead) < state.identity.writeQuorum;
  partition.starvedSinceMs = starved ? (partition.starvedSinceMs ?? state.nowMs) : undefined;
  setPresence(state.unserved, partition.partition, starved || !lead.open);
  if (!starved && lead.open) {
    partition.attempts = 0;
  }
  if (lead.open && before?.open !== true) {
    opened(state, partition);
  }
}

/** Emits events when a partition continues although acknowledged writes may be lost. */
function reportLosses(state: ClusterState, partition: Partition, lead: LeadReport): void {
  const { assignment, bootstrapEpoch, possibleLosses, lastFollowers } = partition;
  const worker = assignment?.primary;
  const slot = assignment?.members.find((copy) => copy.worker === worker)?.slot ?? -1;
  if (lead.founded && lead.epoch !== bootstrapEpoch) {
    // A partition that has never served had no writes to lose.
    if (assignment?.begun && (bootstrapEpoch > 0 || lastFollowers.some(({ synced }) => synced))) {
      state.clusterChanges.push({ type: "began_anew", worker, partition: partition.partition });
    }
    partition.bootstrapEpoch = lead.epoch;
  }
  if (lead.possibleLosses > (possibleLosses.get(slot) ?? 0)) {
    state.clusterChanges.push({ type: "possible_loss", worker, partition: partition.partition });
  }
  possibleLosses.set(slot, lead.possibleLosses);
}

function opened(state: ClusterState, partition: Partition): void {
  const { assignment } = partition;
  if (state.handingOver.delete(partition.partition)) {
    state.budgetFreed = true;
  }
  if (partition.lossReported) {
    partition.lossReported = false;
    state.clusterChanges.push({ type: "found", partition: partition.partition });
  }
  if (assignment !== undefined && assignment.earlier.length > 0) {
    const { primary } = assignment;
    state.clusterChanges.push({ type: "opened", worker: primary, partition: partition.partition });
  }
}

/** How many members the leader is connected to, including itself. */
function reachedMembers(partition: Partition, lead: LeadReport): number {
  const members = partition.assignment?.members ?? [];
  const reached = lead.followers.filter((follower) => {
    return follower.connected && members.some((member) => isCopy(member, follower));
  });
  return reached.length + 1;
}

/** The part of a leader's report that decisions depend on. It omits the followers' lag counts. */
function fingerprintOf(lead: LeadReport | undefined): string {
  if (lead === undefined) {
    return "";
  }
  const followers = lead.followers.map(({ worker, copy, connected, synced, lagging }) => {
    return `${worker} ${copy} ${connected} ${synced} ${lagging}`;
  });
  return `${lead.generation} ${lead.epoch} ${lead.open} ${followers.join()}`;
}
