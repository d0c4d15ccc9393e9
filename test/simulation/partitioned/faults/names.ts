/**
 * All faults of a cluster, with whether they need disks and their nominal rates per second of
 * virtual time. A run draws each rate log-uniformly between a tenth and twice the nominal one. Each
 * fault is disabled in half of the runs.
 */

export interface FaultKind {
  readonly needsDisk: boolean;
  readonly perSecond: number;
}

export const FAULTS = {
  /** A worker's process crashes. Without a disk it loses its data. */
  crash: { needsDisk: false, perSecond: 0.8 },
  /** Like crash, but the machine goes down too, so peers get no connection reset. */
  powerCut: { needsDisk: false, perSecond: 0.6 },
  /** Two workers crash at once. */
  crashTwo: { needsDisk: false, perSecond: 0.3 },
  /** All workers and the controller lose power. */
  blackout: { needsDisk: true, perSecond: 0.1 },
  /** SIGTERM: a worker hands over its partitions, exits, and restarts later. */
  leave: { needsDisk: false, perSecond: 0.5 },
  /** A worker is away long enough to be replaced, and then returns with a stale replica. */
  absence: { needsDisk: false, perSecond: 0.4 },
  /** A process crashes just before, during or just after its next commit. */
  crashAtCommit: { needsDisk: true, perSecond: 1 },
  /** A process crashes and loses its disk. */
  diskLoss: { needsDisk: true, perSecond: 0.5 },
  diskFull: { needsDisk: true, perSecond: 0.4 },
  slowDisk: { needsDisk: true, perSecond: 0.4 },
  /** SIGSTOP, then SIGCONT. The worker receives a read as soon as it resumes. */
  pause: { needsDisk: false, perSecond: 0.8 },
  /** One worker's clock jumps forward or changes speed. */
  clockJump: { needsDisk: false, perSecond: 0.7 },
  /** Some links close, and one end notices late. */
  breakLinks: { needsDisk: false, perSecond: 1 },
  /** One worker's hostname resolves to another worker. */
  wrongAddress: { needsDisk: false, perSecond: 0.5 },
  /** All messages to and from one node take much longer. */
  slowLinks: { needsDisk: false, perSecond: 0.5 },
  /** The network splits into two sides, with the controller on one of them. */
  cutHalves: { needsDisk: false, perSecond: 0.6 },
  /** Random pairs of nodes cannot reach each other. */
  cutPairs: { needsDisk: false, perSecond: 0.6 },
  /** Random routes are cut in one direction only. */
  cutOneWay: { needsDisk: false, perSecond: 0.6 },
  /** One node is cut off from all others. */
  cutOff: { needsDisk: false, perSecond: 0.6 },
  /** A worker can reach its peers but not the controller. */
  cutFromController: { needsDisk: false, perSecond: 0.7 },
  /** A worker can reach the controller but not its peers. */
  cutFromPeers: { needsDisk: false, perSecond: 0.7 },
  /** See scenarios.ts. */
  isolatePrimary: { needsDisk: false, perSecond: 0.8 },
  controllerCrash: { needsDisk: false, perSecond: 0.7 },
  /** The controller crashes just before, during or just after a commit, before it responds. */
  controllerCrashAtCommit: { needsDisk: false, perSecond: 1 },
  controllerDiskFull: { needsDisk: false, perSecond: 0.4 },
  controllerSlowDisk: { needsDisk: false, perSecond: 0.4 },
  controllerPause: { needsDisk: false, perSecond: 0.5 },
  controllerClockJump: { needsDisk: false, perSecond: 0.4 },
  /** An operator starts or cancels draining a worker. */
  drain: { needsDisk: false, perSecond: 0.4 },
  /** Large messages between a worker and its peers are dropped, but small ones are delivered. */
  dropLargeMessages: { needsDisk: false, perSecond: 0.7 },
} as const satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;
