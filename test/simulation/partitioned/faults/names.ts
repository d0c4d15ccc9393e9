/** All faults of a cluster. Those without a comment are the same as in a group. */
import type { FaultKind } from "../../faults/names.ts";

export const FAULTS = {
  crash: { perSecond: 0.8 },
  powerCut: { perSecond: 0.6 },
  /** Two workers crash at once. */
  crashTwo: { perSecond: 0.3 },
  /** All workers and the controller lose power. */
  blackout: { perSecond: 0.1, needsDisk: true },
  /** SIGTERM: a worker hands over its partitions, exits, and restarts later. */
  leave: { perSecond: 0.5 },
  /** A worker is away long enough to be replaced, and then returns with a stale replica. */
  absence: { perSecond: 0.4 },
  crashAtCommit: { perSecond: 1, needsDisk: true },
  diskLoss: { perSecond: 0.5, needsDisk: true },
  diskFull: { perSecond: 0.4, needsDisk: true },
  slowDisk: { perSecond: 0.4, needsDisk: true },
  /** SIGSTOP, then SIGCONT. The worker receives a read as soon as it resumes. */
  pause: { perSecond: 0.8 },
  busy: { perSecond: 0.6 },
  clockJump: { perSecond: 0.7 },
  breakLinks: { perSecond: 1 },
  /** One worker's hostname resolves to another worker. */
  wrongAddress: { perSecond: 0.5 },
  /** All messages to and from one node take much longer. */
  slowLinks: { perSecond: 0.5 },
  /** The network splits into two sides, with the controller on one of them. */
  cutHalves: { perSecond: 0.6 },
  cutPairs: { perSecond: 0.6 },
  cutOneWay: { perSecond: 0.6 },
  cutOff: { perSecond: 0.6 },
  /** A worker can reach its peers but not the controller. */
  cutFromController: { perSecond: 0.7 },
  /** A worker can reach the controller but not its peers. */
  cutFromPeers: { perSecond: 0.7 },
  /** See scenarios.ts. */
  isolatePrimary: { perSecond: 0.8 },
  controllerCrash: { perSecond: 0.7 },
  /** The controller crashes just before, during or just after a commit, before it responds. */
  controllerCrashAtCommit: { perSecond: 1 },
  controllerDiskFull: { perSecond: 0.4 },
  controllerSlowDisk: { perSecond: 0.4 },
  controllerPause: { perSecond: 0.5 },
  controllerClockJump: { perSecond: 0.4 },
  /** An operator starts or cancels draining a worker. */
  drain: { perSecond: 0.4 },
  /** Large messages between a worker and its peers are dropped, but small ones are delivered. */
  dropLargeMessages: { perSecond: 0.7 },
} as const satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;
