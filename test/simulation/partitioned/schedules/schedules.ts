/**
 * Scripted schedules for clusters: event orders that random faults rarely or never produce. Most
 * expose one injected bug.
 */

import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { FLAPPING, lateProbe, lateRetry } from "../../schedules/deadlines.ts";
import type { ClusterParameters } from "../parameters.ts";
import * as gray from "./gray-failures.ts";
import * as plays from "./plays.ts";
import type { ClusterStage } from "./stage.ts";

export interface ClusterSchedule {
  /** The injected bug that this schedule detects. Undefined for a regression schedule. */
  readonly finds: InjectedBug | undefined;
  /** The parameters that the schedule requires. All others are drawn from the seed. */
  readonly needs: Pick<ClusterParameters, "workers" | "replicas" | "writeQuorum"> &
    Partial<ClusterParameters>;
  readonly play: (stage: ClusterStage) => void;
}

const FOUR = { workers: 4, replicas: 3, writeQuorum: 2 };
/** The default timeouts, which a worker can meet although its commits are slow. */
const PATIENT = {
  workers: 3,
  replicas: 3,
  writeQuorum: 2,
  calls: {
    heartbeatTimeoutMs: 6_000,
    heartbeatIntervalMs: 1_000,
    checkIntervalMs: 2_000,
    heartbeatCallTimeoutMs: 2_000,
    forwardTimeoutMs: 5_000,
    loss: 0,
    late: 0,
    duplication: 0,
  },
};

export const CLUSTER_SCHEDULES = {
  "takes-over-in-the-middle": {
    finds: "earlier-forgotten",
    needs: FOUR,
    play: plays.electionDuringMove,
  },
  "opens-with-nobody": { finds: "open-too-early", needs: FOUR, play: plays.opensBeforeCatchUp },
  "learner-alone": { finds: "learner-counts", needs: FOUR, play: plays.learnerAlone },
  "read-of-the-replaced": {
    finds: "read-by-min",
    needs: { workers: 5, replicas: 4, writeQuorum: 3 },
    play: plays.readOfTheReplaced,
  },
  "old-copy": { finds: "old-copy-kept", needs: FOUR, play: plays.oldReplica },
  "returns-to-tombstones": {
    finds: "tombstones-not-kept",
    needs: FOUR,
    play: plays.returnsToTombstones,
  },
  "two-names": {
    finds: "by-address",
    needs: { workers: 4, replicas: 4, writeQuorum: 3 },
    play: plays.twoNames,
  },
  "forgets-what-others-learned": {
    finds: undefined,
    needs: { workers: 3, replicas: 2, writeQuorum: 2 },
    play: plays.forgetsWhatOthersLearned,
  },
  "moves-in-peace": { finds: undefined, needs: FOUR, play: plays.plannedMove },
  "leaves-in-peace": { finds: undefined, needs: FOUR, play: plays.gracefulShutdown },
  "laggard-next-in-line": { finds: undefined, needs: FOUR, play: gray.laggardNextInLine },
  "slow-primary": { finds: undefined, needs: PATIENT, play: gray.slowPrimary },
  "full-primary": { finds: undefined, needs: PATIENT, play: gray.fullPrimary },
  "busy-workers": { finds: undefined, needs: PATIENT, play: gray.busyWorkers },
  "crash-is-noticed": { finds: undefined, needs: PATIENT, play: plays.crashIsNoticed },
  "dies-deciding": { finds: "generation-reissued", needs: FOUR, play: plays.diesDeciding },
  "dies-before-reply": { finds: "record-ignored", needs: FOUR, play: plays.diesBeforeReply },
  "late-probe": {
    finds: undefined,
    needs: { ...PATIENT, ...FOUR, ...FLAPPING },
    play: (stage) => lateProbe(stage, "A", "D"),
  },
  "late-retry": {
    finds: undefined,
    needs: { ...PATIENT, ...FOUR, ...FLAPPING },
    play: (stage) => lateRetry(stage, "A"),
  },
} as const satisfies Record<string, ClusterSchedule>;

export type ClusterScheduleName = keyof typeof CLUSTER_SCHEDULES;
