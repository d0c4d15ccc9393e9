/** Runs one scripted schedule on a partitioned cluster and records its single partition. */

import type { Assignment } from "../../../src/api/assignment.ts";
import type { HeartbeatAnswer } from "../../../src/api/heartbeat.ts";
import type { NodeState } from "../../../src/console/stories/story.ts";
import { nameOf } from "../invariants/operation-log.ts";
import type { Rule } from "../invariants/violation.ts";
import { ClusterClients } from "../partitioned/clients.ts";
import { drawClusterParameters } from "../partitioned/draw-parameters.ts";
import { Recovery } from "../partitioned/recovery.ts";
import { CLUSTER_SCHEDULES, type ClusterScheduleName } from "../partitioned/schedules/schedules.ts";
import { ClusterWorld } from "../partitioned/world/cluster-world.ts";
import type { WorkerProcess } from "../partitioned/world/surroundings.ts";
import { judge } from "../result.ts";
import { ClusterStoryStage } from "./cluster-stage.ts";
import type { Recording } from "./record.ts";
import { Recorder } from "./recorder.ts";

const SEED = 1;
const FORMING_MS = 30_000;
/** The only partition. */
const PARTITION = 0;

export function recordCluster(schedule: ClusterScheduleName): Recording {
  const parameters = drawClusterParameters(SEED, schedule);
  const world = new TolerantWorld({ parameters, keepsTrace: false });
  const clients = new ClusterClients(world);
  const recovery = new Recovery(world, clients);
  world.controller.start();
  for (const machine of world.machines) {
    machine.start();
  }
  const isStored = () => world.decisions.newest.has(PARTITION);
  if (!recovery.untilFormed(FORMING_MS) || !world.runUntil(isStored, FORMING_MS)) {
    throw new Error("the cluster did not form");
  }
  const recorder = new Recorder(world);
  observe(world, recorder);
  new ClusterStoryStage(world, clients, recorder).play(CLUSTER_SCHEDULES[schedule].play);
  let values: ReadonlyMap<string, string | undefined> = new Map();
  if (world.violation === undefined) {
    recovery.untilWritable();
    recovery.untilInPlace();
    values = recovery.readAll();
    judge(world, world.keys.all, values);
  }
  return {
    cast: { noun: "worker", controller: world.controller.slot },
    nodes: parameters.workers + 1,
    // A partitioned cluster's quorum includes the primary.
    writeQuorum: parameters.writeQuorum - 1,
    events: recorder.end(),
    values: Object.fromEntries([...values].map(([key, value]) => [key, nameOf(value)])),
    rule: world.violation?.rule,
  };
}

function observe(world: ClusterWorld, recorder: Recorder): void {
  const { controller, keys } = world;
  const look = (process: WorkerProcess) => {
    recorder.looks(process.slot, stateOf(process, keys.staged));
  };
  const lookAtController = () => {
    const { generation = 0 } = world.decisions.newest.get(PARTITION) ?? {};
    recorder.looks(controller.slot, {
      role: controller.process === undefined ? "down" : "controller",
      epoch: generation,
      blank: false,
      shows: {},
    });
  };
  world.observers.push(look);
  world.processes.forEach(look);
  lookAtController();
  const inFlight = new Map<string, number>();
  const each = (answer: HeartbeatAnswer, act: (assignment: Assignment) => void) => {
    answer.assignments.filter(({ partition }) => partition === PARTITION).forEach(act);
  };
  world.heartbeats = {
    told(answer, to) {
      lookAtController();
      each(answer, (assignment) => {
        const name = `${to} ${assignment.revision}`;
        if (!inFlight.has(name)) {
          const message = { type: "decision" as const, assignment };
          inFlight.set(name, recorder.sent(controller.slot, to, message));
        }
      });
    },
    heard(answer, by) {
      each(answer, ({ revision }) => recorder.arrived(inFlight.get(`${by} ${revision}`)));
    },
  };
}

/** Tolerates the announcement of an unstored decision, so that the story continues to the harm. */
class TolerantWorld extends ClusterWorld {
  /** The first primary that was announced for each generation. */
  readonly #primaries = new Map<number, string>();

  override told(answer: HeartbeatAnswer, to: number): void {
    super.told(answer, to);
    for (const { generation, primary } of answer.assignments) {
      const known = this.#primaries.get(generation) ?? primary;
      this.#primaries.set(generation, known);
      if (known !== primary) {
        super.broken("generation", `${generation} ${known} ${primary}`);
      }
    }
  }

  override broken(rule: Rule, message: string, key?: string): void {
    if (rule !== "generation" || !message.startsWith("sent ")) {
      super.broken(rule, message, key);
    }
  }
}

/** A worker without a replica is shown as empty, like one that lost its data. */
function stateOf({ worker }: WorkerProcess, key: string): NodeState {
  const group = worker.node.groups.get(PARTITION);
  if (group === undefined) {
    return { role: "follower", epoch: 0, blank: true, shows: {} };
  }
  const { role, blank, leader, follower } = group;
  const epoch = Math.floor(leader?.epoch ?? follower.core.holding.epoch);
  const value = blank ? undefined : group.read(key)?.value;
  return { role, epoch, blank, shows: value === undefined ? {} : { [key]: nameOf(value) } };
}
