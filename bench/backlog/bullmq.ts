/** A day with a backlog in BullMQ. */
import { type JobsOptions, Queue, Worker } from "bullmq";
import { HOST } from "../../test/support/processes/free-port.ts";
import { count } from "../runner/words.ts";
import { type Step, step } from "./step.ts";

const BULK = 1_000;
const RESULT = "x".repeat(1_200_000);
const DAY_MS = 86_400_000;

export async function* bullmq(port: number, jobs: number): AsyncGenerator<Step> {
  await using open = new AsyncDisposableStack();
  const queue = new Queue("backlog", { connection: { host: HOST, port } });
  open.defer(() => queue.close());
  const some = Math.ceil(jobs / 30);
  const middle = String(some + Math.ceil(jobs / 2));
  const waiting = () => queue.getWaitingCount();

  await add(queue, some);
  yield step(`run ${count(some)} jobs`, some, () => work(queue, some));
  yield step(`add ${count(jobs)} jobs`, jobs, () => add(queue, jobs).then(waiting));
  yield step("list 100 jobs", 100, async () => (await queue.getWaiting(100, 199)).length);
  const job = await queue.getJob(middle);
  yield step("get a job's state", "waiting", () => job?.getState());
  yield step("remove a job", jobs - 1, () => job?.remove().then(waiting));
  yield step("store a result of 1.2 MB", true, async () => {
    return (await queue.getJob(await completeOne(queue, RESULT)))?.returnvalue === RESULT;
  });
  yield step(`turn on removeOnComplete with ${count(some)} old jobs`, 10, async () => {
    await completeOne(queue, "done", { removeOnComplete: { count: 10 } });
    return queue.getCompletedCount();
  });
  yield step("pause", true, () => queue.pause().then(() => queue.isPaused()));
  await add(queue, 2 * some, { delay: DAY_MS });
  yield step("drain the backlog", 0, () => queue.drain().then(waiting));
  yield step(`clean ${count(some)} delayed jobs`, some, async () => {
    return (await queue.clean(0, some, "delayed")).length;
  });
  yield step(`obliterate ${count(some)} jobs`, 0, async () => {
    await queue.obliterate();
    return queue.getJobCountByTypes("delayed", "completed");
  });
}

async function add(queue: Queue, jobs: number, opts: JobsOptions = {}): Promise<void> {
  for (let first = 0; first < jobs; first += BULK) {
    const length = Math.min(BULK, jobs - first);
    await queue.addBulk(
      Array.from({ length }, (_, at) => ({ name: "mail", data: { user: first + at }, opts })),
    );
  }
}

/** Runs this many jobs, and returns how many the queue counts as completed. */
async function work(queue: Queue, jobs: number): Promise<number> {
  const { connection } = queue.opts;
  const worker = new Worker(queue.name, async () => "sent", { connection, concurrency: 50 });
  let left = jobs;
  await new Promise<void>((resolve, reject) => {
    worker.on("completed", () => --left === 0 && resolve());
    worker.on("failed", (_, error) => reject(error)).on("error", reject);
  }).finally(() => worker.close());
  return queue.getCompletedCount();
}

/** Completes the next job at a new worker with these options, and returns the job's ID. */
async function completeOne(queue: Queue, result: string, options = {}): Promise<string> {
  const worker = new Worker(queue.name, null, { connection: queue.opts.connection, ...options });
  try {
    const job = await worker.getNextJob("token");
    await job?.moveToCompleted(result, "token", false);
    return job?.id ?? "";
  } finally {
    await worker.close();
  }
}
