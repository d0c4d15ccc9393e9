/**
 * Processes that run jobs. Each serves every injected bug, because loading and compiling the nodes'
 * code takes as long as dozens of runs.
 */
import type { Subprocess } from "bun";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import type { SimulatedRun } from "../result.ts";
import type { Job } from "./job.ts";

export interface JobResult extends Pick<SimulatedRun, "seed" | "sums" | "hash" | "violation"> {
  /** The bugs whose hooks the run has evaluated, if the workers record them. */
  readonly reached: readonly InjectedBug[] | undefined;
}

export interface WorkersOptions {
  /** A process is started only when a job has to wait. */
  readonly size: number;
  readonly recordsReached?: boolean;
}

type Task = PromiseWithResolvers<JobResult> & { readonly job: Job };

/** The profile of a run is flat, so the top compiler tier costs more time than it saves. */
const ENGINE_OPTIONS = {
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_useConcurrentJIT: "0",
  BUN_JSC_useConcurrentGC: "0",
};

export class Workers implements Disposable {
  readonly #options: WorkersOptions;
  readonly #processes: Subprocess[] = [];
  readonly #waiting: Task[] = [];
  /** For each idle process, the function that gives it the next task. */
  readonly #idle: (() => void)[] = [];

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  /** Jobs start in the order of these calls. It rejects if a worker exits. */
  run(job: Job): Promise<JobResult> {
    const task = { job, ...Promise.withResolvers<JobResult>() };
    this.#waiting.push(task);
    if (this.#idle.length > 0) this.#idle.pop()?.();
    else if (this.#processes.length < this.#options.size) this.#start();
    return task.promise;
  }

  /** Ends all processes. The jobs that are left never settle. */
  [Symbol.dispose](): void {
    for (const child of this.#processes.splice(0)) child.kill();
  }

  #start(): void {
    const { dir } = import.meta;
    const preload = this.#options.recordsReached ? ["--preload", `${dir}/reached-bugs.ts`] : [];
    let task: Task | undefined;
    const takeNext = () => {
      task = this.#waiting.shift();
      if (task === undefined) this.#idle.push(takeNext);
      else child.send(task.job);
    };
    const child: Subprocess = Bun.spawn([process.execPath, ...preload, `${dir}/worker.ts`], {
      env: { ...ENGINE_OPTIONS, ...process.env },
      stdio: ["ignore", "inherit", "inherit"],
      ipc(message: "ready" | JobResult) {
        if (message !== "ready") task?.resolve(message);
        takeNext();
      },
    });
    this.#processes.push(child);
    void child.exited.then((code) => {
      if (!this.#processes.includes(child)) return;
      this.#processes.splice(this.#processes.indexOf(child), 1);
      const error = new Error(`a worker exited with code ${code} in ${JSON.stringify(task?.job)}`);
      for (const each of [task, ...this.#waiting.splice(0)]) each?.reject(error);
    });
  }
}
