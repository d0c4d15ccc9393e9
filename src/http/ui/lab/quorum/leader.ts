/** How this part of the console reaches the group's leader, and names its settings. */
import { durationMs, readDuration } from "../../../../base/duration.ts";

/** The base path of the current leader, on any member and on the lab's server. */
export const LEADER = "/via/leader";

/** Formats a delay range: `no delay`, `5ms` or `0.1ms–1ms`. */
export function network(minDelay: string, maxDelay: string): string {
  if (minDelay === maxDelay) return minDelay === "0ms" ? "no delay" : minDelay;
  return `${minDelay}–${maxDelay}`;
}

/** Parses a duration that the leader has formatted. */
export function toMs(text: string): number {
  const { amount = 0, unit } = readDuration(text) ?? {};
  return durationMs(amount, unit ?? "ms");
}
