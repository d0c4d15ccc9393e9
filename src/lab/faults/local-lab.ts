/**
 * The interface for injecting faults into a local cluster. The Lab view, the lessons and `kvnode
 * prove` all use it.
 */

export type NodeState = "running" | "frozen" | "stopped";

export interface LabNode {
  /** The node's ID, such as `follower2`. */
  readonly name: string;
  readonly url: string;
  readonly state: NodeState;
}

/** `stop` sends SIGTERM and `kill` SIGKILL. `freeze` suspends the process until `thaw`. */
export type NodeAction = "stop" | "kill" | "freeze" | "thaw" | "start";

/** A fault on the messages from one node to another. The opposite direction is separate. */
export interface LinkFault {
  /** No messages arrive until the link is restored. */
  readonly cut: boolean;
  /** Added to the simulated delay that applies to all links. */
  readonly delayMs: number;
}

export interface LocalLab {
  /** True for a controller with workers, false for a single group. */
  readonly partitioned: boolean;
  readonly nodes: readonly LabNode[];
  /** Resolves when the action is complete: the process has exited, or it responds again. */
  act(node: string, deed: NodeAction): Promise<void>;
  /** The link's current fault, or undefined if it has none. */
  faultOf(from: string, to: string): LinkFault | undefined;
  setLink(from: string, to: string, fault: LinkFault): Promise<void>;
  /** Restores all links and starts or resumes all nodes. */
  heal(): Promise<void>;
}
