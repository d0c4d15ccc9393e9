/**
 * Schedules that chance finds seldom or never, written down: each shows the harm that one mistake
 * does. In a part of the runs one of them comes first, before the run's own misfortunes.
 */
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import type { Parameters } from "../parameters.ts";
import * as copies from "./copies.ts";
import type { Stage } from "./stage.ts";
import * as elections from "./takeovers.ts";
import * as together from "./together.ts";

export interface Schedule {
  /** Where this is switched on it breaks a promise; undefined: it once found a fault. */
  readonly finds: InjectedBug | undefined;
  /** What it needs of the group; all else is drawn. */
  readonly needs: Pick<Parameters, "nodes" | "writeQuorum"> & Partial<Parameters>;
  readonly play: (stage: Stage) => void;
}

const CLIENTS = {
  ...{ count: 2, keys: 4, thinkMs: 100, valueLength: 0 },
  ...{ readShare: 0.2, removeShare: 0.1, wrongNodeShare: 0 },
};
const THREE = { nodes: 3, writeQuorum: 1, clients: CLIENTS };
/** With a client that changes keys together, who also looks at what each node shows. */
const TOGETHER = { ...THREE, transactions: { clients: 1, thinkMs: 100 } };
const SLOW_COPIES = { minDelayMs: 40, maxDelayMs: 60 };
/** Three fill a page. */
const LARGE_VALUES = { ...CLIENTS, valueLength: 100_000 };

export const SCHEDULES = {
  "own-promise-alone": { finds: "r-minus-1", needs: THREE, play: elections.ownPromiseAlone },
  overtaken: {
    finds: "most-advanced",
    needs: { ...THREE, minDelayMs: 0, maxDelayMs: 50 },
    play: elections.overtaken,
  },
  "dead-value": { finds: "merge-all", needs: THREE, play: elections.deadValue },
  "half-way-there": {
    finds: "ack-unsynced",
    needs: { ...THREE, clients: LARGE_VALUES },
    play: copies.halfWayThere,
  },
  "unfenced-leader": { finds: "no-fence", needs: THREE, play: elections.unfencedLeader },
  "blank-promise": { finds: "blank-votes", needs: THREE, play: elections.blankPromise },
  "promise-under-way": { finds: "forget-promise", needs: THREE, play: elections.promiseUnderWay },
  "forgotten-tombstone": {
    finds: "tombstone-at-quorum",
    needs: THREE,
    play: copies.forgottenTombstone,
  },
  "unnoted-memory": {
    finds: "no-notes",
    needs: { nodes: 6, writeQuorum: 3 },
    play: elections.unnotedMemory,
  },
  "forgotten-promise": {
    finds: "notes-ignored",
    needs: { nodes: 6, writeQuorum: 3 },
    play: elections.forgottenPromise,
  },
  "led-since": {
    finds: "again-c-minus-1",
    needs: { nodes: 5, writeQuorum: 2 },
    play: elections.ledSince,
  },
  "quorum-unheard": {
    finds: "quorum-early",
    needs: { nodes: 5, writeQuorum: 3 },
    play: elections.quorumUnheard,
  },
  "full-disk": { finds: "ack-before-commit", needs: THREE, play: copies.fullDisk },
  "overwritten-in-catch-up": {
    finds: "jump-early",
    needs: { ...THREE, clients: LARGE_VALUES, minDelayMs: 40, maxDelayMs: 60 },
    play: copies.overwrittenInCatchUp,
  },
  "two-names": {
    finds: "by-address",
    needs: { nodes: 4, writeQuorum: 2, clients: CLIENTS },
    play: copies.twoNames,
  },
  "read-of-the-deposed": {
    finds: "read-unconfirmed",
    needs: THREE,
    play: elections.readOfTheDeposed,
  },
  "comes-and-goes": {
    finds: "stands-unasked",
    needs: { ...THREE, failoverMs: 1_000 },
    play: elections.comesAndGoes,
  },
  "leader-with-one-ear": {
    finds: undefined,
    needs: { nodes: 5, writeQuorum: 2, clients: CLIENTS, failoverMs: 1_000 },
    play: elections.leaderWithOneEar,
  },
  "all-at-once": {
    finds: undefined,
    needs: { ...THREE, failoverMs: 1_000 },
    play: elections.allAtOnce,
  },
  "decided-too-early": {
    finds: "decided-on-uncommitted",
    needs: { ...TOGETHER, ...SLOW_COPIES },
    play: together.decidedTooEarly,
  },
  "read-too-early": {
    finds: "read-in-batch",
    needs: { ...TOGETHER, ...SLOW_COPIES },
    play: together.readTooEarly,
  },
  "half-a-batch": {
    finds: "shown-half-way",
    needs: { ...TOGETHER, clients: LARGE_VALUES },
    play: together.halfABatch,
  },
  "half-on-disk": {
    finds: undefined,
    needs: { ...TOGETHER, clients: LARGE_VALUES },
    play: together.halfOnDisk,
  },
  "dies-inheriting": { finds: undefined, needs: THREE, play: elections.diesInheriting },
} as const satisfies Record<string, Schedule>;

export type ScheduleName = keyof typeof SCHEDULES;
