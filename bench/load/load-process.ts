/**
 * Runs the load driver in a separate process, so that its CPU time can be measured alone. The
 * process is reused for many loads, so that its code stays optimized.
 */
import { join } from "node:path";
import type { Subprocess } from "bun";
import type { LoadResult, LoadSpec } from "./load-spec.ts";
import type { LoadWatch } from "./run-load.ts";

export type ToDriver = { readonly spec: LoadSpec } | "stop";

export type FromDriver =
  { readonly completed: number } | { readonly result: LoadResult } | { readonly error: string };

const SCRIPT = join(import.meta.dir, "load-process-main.ts");

interface Run {
  readonly onProgress: ((completed: number) => void) | undefined;
  readonly ended: PromiseWithResolvers<LoadResult>;
}

/** The process starts with the constructor, and exits on `stop` or with its parent. */
export class LoadProcess {
  readonly #process: Subprocess<"ignore", "inherit", "inherit">;
  readonly [Symbol.asyncDispose] = () => this.stop();
  #run: Run | undefined;

  constructor() {
    this.#process = Bun.spawn([process.execPath, SCRIPT], {
      stdin: "ignore",
      stdout: "inherit",
      stderr: "inherit",
      // Ctrl-C must reach only the benchmark, which then stops the driver.
      detached: true,
      ipc: (message: FromDriver) => this.#take(message),
      onExit: () => this.#run?.ended.reject(new Error("The load driver has exited.")),
    });
  }

  /** Runs one load at a time, until it ends or is aborted. */
  async run(spec: LoadSpec, { onProgress, signal }: LoadWatch = {}): Promise<LoadResult> {
    if (this.#run !== undefined) throw new Error("The load driver is already running a load.");
    const ended = Promise.withResolvers<LoadResult>();
    this.#run = { onProgress, ended };
    const stop = () => this.#send("stop");
    signal?.addEventListener("abort", stop);
    try {
      this.#send({ spec });
      if (signal?.aborted) stop();
      return await ended.promise;
    } finally {
      signal?.removeEventListener("abort", stop);
      this.#run = undefined;
    }
  }

  async stop(): Promise<void> {
    this.#process.kill();
    await this.#process.exited;
  }

  #send(message: ToDriver): void {
    this.#process.send(message);
  }

  #take(message: FromDriver): void {
    if (this.#run === undefined) return;
    const { ended, onProgress } = this.#run;
    if ("completed" in message) onProgress?.(message.completed);
    else if ("result" in message) ended.resolve(message.result);
    else ended.reject(new Error(message.error));
  }
}
