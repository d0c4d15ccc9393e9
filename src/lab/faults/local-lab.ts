/**
 * What can be done to a cluster that runs on this machine as child processes: by a person on its
 * page, by a lesson, and by `kvnode prove`.
 */

export type NodeState = "running" | "frozen" | "stopped";

export interface LabNode {
  /** Its id, such as `follower2`. */
  readonly name: string;
  readonly url: string;
  readonly state: NodeState;
}

/** `stop`: as a person would; `kill`: at once; `freeze`: it neither runs nor ends until `thaw`. */
export type NodeDeed = "stop" | "kill" | "freeze" | "thaw" | "start";

/** What happens to messages on their way from one node to another; the way back is another link. */
export interface LinkFault {
  /** Nothing arrives until it is healed. */
  readonly cut: boolean;
  /** On top of the simulated network that all links share. */
  readonly delayMs: number;
}

export interface LocalLab {
  /** A controller and its workers; else a leader and its followers. */
  readonly partitioned: boolean;
  readonly nodes: readonly LabNode[];
  /** Resolves when it is done: the process has ended, or answers. */
  act(node: string, deed: NodeDeed): Promise<void>;
  /** Faults of a link that stand now; a whole link has none. */
  faultOf(from: string, to: string): LinkFault | undefined;
  setLink(from: string, to: string, fault: LinkFault): Promise<void>;
  /** Every link is whole and every node runs. */
  heal(): Promise<void>;
}
