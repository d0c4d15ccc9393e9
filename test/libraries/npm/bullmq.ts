/** BullMQ with its producer at one node, and its worker and event listener at another. */
import { FlowProducer, type Job, Queue, QueueEvents, Worker } from "bullmq";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { HOST, type Scenario } from "../places.ts";

const DELAY_MS = 100;
const HOUR_MS = 3_600_000;

async function perform(job: Job): Promise<unknown> {
  switch (job.name) {
    case "flaky":
      if (job.attemptsMade < 2) throw new Error("not yet");
      return job.attemptsMade + 1;
    case "hopeless":
      throw new Error("no luck");
    case "delayed":
      return Date.now() - job.timestamp >= DELAY_MS;
    case "sum":
      return Object.values<number>(await job.getChildrenValues()).reduce((a, b) => a + b);
    default:
      await job.updateProgress(50);
      return job.data;
  }
}

export const bullmq: Scenario = {
  async run({ name, port, otherPort }) {
    await using open = new AsyncDisposableStack();
    const errors: string[] = [];
    const use = <Part extends Queue | QueueEvents | Worker | FlowProducer>(part: Part) => {
      (part as NodeJS.EventEmitter).on("error", ({ message }) => errors.push(message));
      return open.adopt(part, () => part.close());
    };
    const at = (port: number) => ({ connection: { host: HOST, port }, prefix: `{${name}}` });
    const queue = use(new Queue("jobs", at(otherPort)));
    const events = use(new QueueEvents("jobs", { ...at(port), lastEventId: "0" }));
    const outcomes = new Map<string | undefined, unknown>();
    const progress = new Set<unknown>();
    events.on("completed", ({ jobId, returnvalue }) => outcomes.set(jobId, returnvalue));
    events.on("failed", ({ jobId, failedReason }) => outcomes.set(jobId, failedReason));
    events.on("progress", ({ data }) => progress.add(data));
    const outcomeOf = async ({ id }: Job) => {
      const what = `job ${id}`;
      await waitUntil(() => outcomes.has(id) || errors.length > 0, { what });
      return outcomes.get(id) ?? errors;
    };

    await queue.add("echo", "low", { priority: 9 });
    await queue.add("echo", "high", { priority: 1 });
    await queue.add("echo", "Zoë", { jobId: "once" });
    await queue.add("echo", "duplicate", { jobId: "once" });
    await queue.add("echo", "next hour", { delay: HOUR_MS });
    // A lock that outlasts any stall of the machine keeps a job from running twice.
    const worker = use(new Worker("jobs", perform, { ...at(port), lockDuration: HOUR_MS }));
    await waitUntil(() => outcomes.size === 3 || errors.length > 0, { what: "the first jobs" });
    const order = [...outcomes.values()];

    const backoff = { type: "exponential", delay: 20 };
    const [flaky, hopeless, delayed] = await Promise.all([
      queue.add("flaky", {}, { attempts: 3, backoff }).then(outcomeOf),
      queue.add("hopeless", {}, { attempts: 2 }).then(outcomeOf),
      queue.add("delayed", {}, { delay: DELAY_MS, removeOnComplete: true }).then(outcomeOf),
    ]);
    const children = [3, 4].map((data) => ({ name: "echo", queueName: "jobs", data }));
    const flows = use(new FlowProducer(at(otherPort)));
    const flow = await flows.add({ name: "sum", queueName: "jobs", children });
    const sum = await outcomeOf(flow.job);

    const counts = await queue.getJobCounts("waiting", "active", "delayed", "completed", "failed");
    await worker.close();
    await queue.obliterate();
    const left = await queue.getJobCountByTypes("delayed", "completed", "failed");
    return { order, flaky, hopeless, delayed, sum, progress: [...progress], counts, left, errors };
  },
  expected: {
    order: ["Zoë", "high", "low"],
    flaky: 3,
    hopeless: "no luck",
    delayed: true,
    sum: 7,
    progress: [50],
    counts: { waiting: 0, active: 0, delayed: 1, completed: 7, failed: 1 },
    left: 0,
    errors: [],
  },
};
