/** Real servers at both ends of `kvnode import --follow`, which end with each test. */
import { afterEach } from "bun:test";
import type { Socket } from "node:net";
import { Cluster, Redis } from "ioredis";
import { WatchingProxy } from "../../support/faults/watching-proxy.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { type GroupNode, startKvnode } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { REFERENCES, type Reference } from "../../support/processes/references.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

export const HOST = "127.0.0.1";
export const FOLLOWING = "All keys are copied";

/**
 * `awaitsNames` marks the PING with which the import waits for the names of changed keys. It may be
 * held for as long as names keep arriving, whereas any other request would time out.
 */
type BeforeRequest = (request: string, awaitsNames: boolean) => unknown;

export function followServers() {
  let open = new DisposableStack();
  afterEach(() => {
    open.dispose();
    open = new DisposableStack();
  });
  const fleet = processFleet();
  const newDirectory = temporaryDirectories();

  function connect(port: number, db = 0): Redis {
    const options = { db, protocol: 2, retryStrategy: () => 20 } as const;
    const client = new Redis(port, HOST, options).on("error", () => {});
    return open.adopt(client, () => client.disconnect());
  }

  async function redis(flags = "", reference: Reference = "Redis 7.4", port = freePort()) {
    // By default, Redis answers BUSY once a test's script has taken 5 s on a busy machine.
    const all = `--enable-debug-command yes --lua-time-limit 600000 ${flags}`.trim().split(" ");
    const { program } = REFERENCES[reference];
    const child = await startRedisServer({
      program,
      port,
      directory: fleet.newDirectory(),
      flags: all,
    });
    open.defer(() => child.kill("SIGKILL"));
    const client = connect(port);
    await waitUntil(() => client.ping());
    return { port, child, client, all: [client], url: `redis://${HOST}:${port}` };
  }

  /** The tag {b} is at the first primary, and {a} at the second. */
  async function redisCluster() {
    const [bus, otherBus] = [freePort(), freePort()];
    const first = await redis(`--cluster-enabled yes --cluster-port ${bus}`);
    const second = await redis(`--cluster-enabled yes --cluster-port ${otherBus}`);
    await first.client.call("cluster", "addslotsrange", 0, 8_191);
    await second.client.call("cluster", "addslotsrange", 8_192, 16_383);
    await second.client.call("cluster", "meet", HOST, first.port, bus);
    const all = [first.client, second.client];
    for (const one of all) await waitUntil(async () => /state:ok/.test(await one.cluster("INFO")));
    const client = open.adopt(new Cluster([{ host: HOST, port: first.port }]), (it) =>
      it.disconnect(),
    );
    return { first, second, client, all, url: first.url };
  }

  /** `client` is connected to the last node, and the import to the first, which leads a group. */
  async function kvnode(
    kind: "node" | "group" | "cluster" = "node",
    env: Env = {},
    onDisk = false,
  ) {
    const own = (at: number) => ({
      ...env,
      ...(onDisk && { DATA_DIR: newDirectory() }),
      NODE_ID: `n${at}`,
      REDIS_PORT: `${freePort()}`,
    });
    const nodes =
      kind === "node" ? [fleet.start(own(0))] : await fleet.startThree([kind, "memory"], own, env);
    await fleet.nodes.ready(...nodes);
    const [first, port] = [nodes[0] as GroupNode, Number(nodes.at(-1)?.env.REDIS_PORT)];
    await fleet.nodes.upgraded(first);
    return { nodes, first, port, client: connect(port), url: first.url };
  }

  /** Changes no byte, but waits for `before` to time the application's writes or to slow reads. */
  async function relay(to: { port: number }, before: BeforeRequest) {
    const proxy = open.use(new WatchingProxy());
    const subscribed = new WeakSet<Socket>();
    const port = await proxy.listen(to.port, async (bytes, client) => {
      const request = bytes.toString("latin1");
      await before(request, subscribed.has(client));
      if (request.includes("\r\nsubscribe\r\n")) subscribed.add(client);
    });
    // The relay is silent whenever this process stalls.
    return { port, proxy, url: `redis://${HOST}:${port}`, flags: ["--timeout", "1m"] };
  }

  function start(from: { url: string; flags?: string[] }, to: { url: string }, ...flags: string[]) {
    const args = ["import", "--follow", "--from", from.url, "--node", to.url];
    args.push(...(from.flags ?? []), ...flags);
    return open.adopt(startKvnode(args), (it) => it.kill("SIGKILL"));
  }

  async function follow(...args: Parameters<typeof start>) {
    const running = start(...args);
    await running.untilPrinted(FOLLOWING);
    return running;
  }

  /**
   * A relay that runs the command before each request of the import. Unlike `keepWriting`, it can't
   * miss the last pass, which may take only 250 ms.
   */
  async function repeating(from: { port: number; client: Redis }, name: string, ...args: string[]) {
    let isStopped = false;
    const via = await relay(from, () => isStopped || from.client.call(name, ...args));
    const stopWriting = async () => {
      isStopped = true;
      // Its reply follows those of all writes.
      await from.client.ping();
    };
    return { via, stopWriting };
  }

  return { repeating, connect, redis, redisCluster, kvnode, relay, start, follow, fleet };
}

export const repeat = (client: Redis, times: number, args: string) =>
  client.eval(`for i = 1, ${times} do redis.call(${args}) end`, 0);

/** Sets and deletes keys with long names, in short scripts, because Redis is silent during each. */
export async function churn(client: Redis, names: number, nameBytes: number): Promise<void> {
  await client.config("SET", "client-output-buffer-limit", "pubsub 0 0 0");
  const script = `for i = ARGV[1], ARGV[2] do
    local name = '{k}' .. i .. ARGV[3]
    redis.call('SET', name, 1) redis.call('DEL', name)
  end`;
  const step = Math.ceil(1_000_000 / nameBytes);
  for (let done = 0; done < names; done += step) {
    await client.eval(script, 0, done + 1, Math.min(done + step, names), "k".repeat(nameBytes));
  }
}

/** Calls `write` again and again, until the returned function is called. */
export function keepWriting(write: (turn: number) => Promise<unknown>): () => Promise<void> {
  let isStopped = false;
  const done = (async () => {
    for (let turn = 0; !isStopped; turn++) await Promise.all([write(turn), Bun.sleep(1)]);
  })();
  return () => {
    isStopped = true;
    return done;
  };
}
