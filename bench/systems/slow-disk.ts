/** Runs any program with slower syncs. `slow-disk.c` explains how. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BenchError } from "../runner/bench-error.ts";

export type SlowDisk = ReturnType<typeof createSlowDisk>;

/** The disk serves one program, and keeps its own files in `directory`. */
export function createSlowDisk(directory: string, delayMs: number) {
  const [launcher, counts] = [join(directory, "slow-disk"), join(directory, "counts")];
  compile(launcher);
  return {
    /** The words that precede the program's command. */
    prefix: [launcher, `${1_000 * delayMs}`, counts],
    /** How many calls it has delayed so far. */
    delayed() {
      const bytes = readFileSync(counts);
      return {
        mainThread: bytes.readUInt32LE(0),
        otherThreads: bytes.readUInt32LE(4),
        syncedWrites: bytes.readUInt32LE(8),
      };
    },
  };
}

function compile(launcher: string): void {
  const advice = "The slow disk needs Linux 5.19 and a C compiler; --disks fast leaves it out.";
  if (Bun.which("cc") === null) throw new BenchError(advice);
  const source = join(import.meta.dir, "slow-disk.c");
  const { success, stderr } = Bun.spawnSync(["cc", "-pthread", "-o", launcher, source]);
  if (!success) throw new BenchError(`${advice}\n${stderr}`);
}
