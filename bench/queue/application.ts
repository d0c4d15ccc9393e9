/**
 * One library's producer and worker as processes, and what happens to each of their jobs.
 *
 * The producer adds a job for each number on its standard input, and exits at its end. Both print
 * one line per event: `accepted NUMBER`, `ran NUMBER` or `error MESSAGE`.
 */
import { type ChildProcessWithoutNullStreams as Child, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { EXIT_WITH_PARENT } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Endpoint } from "./store.ts";

export const PYTHON = process.env.TEST_PYTHON ?? "python3";
const CLIENTS = join(import.meta.dir, "clients");
export const LIBRARIES = {
  bullmq: { title: "BullMQ", command: [process.execPath, join(CLIENTS, "bullmq.ts")] },
  celery: { title: "Celery", command: [PYTHON, join(CLIENTS, "queues.py"), "celery"] },
  rq: { title: "RQ", command: [PYTHON, join(CLIENTS, "queues.py"), "rq"] },
};
export type Library = keyof typeof LIBRARIES;

/** Times are those of `performance.now()`. */
export interface JobRecord {
  readonly sentAt: number;
  /** When the call that added it returned. */
  acceptedAt?: number;
  /** When a worker started the job; one time for each run. */
  readonly ranAt: number[];
}

const HUNG_MS = 45_000;
const WAIT_MS_MAX = 120_000;
const STDERR_CHARACTERS_KEPT = 1_000;

export class Application implements Disposable {
  readonly title: string;
  readonly jobs: JobRecord[] = [];
  /** What the producer's calls threw and the library reported. */
  readonly errors: { readonly at: number; readonly message: string }[] = [];
  /** When the worker exited. It is then restarted, as a supervisor would do. */
  readonly exits: number[] = [];
  readonly #children = new Set<Child>();
  readonly #producer: Child;
  #lastRunAt = 0;
  #stderr = "";

  constructor(library: Library, endpoint: Endpoint) {
    const { title, command } = LIBRARIES[library];
    const start = (role: string) => this.#start([...command, role, JSON.stringify(endpoint)]);
    const startWorker = () => {
      start("worker").on("exit", () => {
        // Restarts that fail during the same outage count as one exit.
        if (this.#lastRunAt > (this.exits.at(-1) ?? 0)) this.exits.push(performance.now());
        startWorker();
      });
    };
    this.title = title;
    this.#producer = start("producer");
    startWorker();
    process.on("exit", this[Symbol.dispose]);
  }

  add(): void {
    this.#producer.stdin.write(`${this.jobs.length}\n`);
    this.jobs.push({ sentAt: performance.now(), ranAt: [] });
  }

  /** Waits until a job that is sent from now on has run, so the worker has no backlog. */
  untilServing(): Promise<void> {
    const first = this.jobs.length;
    const hasRun = () => this.jobs.slice(first).some(({ ranAt }) => ranAt.length > 0);
    const watchdog = setTimeout(() => {
      this.#record("error The worker stopped running jobs, so the benchmark restarted it.");
      for (const child of this.#children) if (child !== this.#producer) kill(child);
      this.add();
    }, HUNG_MS);
    return this.#until("a new job to run", hasRun).finally(() => clearTimeout(watchdog));
  }

  /** Sends one job, and waits until it has run. Without other load, the worker is then idle. */
  flush(): Promise<void> {
    const served = this.untilServing();
    this.add();
    return served;
  }

  finish(): Promise<void> {
    this.#producer.stdin.end();
    return this.#until("the queue to be empty", () => this.#producer.exitCode === 0);
  }

  readonly [Symbol.dispose] = (): void => {
    process.off("exit", this[Symbol.dispose]);
    for (const child of this.#children) kill(child.removeAllListeners("exit"));
  };

  #start(command: readonly string[]): Child {
    const [program = "", ...words] = [...EXIT_WITH_PARENT, ...command];
    // A variable such as CELERY_BROKER_URL must not redirect the load.
    const env = { PATH: process.env.PATH, HOME: process.env.HOME };
    const child = spawn(program, words, { env, detached: true });
    this.#children.add(child.on("exit", () => this.#children.delete(child)));
    createInterface({ input: child.stdout }).on("line", (line) => this.#record(line));
    child.stdin.on("error", (error) => this.#record(`error ${error}`));
    child.stderr.on("data", (text) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARACTERS_KEPT);
    });
    return child;
  }

  #record(line: string): void {
    const [, event, detail = ""] = /^(\w+) (.*)/.exec(line) ?? [];
    const job = this.jobs[Number(detail)];
    if (event === "accepted" && job) job.acceptedAt = performance.now();
    if (event === "ran") {
      this.#lastRunAt = performance.now();
      job?.ranAt.push(this.#lastRunAt);
    }
    if (event === "error") this.errors.push({ at: performance.now(), message: detail.trim() });
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    const deadline = performance.now() + WAIT_MS_MAX;
    while (!condition()) {
      if (performance.now() > deadline) {
        const output = `${this.errors.at(-1)?.message ?? ""}\n${this.#stderr}`;
        throw new BenchError(`${this.title} timed out waiting for ${what}. It printed: ${output}`);
      }
      await Bun.sleep(20);
    }
  }
}

/** Celery and RQ run jobs in child processes, so the signal goes to the process group. */
function kill({ pid }: Child): void {
  if (pid !== undefined) process.kill(-pid, "SIGKILL");
}
