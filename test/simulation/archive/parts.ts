import type { World } from "../world/world.ts";
import type { CommittedStates } from "./committed-states.ts";
import type { LeaderStreams } from "./leader-streams.ts";
import type { MarkChecks } from "./mark-checks.ts";
import type { SimulatedWriter } from "./simulated-writer.ts";
import type { ArchiveSums } from "./sums.ts";
import type { ArchiveWorkload } from "./workload.ts";

/** What the ending of a run with an archive works with. */
export interface ArchiveParts {
  readonly world: World;
  readonly states: CommittedStates;
  readonly checks: MarkChecks;
  readonly streams: LeaderStreams;
  readonly undoStreams: LeaderStreams;
  readonly writer: SimulatedWriter;
  readonly workload: ArchiveWorkload;
  readonly sums: ArchiveSums;
  /** Waits for a new mark with the group's state. */
  catchUp(): void;
}
