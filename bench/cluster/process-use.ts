/** Reads the CPU time and memory of a process from /proc. Throws BenchError if it has exited. */
import { readFileSync } from "node:fs";
import { sum } from "simple-statistics";
import { BenchError } from "../runner/bench-error.ts";

/** The unit of the times in /proc. */
const TICKS_PER_SECOND = 100;
const USER_FIELD = 11;
const SYSTEM_FIELD = 12;
const KIBIBYTE = 1024;

/** User and system time of all threads. */
export function cpuSeconds(processId: number): number {
  const text = read(processId, "stat");
  // The second field is the name in parentheses, which may contain spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[USER_FIELD]) + Number(fields[SYSTEM_FIELD])) / TICKS_PER_SECOND;
}

export function residentBytes(processId: number): number {
  const found = /^VmRSS:\s+(\d+) kB$/m.exec(read(processId, "status"));
  return Number(found?.[1]) * KIBIBYTE;
}

function read(processId: number, file: string): string {
  try {
    return readFileSync(`/proc/${processId}/${file}`, "utf8");
  } catch {
    throw new BenchError(
      `Cannot read /proc/${processId}: the process has exited, or this system is not Linux.`,
    );
  }
}

const POLL_MS = 250;
const WAIT_MS_MAX = 40_000;
/** A smaller decrease is ignored. */
const DECREASE_FACTOR = 0.995;

/** Returns each process's memory once the total has not fallen for `stableMs`, or after 40 s. */
export async function stableResidentBytes(
  processIds: readonly number[],
  { stableMs, signal }: { readonly stableMs: number; readonly signal: AbortSignal },
): Promise<number[]> {
  let least = processIds.map(residentBytes);
  let fellAtMs = performance.now();
  const deadlineMs = fellAtMs + WAIT_MS_MAX;
  while (performance.now() < Math.min(fellAtMs + stableMs, deadlineMs) && !signal.aborted) {
    await Bun.sleep(POLL_MS);
    const now = processIds.map(residentBytes);
    if (sum(now) < DECREASE_FACTOR * sum(least)) fellAtMs = performance.now();
    if (sum(now) < sum(least)) least = now;
  }
  return least;
}
