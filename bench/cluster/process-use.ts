/** Reads the CPU time and memory of a process on Linux. Throws BenchError if it has exited. */
import { dlopen } from "bun:ffi";
import { readFileSync, writeFileSync } from "node:fs";
import { BenchError } from "../runner/bench-error.ts";

/** The unit of the times in /proc. */
const TICKS_PER_SECOND = 100;
/** The fields with the user time. The system time follows each. */
const OWN_FIELD = 11;
const CHILDREN_FIELD = 13;
const KIBIBYTE = 1024;

/** /proc counts in steps of 10 ms, and the CPU clock of a process in nanoseconds. */
const clocks = openClocks();
export const HAS_CPU_CLOCKS = clocks !== undefined;

function openClocks() {
  try {
    return dlopen("libc.so.6", {
      clock_getcpuclockid: { args: ["i32", "ptr"], returns: "i32" },
      clock_gettime: { args: ["i32", "ptr"], returns: "i32" },
    }).symbols;
  } catch {
    return undefined;
  }
}

/** User and system time of all threads. */
export function cpuSeconds(processId: number): number {
  const [clock, time] = [new Int32Array(1), new BigInt64Array(2)];
  const hasClock = clocks?.clock_getcpuclockid(processId, clock) === 0;
  if (hasClock && clocks.clock_gettime(clock[0] ?? 0, time) === 0) {
    return Number(time[0]) + Number(time[1]) / 1e9;
  }
  return secondsAt(processId, OWN_FIELD);
}

/** User and system time of the children that have exited. */
export function childrenCpuSeconds(processId: number): number {
  return secondsAt(processId, CHILDREN_FIELD);
}

function secondsAt(processId: number, field: number): number {
  const text = read(processId, "stat");
  // The second field is the name in parentheses, which may contain spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[field]) + Number(fields[field + 1])) / TICKS_PER_SECOND;
}

/** The kernel updates it when the thread sleeps, and otherwise with each tick of 1 to 10 ms. */
export function mainThreadMs(processId: number): number {
  return Number.parseInt(read(processId, "schedstat"), 10) / 1e6;
}

export function residentBytes(processId: number): number {
  return readField(processId, "status", "VmRSS") * KIBIBYTE;
}

/** The highest resident memory since the start, or since `resetPeak`. */
export function peakResidentBytes(processId: number): number {
  return readField(processId, "status", "VmHWM") * KIBIBYTE;
}

export function resetPeak(processId: number): void {
  writeFileSync(`/proc/${processId}/clear_refs`, "5");
}

/** Counts direct writes, and pages whenever they become dirty, also of exited children. */
export function writtenBytes(processId: number): number {
  return readField(processId, "io", "write_bytes");
}

function readField(processId: number, file: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(read(processId, file))?.[1]);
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
