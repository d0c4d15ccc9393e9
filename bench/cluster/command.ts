import { resolve } from "node:path";
import { BenchError } from "../runner/bench-error.ts";
import { EXIT_WITH_PARENT, nodeCommand } from "./processes.ts";

/** Runs a `kvnode` command silently, and returns its costs. Throws BenchError if it fails. */
export async function runCommand(
  line: string,
  { executable, signal }: { executable?: string | undefined; signal: AbortSignal },
) {
  const program = executable === undefined ? nodeCommand().words : [resolve(executable)];
  const words = [...EXIT_WITH_PARENT, ...program, ...line.split(" ")];
  const startedAtMs = performance.now();
  const child = Bun.spawn(words, { stdio: ["ignore", "ignore", "pipe"], signal });
  const errors = await child.stderr.text();
  const code = await child.exited;
  if (code !== 0) throw new BenchError(`kvnode ${line} exited with ${code}. ${errors}`.trim());
  const usage = child.resourceUsage();
  return {
    seconds: (performance.now() - startedAtMs) / 1000,
    cpuSeconds: Number(usage?.cpuTime.total) / 1e6,
    peakBytes: Number(usage?.maxRSS),
  };
}
