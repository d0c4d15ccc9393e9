/** Runs one scripted schedule without any other faults, and records it. */

import type { NodeState } from "../../../src/console/stories/story.ts";
import type { SimulatedProcess } from "../../../src/simulation/group-machine.ts";
import { drawParameters } from "../draw-parameters.ts";
import { LEDGER } from "../forwarded/clients.ts";
import { GroupClients } from "../group-clients.ts";
import { nameOf } from "../invariants/operation-log.ts";
import type { Rule } from "../invariants/violation.ts";
import type { Parameters } from "../parameters.ts";
import { Recovery } from "../recovery.ts";
import { judge } from "../result.ts";
import { SCHEDULES, type ScheduleName } from "../schedules/schedules.ts";
import { TransactionClients } from "../transactions/clients.ts";
import { PAIR } from "../transactions/requests.ts";
import { MIXED, PLAIN, READ_ALL } from "../transactions/workload.ts";
import { readShown, World } from "../world/world.ts";
import { CLASSICS, type ClassicName } from "./classics.ts";
import type { RecordedEvent } from "./events.ts";
import type { Cast } from "./names.ts";
import { Recorder } from "./recorder.ts";
import { StoryStage } from "./story-stage.ts";

const SEED = 2;
/**
 * With SEED, these schedules' messages arrive further apart, which makes their stories too long.
 */
const SEEDS: Partial<Record<ScheduleName, number>> = {
  "promise-under-way": 3,
  "unnoted-memory": 6,
};
const FORMING_MS = 30_000;
const ANSWER_MS = 10_000;

/** The events of a schedule, and the group's final state. */
export interface Recording {
  readonly cast: Cast;
  /** The number of lanes, not counting the client's. */
  readonly nodes: number;
  readonly writeQuorum: number;
  readonly events: readonly RecordedEvent[];
  /** The final value of each key. Undefined if the story ends with its schedule. */
  readonly values: Readonly<Record<string, string>> | undefined;
  readonly rule: Rule | undefined;
}

export function record(schedule: ScheduleName): Recording {
  const { world, play, recovery, transactions, recorder } = formed(
    drawParameters(SEEDS[schedule] ?? SEED, schedule),
  );
  play(SCHEDULES[schedule].play);
  let values: ReadonlyMap<string, string | undefined> = new Map();
  if (world.violation === undefined) {
    recovery.untilWritable();
    recovery.untilEqual();
    values = recovery.readAll();
    judge(world, world.keys, values);
    values = new Map([
      ...values,
      ...concludeJoint(world, transactions),
      ...world.forwarded.conclude(),
    ]);
  }
  return {
    ...recordingOf(world, recorder.end()),
    values: Object.fromEntries([...values].map(([key, value]) => [key, nameOf(value)])),
  };
}

/** Records a textbook scenario. It ends with its schedule and is not checked for violations. */
export function recordClassic(classic: ClassicName): Recording {
  const { writeQuorum, play: playClassic } = CLASSICS[classic];
  const { world, play, recorder } = formed({ ...drawParameters(SEED, "dead-value"), writeQuorum });
  play((stage) => {
    playClassic(stage);
    // Let the last messages arrive.
    stage.pass(5);
  });
  const events = recorder.end();
  const end = events.findIndex((each) => {
    return each.kind === "deed" && each.action.does === "end-play";
  });
  return { ...recordingOf(world, events.slice(0, end)), values: undefined, rule: undefined };
}

/** Starts a new group, waits until it has formed, and starts recording. */
function formed(parameters: Parameters) {
  const world = new World({ parameters, keepsTrace: false });
  const clients = new GroupClients(world);
  const transactions = new TransactionClients(world);
  const recovery = new Recovery(world, clients);
  for (const member of world.machines) {
    member.start();
  }
  if (!recovery.untilFormed(FORMING_MS)) {
    throw new Error("the group did not form");
  }
  const recorder = new Recorder(world);
  const look = (process: SimulatedProcess) => recorder.looks(process.slot, stateOf(world, process));
  world.observers.push(look);
  world.processes.forEach(look);
  const stage = new StoryStage({ world, clients, transactions, recorder });
  const play = (schedule: (stage: StoryStage) => void) => stage.play(schedule);
  return { world, play, recovery, transactions, recorder };
}

function recordingOf(world: World, events: readonly RecordedEvent[]): Omit<Recording, "values"> {
  const { writeQuorum } = world.parameters;
  const nodes = world.machines.length;
  const cast = { noun: "node" } as const;
  return { cast, nodes, writeQuorum, events, rule: world.violation?.rule };
}

/** Reads the keys that batches write, and checks the history of those requests. */
function concludeJoint(
  world: World,
  transactions: TransactionClients,
): [string, string | undefined][] {
  const { log } = transactions;
  const { leader } = world;
  if (log.requests.length === 0 || leader === undefined) {
    return [];
  }
  const answered = transactions.ask(leader.slot, { operations: READ_ALL });
  if (!world.pollUntil(answered, ANSWER_MS)) {
    return [];
  }
  const results = log.requests.at(-1)?.results ?? [];
  log.judge();
  return READ_ALL.map(({ key }, index) => [key, results[index]]);
}

/** A node's role and epoch, and what a local read returns there. */
function stateOf(world: World, { service }: SimulatedProcess): NodeState {
  const { role, epoch, blank } = service.status();
  const shows: Record<string, string> = {};
  for (const key of [...world.clientKeys, ...PAIR, MIXED, PLAIN, LEDGER]) {
    const entry = readShown(service, key);
    if (entry !== undefined && entry !== "refused" && entry.value !== undefined) {
      shows[key] = nameOf(entry.value);
    }
  }
  return { role, epoch, blank, shows } as NodeState;
}
