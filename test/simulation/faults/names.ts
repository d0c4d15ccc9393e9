/**
 * All faults of a group, with their requirements and nominal rates per second of virtual time. A
 * run draws each rate log-uniformly between a tenth and twice the nominal one. Each run
 * switches on a random subset of them (`drawRates`).
 */

export interface FaultKind {
  readonly perSecond: number;
  readonly needsDisk?: true;
}

export const FAULTS = {
  /** A process crashes. Without a disk it loses its data. */
  crash: { perSecond: 1.5 },
  /** Like crash, but the machine goes down too, so peers get no connection reset. */
  powerCut: { perSecond: 0.7 },
  /** A process shuts down gracefully and restarts. */
  restart: { perSecond: 0.7 },
  /** A process crashes just before, during or just after its next commit. */
  crashAtCommit: { perSecond: 2, needsDisk: true },
  /** A process crashes and loses its disk. */
  diskLoss: { perSecond: 1, needsDisk: true },
  diskFull: { perSecond: 0.5, needsDisk: true },
  slowDisk: { perSecond: 0.5, needsDisk: true },
  /** SIGSTOP, then SIGCONT. */
  pause: { perSecond: 1 },
  /** One long command or a stream of slow requests; see busy.ts. */
  busy: { perSecond: 1 },
  /** One node's clock jumps forward or changes speed. */
  clockJump: { perSecond: 1 },
  /** Some links close, and one end notices late. */
  breakLinks: { perSecond: 2 },
  /** The network splits into two sides. */
  cutHalves: { perSecond: 1 },
  /** Random pairs of nodes cannot reach each other. */
  cutPairs: { perSecond: 1 },
  /** Random routes are cut in one direction only. */
  cutOneWay: { perSecond: 1 },
  /** Leaders and candidates cannot reach each other, but can reach the followers. */
  cutRivals: { perSecond: 2 },
  /** One node is cut off from all others. */
  cutOff: { perSecond: 1 },
  /** An operator promotes a random node, regardless of its state. */
  promote: { perSecond: 3 },
  /** Two operators promote two nodes at once. */
  promoteTwo: { perSecond: 1 },
  /** See scenarios.ts. */
  lostVote: { perSecond: 1 },
  isolateLeader: { perSecond: 1 },
  laggingFailover: { perSecond: 0.5 },
  slowLeader: { perSecond: 0.3, needsDisk: true },
  wrongAddress: { perSecond: 1 },
  /** See failover-with-gaps.ts. */
  failoverWithGaps: { perSecond: 3 },
  changeQuorum: { perSecond: 1 },
  changeDelay: { perSecond: 0.5 },
  /** Some routes drop large messages but deliver small ones. */
  dropLargeMessages: { perSecond: 0.7 },
  /** All machines go down at once, for up to an hour. */
  outage: { perSecond: 0.3, needsDisk: true },
  /** One machine's wall clock is set to a wrong time, or corrected. */
  wrongWallClock: { perSecond: 0.5 },
  /** A disk is copied, and later restored if the other nodes know that it has confirmed more. */
  rollback: { perSecond: 2, needsDisk: true },
  /** See members/member-operators.ts. These do nothing in a run whose members are fixed. */
  addMember: { perSecond: 4 },
  addReadOnly: { perSecond: 1 },
  removeMember: { perSecond: 4 },
  replaceMember: { perSecond: 3 },
  moveMember: { perSecond: 1, needsDisk: true },
} as const satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;
