/** bee-queue with its producer at one node and its worker at another. */
import Queue from "bee-queue";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { HOST, type Scenario } from "../places.ts";

const DELAY_MS = 100;

export const beeQueue: Scenario = {
  async run({ name, port, otherPort }) {
    await using open = new AsyncDisposableStack();
    const errors: string[] = [];
    const connect = (port: number, settings: Queue.QueueSettings) => {
      const redis = { host: HOST, port };
      const queue = new Queue<string>("bees", { redis, prefix: `{${name}}`, ...settings });
      queue.on("error", ({ message }) => errors.push(message));
      return open.adopt(queue, () => queue.close(60_000)).ready();
    };
    const producer = await connect(otherPort, { isWorker: false });
    const worker = await connect(port, { activateDelayedJobs: true, delayedDebounce: 20 });
    const outcomes: Record<string, unknown> = {};
    producer.on("job succeeded", (id, result) => Object.assign(outcomes, { [id]: result }));
    producer.on("job failed", (id, { message }) => Object.assign(outcomes, { [id]: message }));

    const dueAt = Date.now() + DELAY_MS;
    let attempts = 0;
    worker.process(2, async ({ id, data }: Queue.Job<string>) => {
      if (id === "hopeless" || (id === "flaky" && ++attempts < 3)) throw new Error("no luck");
      return id === "delayed" ? Date.now() >= dueAt : data;
    });
    const job = (id: string) => producer.createJob<string>("Zoë").setId(id);
    await job("delayed").delayUntil(dueAt).save();
    await job("flaky").retries(2).backoff("fixed", 20).save();
    await producer.saveAll([job("plain"), job("hopeless").retries(1)]);
    const isDone = () => Object.keys(outcomes).length === 4 || errors.length > 0;
    await waitUntil(isDone, { what: "the jobs" });

    const stalled = await worker.checkStalledJobs();
    const { newestJob: _, ...counts } = await producer.checkHealth();
    return { outcomes, attempts, stalled, counts, errors };
  },
  expected: {
    outcomes: { plain: "Zoë", flaky: "Zoë", hopeless: "no luck", delayed: true },
    attempts: 3,
    stalled: 0,
    counts: { waiting: 0, active: 0, succeeded: 3, failed: 1, delayed: 0 },
    errors: [],
  },
};
