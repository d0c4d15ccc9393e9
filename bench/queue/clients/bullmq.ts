/** A BullMQ producer or worker with default settings. `../application.ts` defines its output. */
import { Queue, Worker } from "bullmq";
import type { Endpoint } from "../store.ts";

const [role, json = ""] = process.argv.slice(2);
const { host, ports, sentinelName: name } = JSON.parse(json) as Endpoint;
const nodes = ports.map((port) => ({ host, port }));
const connection = name === undefined ? { ...nodes[0] } : { name, sentinels: nodes };
const report = (error: unknown) => console.log(`error ${error}`);

if (role === "worker") {
  const run = async ({ data }: { data: string }) => console.log(`ran ${data}`);
  new Worker("jobs", run, { connection }).on("error", report);
} else {
  const queue = new Queue("jobs", { connection }).on("error", report);
  for await (const job of console) {
    if (job !== "") await queue.add("job", job).then(() => console.log(`accepted ${job}`), report);
  }
  // A stalled job stays active for up to a minute, and then runs again.
  while ((await queue.getJobCountByTypes("waiting", "active")) > 0) await Bun.sleep(100);
  await queue.close();
}
