/** Adds, removes or drains a fixed number of BullMQ jobs, in a queue without a worker. */
import { Queue } from "bullmq";
import type { JobBatchCall, LoadSpec, Target } from "./load-spec.ts";
import { type RequestResult, SERVED } from "./protocol.ts";
import { type LoadRecord, LoadRecorder } from "./record.ts";
import { keyOf, valueFor } from "./workload.ts";

/** Records the whole batch as one row. A fill puts the queue into the state that `call` needs. */
export async function runJobBatch(
  call: JobBatchCall,
  { hostname: host, port }: Target,
  { clients, workload, timeoutMs = 20_000 }: LoadSpec,
): Promise<LoadRecord> {
  const { keys, valueBytes, fill = false } = workload;
  const connection = { host, port, commandTimeout: timeoutMs, retryStrategy: () => null };
  // An error of the connection also rejects the calls.
  const queue = new Queue(call, { connection }).on("error", () => {});
  const jobs = Array.from({ length: keys }, (_, number) => {
    const data = { text: valueFor(number, valueBytes) };
    return { name: "job", data, opts: { jobId: keyOf(number, "job") } };
  });
  const unclaimed = jobs.values();
  const removeSome = async () => {
    for (const { opts } of unclaimed) await queue.remove(opts.jobId);
  };
  const calls = {
    addBulk: () => queue.addBulk(jobs),
    remove: () => Promise.all(Array.from({ length: clients }, removeSome)),
    drain: () => queue.drain(),
  };
  const opposite = call === "addBulk" ? "drain" : "addBulk";
  const step = fill ? opposite : call;
  const run = async (): Promise<RequestResult> => {
    await calls[step]();
    const [found, expected] = [await queue.getWaitingCount(), step === "addBulk" ? keys : 0];
    return found === expected ? SERVED : wrong(`${step} left ${found} jobs instead of ${expected}`);
  };
  const failed = await queue.getWaitingCount().then(() => undefined, wrong);
  const recorder = new LoadRecorder({ keepBodies: false });
  const [row, sentAt] = [recorder.start(), performance.now()];
  recorder.complete(row, sentAt, failed ?? (await run().catch(wrong)));
  const record = recorder.finish();
  await queue.close();
  return record;
}

function wrong(reason: unknown): RequestResult {
  return { status: 0, body: String(reason), failure: "wrong" };
}
