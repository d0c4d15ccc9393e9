/** A BullMQ producer and its workers, which record what happens to each job outside the store. */
import { Queue, type RedisOptions, Worker } from "bullmq";
import { BenchError } from "../runner/bench-error.ts";

/** Times are those of `performance.now()`. */
export interface JobRecord {
  readonly sentAt: number;
  readonly delayed: boolean;
  /** When `add` succeeded. */
  acceptedAt?: number;
  /** When a worker started the job; one time for each run. */
  readonly ranAt: number[];
}

export const WORKERS = 2;
export const JOB_MS = 5;
/** Every second job waits this long. The others run at once, so they are hardly ever at risk. */
export const JOB_DELAY_MS = 1_000;
export const RECONNECT_MS = 100;
/** BullMQ's default. */
export const LOCK_MS = 30_000;
/** A resent `add` is ignored only while the job with its ID exists. */
const COMPLETED_JOBS_KEPT = 2_000;
const WAIT_MS_MAX = 90_000;
const REPLY_MS_MAX = 2_000;

export function workerOptions(lockMs: number) {
  // By default, a job that stalls in two failovers fails without another run.
  const stalls = { stalledInterval: Math.ceil(lockMs / 6), maxStalledCount: 100 };
  return { concurrency: 25, lockDuration: lockMs, ...stalls };
}

export class Application implements AsyncDisposable {
  readonly jobs: JobRecord[] = [];
  /** The messages of failed calls and of the workers' errors, with their counts. */
  readonly errors = new Map<string, number>();
  readonly #queue: Queue;
  readonly #workers: Worker[];
  #timer: Timer | undefined;
  #unanswered = 0;

  constructor(store: RedisOptions, lockMs: number) {
    const connection = { ...store, maxRetriesPerRequest: null, retryStrategy: () => RECONNECT_MS };
    const defaultJobOptions = { removeOnComplete: COMPLETED_JOBS_KEPT };
    this.#queue = new Queue("jobs", { connection, defaultJobOptions }).on("error", this.#note);
    const perform = async ({ data }: { data: { index: number } }) => {
      this.jobs[data.index]?.ranAt.push(performance.now());
      await Bun.sleep(JOB_MS);
    };
    this.#workers = Array.from({ length: WORKERS }, () =>
      new Worker("jobs", perform, { connection, ...workerOptions(lockMs) }).on("error", this.#note),
    );
  }

  /** Adds jobs at a fixed rate, whether or not the store answers. */
  async start(perSecond: number): Promise<void> {
    await Promise.all([this.#queue, ...this.#workers].map((each) => each.waitUntilReady()));
    const startedAt = performance.now();
    this.#timer = setInterval(() => {
      const due = ((performance.now() - startedAt) * perSecond) / 1000;
      while (this.jobs.length < due) void this.#add();
    }, 1000 / perSecond);
  }

  /** Waits until a job that is sent from now on has run, so the workers have no backlog. */
  async untilServing(): Promise<void> {
    const first = this.jobs.length;
    const hasRun = () => this.jobs.slice(first).some(({ ranAt }) => ranAt.length > 0);
    await this.#until("a new job to run", hasRun);
  }

  /** Stops adding jobs, and waits until the queue has none left to run, including stalled ones. */
  async drain(): Promise<void> {
    clearInterval(this.#timer);
    await this.#until("every add to be answered", () => this.#unanswered === 0);
    await this.#until("the queue to be empty", async () => {
      const left = this.#queue.getJobCountByTypes("waiting", "active", "delayed").catch(() => 1);
      return (await Promise.race([left, Bun.sleep(REPLY_MS_MAX)])) === 0;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all([...this.#workers.map((each) => each.close(true)), this.#queue.disconnect()]);
  }

  async #until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = performance.now() + WAIT_MS_MAX;
    while (!(await condition())) {
      if (performance.now() > deadline) {
        const errors = [...this.errors.keys()].join("; ") || "none";
        throw new BenchError(`Timed out waiting for ${what}. BullMQ's errors: ${errors}`);
      }
      await Bun.sleep(50);
    }
  }

  async #add(): Promise<void> {
    const index = this.jobs.length;
    const job: JobRecord = { sentAt: performance.now(), delayed: index % 2 === 1, ranAt: [] };
    const delay = job.delayed ? JOB_DELAY_MS : 0;
    this.jobs.push(job);
    this.#unanswered++;
    try {
      await this.#queue.add("job", { index }, { jobId: `job-${index}`, delay });
      job.acceptedAt = performance.now();
    } catch (error) {
      this.#note(error as Error);
    }
    this.#unanswered--;
  }

  readonly #note = ({ message }: Error): void => {
    const kind = message.replace(/(?<=job-|127\.0\.0\.1:)\d+/g, "N");
    this.errors.set(kind, (this.errors.get(kind) ?? 0) + 1);
  };
}
