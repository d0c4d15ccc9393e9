/**
 * What a node is told of its ways to others where faults are tried out: by the command that started
 * it on this machine, see cli/local-cluster. Other nodes know no such thing.
 */

/** What happens on one way between two nodes. */
export interface WayFault {
  /** Nothing arrives. */
  readonly cut: boolean;
  /** Everything arrives so much later. */
  readonly delayMs: number;
}

/** From this node to another one of this machine. */
export interface LinkRule extends WayFault {
  /** The other node's port. */
  readonly port: number;
  /** The way from there to here. */
  readonly back: WayFault;
}

/** Calls `take` with all rules that hold, whenever they change; a way without one is whole. */
export type OnLinkRules = (take: (rules: readonly LinkRule[]) => void) => void;
