/** The stalls of a process's event loop, as its status reports them. */

export interface StallStatus {
  /** How often the process has done nothing else for 100 ms or longer since it started. */
  readonly count: number;
  readonly totalMs: number;
  /** The longest stall that ended in the last minute, or 0. */
  readonly longestMs: number;
}

/** Returns the current figures. */
export type ReadStalls = () => StallStatus;
