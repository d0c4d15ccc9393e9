/** The writers in JavaScript. The arguments are a library and the ports; see ../writers.ts. */
import { Queue } from "bullmq";
import { Cluster } from "ioredis";
import { createCluster } from "redis";
import { Wire } from "../../../test/redis/wire.ts";
import { HOST } from "../../../test/support/processes/free-port.ts";

const PACE_MS = 10;
const [library = "", ...ports] = process.argv.slice(2);
const seeds = ports.map((port) => ({ host: HOST, port: Number(port) }));

type Write = () => Promise<unknown>;

const ioredis = () => new Cluster(seeds).on("error", () => {});

const WRITES: Record<string, () => Write | Promise<Write>> = {
  ioredis() {
    const client = ioredis();
    return () => client.incr(library);
  },
  bullmq() {
    const queue = new Queue("{jobs}", { connection: ioredis() }).on("error", () => {});
    return () => queue.add("job", 1);
  },
  async "node-redis"() {
    const client = createCluster({ rootNodes: seeds.map((socket) => ({ socket })) });
    await client.on("error", () => {}).connect();
    return () => client.incr(library);
  },
  /** It learns of another owner only from MOVED, and so stays at a node that has gone. */
  "redirected-only"() {
    let wire = new Wire(Number(ports[0]));
    return async function write() {
      const reply = await wire.ask(["INCR", library]);
      if (reply.startsWith(":")) return;
      const [, port] = /^-MOVED .*:(\d+)/.exec(reply) ?? [];
      if (port === undefined) throw new Error(reply);
      wire[Symbol.dispose]();
      wire = new Wire(Number(port));
      await write();
    };
  },
};

const write = await WRITES[library]?.();
while (write !== undefined) {
  await write().then(
    () => console.log(`ok ${Date.now()}`),
    (error) => console.log(`error ${error}`),
  );
  await Bun.sleep(PACE_MS);
}
