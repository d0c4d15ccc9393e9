/**
 * All faults of a group, with their requirements and nominal rates per second of virtual time. A
 * run draws each rate log-uniformly between a tenth and twice the nominal one. Each fault is
 * disabled in half of the runs.
 */
import type { Feature } from "../features.ts";

export interface FaultKind {
  /** Required node features; "durable" means that the nodes of this run have disks. */
  readonly needs: readonly (Feature | "durable")[];
  readonly perSecond: number;
}

export const FAULTS = {
  /** A process crashes. Without a disk it loses its data. */
  crash: { needs: [], perSecond: 1.5 },
  /** Like crash, but the machine goes down too, so peers get no connection reset. */
  powerCut: { needs: [], perSecond: 0.7 },
  /** A process shuts down gracefully and restarts. */
  restart: { needs: [], perSecond: 0.7 },
  /** A process crashes just before, during or just after its next commit. */
  crashAtCommit: { needs: ["durable"], perSecond: 2 },
  /** A process crashes and loses its disk. */
  diskLoss: { needs: ["durable"], perSecond: 1 },
  diskFull: { needs: ["durable"], perSecond: 0.5 },
  slowDisk: { needs: ["durable"], perSecond: 0.5 },
  /** SIGSTOP, then SIGCONT. */
  pause: { needs: [], perSecond: 1 },
  /** One node's clock jumps forward or changes speed. */
  clockJump: { needs: [], perSecond: 1 },
  /** Some links close, and one end notices late. */
  breakLinks: { needs: [], perSecond: 2 },
  /** The network splits into two sides. */
  cutHalves: { needs: [], perSecond: 1 },
  /** Random pairs of nodes cannot reach each other. */
  cutPairs: { needs: [], perSecond: 1 },
  /** Random routes are cut in one direction only. */
  cutOneWay: { needs: [], perSecond: 1 },
  /** Leaders and candidates cannot reach each other, but can reach the followers. */
  cutRivals: { needs: ["election"], perSecond: 2 },
  /** One node is cut off from all others. */
  cutOff: { needs: [], perSecond: 1 },
  /** An operator promotes a random node, regardless of its state. */
  promote: { needs: ["election"], perSecond: 3 },
  /** Two operators promote two nodes at once. */
  promoteTwo: { needs: ["election"], perSecond: 1 },
  /** See scenarios.ts. */
  lostVote: { needs: ["election"], perSecond: 1 },
  isolateLeader: { needs: ["election"], perSecond: 1 },
  laggingFailover: { needs: ["election"], perSecond: 0.5 },
  slowLeader: { needs: ["election", "durable"], perSecond: 0.3 },
  wrongAddress: { needs: [], perSecond: 1 },
  changeQuorum: { needs: ["quorumEntry"], perSecond: 1 },
  changeDelay: { needs: [], perSecond: 0.5 },
  /** Some routes drop large messages but deliver small ones. */
  dropLargeMessages: { needs: [], perSecond: 0.7 },
  /** All machines go down at once, for up to an hour. */
  outage: { needs: ["durable", "election"], perSecond: 0.3 },
  /** One machine's wall clock is set to a wrong time, or corrected. */
  wrongWallClock: { needs: [], perSecond: 0.5 },
  /** A disk is copied, and later restored if the other nodes know that it has confirmed more. */
  rollback: { needs: ["durable"], perSecond: 2 },
  /** See members/member-operators.ts. These do nothing in a run whose members are fixed. */
  addMember: { needs: [], perSecond: 4 },
  addReadOnly: { needs: [], perSecond: 1 },
  removeMember: { needs: [], perSecond: 4 },
  replaceMember: { needs: [], perSecond: 3 },
  moveMember: { needs: ["durable"], perSecond: 1 },
} as const satisfies Record<string, FaultKind>;

export type FaultName = keyof typeof FAULTS;
