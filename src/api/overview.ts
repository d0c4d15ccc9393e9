/** `GET /overview`: all nodes of a group or a partitioned cluster, as the console shows them. */

/** A statement about the health of the group or cluster. */
export interface Finding {
  readonly tone: "ok" | "warn" | "bad";
  readonly title: string;
  /** What the title means, or what to do. May be empty. */
  readonly sentence: string;
}

/** Something that needs attention, and what to do about it. */
export interface Note {
  readonly message: string;
  /** To be run in this order, exactly as they are. */
  readonly commands: readonly string[];
}

/** Counters since a node started. Requests are counted by the node that the client called. */
export interface Traffic {
  /** HTTP requests on keys, and Redis commands. */
  readonly requests: number;
  readonly writes: number;
  /** The total time that those writes took. */
  readonly writeMs: number;
}

/** Fields are null if they do not apply, or if the node did not respond. */
export interface OverviewNode {
  /** Its NODE_ID, or its host and port if that is unknown. */
  readonly name: string;
  readonly address: string;
  readonly role:
    | "leader"
    | "follower"
    | "candidate"
    | "learner"
    | "read-only"
    | "controller"
    | "worker"
    | null;
  /** A node is `down` if it does not respond, and no leader or controller hears from it. */
  readonly state: "up" | "catching up" | "draining" | "not ready" | "down";
  readonly epoch: number | null;
  /** How many writes it lacks, according to its leader or primaries. */
  readonly lagEntries: number | null;
  readonly keys: number | null;
  readonly memory: { readonly usedBytes: number; readonly limitBytes: number } | null;
  /** On a worker: how many partitions it leads, and of how many it has a replica. */
  readonly partitions: { readonly primaries: number; readonly replicas: number } | null;
  readonly traffic: Traffic | null;
}

/** From a leader to a follower, or from the controller to a worker. */
export interface OverviewLink {
  readonly from: string;
  readonly to: string;
  readonly up: boolean;
}

export interface Overview {
  readonly partitioned: boolean;
  /** The name of the leader in the highest epoch, or of the leading controller. */
  readonly leader: string | null;
  readonly writeQuorum: number | null;
  /** The most serious condition. */
  readonly headline: Finding;
  /** Everything else that needs attention. */
  readonly warnings: readonly Note[];
  /** In an order that a failover does not change. */
  readonly nodes: readonly OverviewNode[];
  readonly links: readonly OverviewLink[];
}
