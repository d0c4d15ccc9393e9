/**
 * What a process takes of the machine, as Linux says it in /proc, and what it holds when its memory
 * has fallen as far as it falls after a load.
 */
import { readFileSync } from "node:fs";
import { sum } from "simple-statistics";
import { BenchError } from "../runner/bench-error.ts";

/** The unit of the times in /proc. */
const TICKS_PER_SECOND = 100;
const USER_FIELD = 11;
const SYSTEM_FIELD = 12;
const KIBIBYTE = 1024;

/** User and system time in seconds, of all its threads; throws BenchError where it has ended. */
export function processorSeconds(processId: number): number {
  const text = read(processId, "stat");
  // The second field is the name in brackets, which may hold blanks and brackets itself.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[USER_FIELD]) + Number(fields[SYSTEM_FIELD])) / TICKS_PER_SECOND;
}

/** Resident memory; throws BenchError where the process has ended. */
export function residentBytes(processId: number): number {
  const found = /^VmRSS:\s+(\d+) kB$/m.exec(read(processId, "status"));
  return Number(found?.[1]) * KIBIBYTE;
}

/** Gives the share of the processors' time that a virtual machine was denied since this call. */
export function watchStolenTime(): () => number {
  // User, nice, system, idle, iowait, irq, softirq, steal.
  const ticks = () => readFileSync("/proc/stat", "utf8").split(/\s+/).slice(1, 9).map(Number);
  const before = ticks();
  return () => {
    const passed = ticks().map((now, field) => now - (before[field] ?? 0));
    return (passed.at(-1) ?? 0) / Math.max(1, sum(passed));
  };
}

function read(processId: number, file: string): string {
  try {
    return readFileSync(`/proc/${processId}/${file}`, "utf8");
  } catch {
    throw new BenchError(
      `Of process ${processId} nothing stands in /proc: it has ended, or this is not Linux.`,
    );
  }
}

const LOOK_EVERY_MS = 250;
const SETTLE_MS_MAX = 40_000;
/** A smaller fall does not count. */
const FALLEN_SHARE = 0.995;

/**
 * How long memory must not fall until it counts as settled. A runtime with a garbage collector
 * gives memory back some seconds after the last write; others do so at once, or never.
 */
export const SETTLED_MS = { collected: 10_000, uncollected: 1_000 } as const;

/**
 * What each process holds when all of them together have given nothing back for `settledMs`, after
 * 40 seconds at the latest; what they hold then, at the signal.
 */
export async function settledResidentBytes(
  processIds: readonly number[],
  { settledMs, signal }: { readonly settledMs: number; readonly signal: AbortSignal },
): Promise<number[]> {
  let least = processIds.map(residentBytes);
  let fellAtMs = performance.now();
  const deadlineMs = fellAtMs + SETTLE_MS_MAX;
  while (performance.now() < Math.min(fellAtMs + settledMs, deadlineMs) && !signal.aborted) {
    await Bun.sleep(LOOK_EVERY_MS);
    const now = processIds.map(residentBytes);
    if (sum(now) < FALLEN_SHARE * sum(least)) fellAtMs = performance.now();
    if (sum(now) < sum(least)) least = now;
  }
  return least;
}
