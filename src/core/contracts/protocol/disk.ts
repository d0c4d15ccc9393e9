/** The speed of a node's disk, as nodes report it to each other, the controller and operators. */
import { flag, object, real, type TypeOf } from "../schema.ts";

/** A disk whose commits take this long on average for a sustained time is slow. */
export const SLOW_COMMIT_MS = 100;
/** Moving leadership is worth it only if the other disk is this many times faster. */
const FASTER_BY = 5;

export const DISK = object({
  commitMs: real(0.4, { minimum: 0, description: "The average duration of recent commits." }),
  slow: flag(false, `Commits have taken ${SLOW_COMMIT_MS} ms or longer for a while.`),
});
export type DiskStatus = TypeOf<typeof DISK>;

/** Whether `disk` is much faster than `than`. A disk that is not known is neither. */
export function isMuchFaster(disk: DiskStatus | null | undefined, than: DiskStatus): boolean {
  return (
    disk != null && than.commitMs >= SLOW_COMMIT_MS && disk.commitMs * FASTER_BY <= than.commitMs
  );
}

/** One disk commit, shared by all requests of its turn. Both times are NaN until it has ended. */
export interface CommitTimes {
  readonly startedMs: number;
  readonly endedMs: number;
}
