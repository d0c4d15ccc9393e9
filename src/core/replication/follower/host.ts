/** What the parts of a follower need from the group that hosts them. */
import type { GroupAssignment, GroupOptions } from "../options.ts";
import type { GroupFollower } from "./group-follower.ts";

export interface OwnLeadership {
  readonly epoch: number;
  readonly lease: { holds(): boolean };
  confirmLeadership(): Promise<void>;
}

export interface FollowerHost {
  readonly options: GroupOptions;
  /** The controller's latest assignment; undefined without a controller. */
  readonly assigned?: GroupAssignment | undefined;
  /** The follower state. It is replaced when this node steps down or is rolled back. */
  readonly follower: GroupFollower;
  /** Set while this node is the leader. */
  readonly leader: OwnLeadership | undefined;
  /** The group clock in ms, as known to this node. */
  readonly clock: { read(): number };
  schedule(): void;
}
