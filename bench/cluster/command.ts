import { resolve } from "node:path";
import { BenchError } from "../runner/bench-error.ts";
import { EXIT_WITH_PARENT, nodeCommand } from "./processes.ts";

/** Runs a `kvnode` command, and discards its output. Throws BenchError if it fails. */
export async function runCommand(
  line: string,
  { executable, signal }: { executable?: string | undefined; signal: AbortSignal },
): Promise<void> {
  const program = executable === undefined ? nodeCommand().words : [resolve(executable)];
  const words = [...EXIT_WITH_PARENT, ...program, ...line.split(" ")];
  const child = Bun.spawn(words, { stdio: ["ignore", "ignore", "pipe"], signal });
  const errors = await child.stderr.text();
  const code = await child.exited;
  if (code !== 0) throw new BenchError(`kvnode ${line} exited with ${code}. ${errors}`.trim());
}
