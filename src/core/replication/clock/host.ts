/** What the clock needs from the group that hosts it. GroupState provides it. */

import type { GroupRecord } from "../../contracts/protocol/group-record.ts";
import type { Replica } from "../../entries/replica.ts";
import type { GroupOptions } from "../options.ts";

interface OfEpoch {
  readonly epoch: number;
}

export interface ClockHost {
  readonly options: Pick<GroupOptions, "clock" | "logger" | "unixClock">;
  readonly record: GroupRecord;
  readonly replica: Replica;
  readonly roster: { readonly members: readonly unknown[] };
  readonly empty: boolean;
  readonly rolledBack: boolean;
  /** Set while this node is the leader. */
  readonly leader: (OfEpoch & { tick(): void }) | undefined;
  /** `leadership` is set while this node follows a leader. */
  readonly follower: { readonly leadership: OfEpoch | undefined };
}
