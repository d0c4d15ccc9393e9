/** The data model of a story, as recorded by the simulator (test/simulation/stories). */

export interface NodeState {
  readonly role: "leader" | "follower" | "candidate" | "down" | "controller";
  readonly epoch: number;
  /** Whether the node has no stored state. */
  readonly blank: boolean;
  /** What a local read at this node returns, by key. */
  readonly shows: Readonly<Record<string, string>>;
}

export type Tone = "plain" | "fault" | "good" | "bad";

export interface Step {
  /** One or two sentences. */
  readonly text: string;
  readonly tone: Tone;
  /**
   * A short label for each of the step's rows in the diagram. It is empty if the row has an arrow.
   */
  readonly signs: readonly string[];
  /** The nodes that changed since the previous step, by slot. */
  readonly nodes: Readonly<Record<string, NodeState>>;
}

/** The client's lane. A node's lane is its slot. */
export const CLIENT = -1;

export interface Arrow {
  readonly from: number;
  readonly to: number;
  readonly label: string;
  readonly tone: Tone;
  /** The rows, counted over all steps, in which it leaves and arrives. Null if it never arrives. */
  readonly leaves: number;
  readonly arrives: number | null;
}

export interface StoryRun {
  readonly steps: readonly Step[];
  readonly arrows: readonly Arrow[];
  /** A description of the violation, or null if all guarantees held. */
  readonly broken: string | null;
}

export function rowsOf(steps: readonly Step[]): number {
  return steps.reduce((rows, { signs }) => rows + signs.length, 0);
}

/** Two runs of the same schedule: one with an injected bug and one without. */
export interface Story extends Play {
  /** The ID of the injected bug. */
  readonly bug: string;
  /** What the bug does. It is shown at the step where the bug occurs. */
  readonly slip: string;
  /** That step of `withBug`, counted from 0. */
  readonly slipStep: number;
  readonly withBug: StoryRun;
}

/** A textbook scenario without an injected bug. */
export interface Classic extends Play {
  readonly withBug?: never;
}

interface Play {
  /** The name of the schedule. */
  readonly name: string;
  readonly title: string;
  readonly about: string;
  /** How kvnode prevents the violation or, for a textbook scenario, what it teaches. */
  readonly takeaway: string;
  readonly nodes: number;
  /** The names of the nodes. The default is node 0, node 1 and so on. */
  readonly lanes?: readonly string[];
  readonly writeQuorum: number;
  readonly withoutBug: StoryRun;
}
