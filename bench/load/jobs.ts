/**
 * A BullMQ queue and its worker. Each client adds its next job when its previous one has been
 * completed, so no backlog counts as throughput. BullMQ sends no WAIT.
 */
import { Queue, Worker } from "bullmq";
import type { LoadOptions } from "./load.ts";
import { type RequestResult, SERVED } from "./protocol.ts";
import { type LoadRecord, LoadRecorder } from "./record.ts";
import { valueFor } from "./workload.ts";

export interface JobsOptions extends Omit<LoadOptions, "request"> {
  readonly clients: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

/** Records one row per job. Ends at the first error. */
export async function runJobs(options: JobsOptions): Promise<LoadRecord> {
  const { hostname: host, port, clients, timeoutMs = 20_000, signal } = options;
  const connection = { host, port };
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker("jobs", async () => {}, { connection, concurrency: clients });
  const waiting = new Map<number, (result: RequestResult) => void>();
  let failed = false;
  const fail = (result: RequestResult) => {
    failed = true;
    for (const resolve of waiting.values()) resolve(result);
  };
  const onError = ({ message }: Error) => fail({ status: 0, body: message, failure: "wrong" });
  queue.on("error", onError);
  worker.on("error", onError).on("completed", ({ data }) => waiting.get(data.row)?.(SERVED));
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

  const recorder = new LoadRecorder({ keepBodies: false });
  const endsAt = performance.now() + options.seconds * 1000;
  const watchdog = setTimeout(() => fail({ status: 0, body: "", failure: "timeout" }), timeoutMs);
  const runClient = async () => {
    while (recorder.started < options.requests && !failed && !signal?.aborted) {
      const [row, sentAt] = [recorder.start(), performance.now()];
      const result = await new Promise<RequestResult>((resolve) => {
        waiting.set(row, resolve);
        queue.add("job", { row, text: valueFor(row, options.valueBytes) }).catch(onError);
      });
      waiting.delete(row);
      watchdog.refresh();
      if (recorder.complete(row, sentAt, result) >= endsAt) break;
    }
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  clearTimeout(watchdog);
  const record = recorder.finish();
  await Promise.all([worker.close(failed), queue.close()]);
  return record;
}
