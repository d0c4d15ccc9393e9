/**
 * A timer that logs event loop stalls to stderr. It is preloaded into the leader (BUN_OPTIONS), so
 * the unmodified executable is measured. The GC log (BUN_JSC_logGC) goes to the same stream, which
 * orders its entries between the ticks.
 *
 * Each tick writes `@time gap cpu` in milliseconds: Unix time, the time since the previous tick,
 * and the thread's CPU time in between. After a long gap, a `#` line with the profiler's most
 * frequent stack comes first.
 */
import * as engine from "bun:jsc";
import { writeSync } from "node:fs";

/** Short compared with the stalls that matter, but long enough to cost little. */
const TICK_MS = 5;
/** Shorter turns are normal under load. */
const NAMED_MS_LEAST = 8;
const FRAMES_NAMED = 3;
const STANDARD_ERROR = 2;

interface Profiler {
  startSamplingProfiler(): void;
  /** Returns the samples since the last call. */
  samplingProfilerStackTraces(): {
    readonly traces: readonly { readonly frames: readonly { readonly name: string }[] }[];
  };
}

// Bun's types misspell the second method's name.
const profiler = engine as unknown as Profiler;
const profiled = process.env.KVNODE_SOAK_PROFILE === "1";
if (profiled) profiler.startSamplingProfiler();

let last = performance.now();
let lastCpu = threadMs();

setInterval(() => {
  const now = performance.now();
  const cpu = threadMs();
  const gap = now - last;
  // Read on every tick, because unread samples stay in memory.
  const work = profiled ? mostSampled() : "";
  // A thread that was waiting for a CPU has no meaningful stack.
  const long = gap >= NAMED_MS_LEAST && cpu - lastCpu >= TICK_MS;
  const named = long && work !== "" ? `#${work}\n` : "";
  const at = (performance.timeOrigin + now).toFixed(1);
  const tick = `@${at} ${gap.toFixed(2)} ${(cpu - lastCpu).toFixed(2)}\n`;
  writeSync(STANDARD_ERROR, `\n${named}${tick}`);
  last = now;
  lastCpu = cpu;
}, TICK_MS).unref();

function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** `12 of 14 samples in filter < add < apply`, with the innermost named function first. */
function mostSampled(): string {
  const { traces } = profiler.samplingProfilerStackTraces();
  const counts = new Map<string, number>();
  for (const { frames } of traces) {
    const names = frames.map(({ name }) => name).filter((name) => name !== "");
    if (names.includes(mostSampled.name)) continue;
    const stack = names.slice(0, FRAMES_NAMED).join(" < ");
    counts.set(stack, (counts.get(stack) ?? 0) + 1);
  }
  const [most] = [...counts].sort(([, one], [, other]) => other - one);
  if (most === undefined || most[0] === "") return "";
  return `${most[1]} of ${traces.length} samples in ${most[0]}`;
}
