/** A Redis primary, two replicas and three Sentinels, in memory. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { freePorts, HOST } from "../cluster/node-process.ts";
import { Processes } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { delayPort, type Store, type StoreOptions } from "./store.ts";

const NAME = "queue";
const WAIT = { msMax: 120_000, everyMs: 250 };

/** Replicas and Sentinels know a node only by its announced port; clients use its own. */
interface Node {
  readonly port: number;
  readonly announced: number;
}

export async function startSentinelStore(options: StoreOptions): Promise<Store> {
  await using onError = new AsyncDisposableStack();
  const store = onError.use(new SentinelStore(options));
  await store.start();
  onError.move();
  return store;
}

class SentinelStore implements Store {
  description = "";
  readonly #options: StoreOptions;
  readonly #stack = new AsyncDisposableStack();
  readonly #processes: Processes;
  readonly #nodes: readonly Node[];
  readonly #sentinels = freePorts(3);
  #primary: Node;
  readonly [Symbol.asyncDispose] = () => this.#stack.disposeAsync();

  constructor(options: StoreOptions) {
    this.#options = options;
    this.#processes = this.#stack.use(new Processes(options.logDirectory));
    this.#nodes = freePorts(3).map((port) => {
      return { port, announced: delayPort(port, options.delayMs, this.#stack) };
    });
    this.#primary = this.#nodes[0] as Node;
  }

  get connection() {
    const at = (port: number) => ({ host: HOST, port });
    const natMap = Object.fromEntries(
      this.#nodes.map(({ port, announced }) => [`${HOST}:${announced}`, at(port)]),
    );
    return { name: NAME, sentinels: this.#sentinels.map(at), failoverDetector: true, natMap };
  }

  async start(): Promise<void> {
    const { timeoutMs } = this.#options;
    // A split vote is repeated after twice this time, which is six minutes by default.
    const failoverTimeoutMs = 2 * timeoutMs;
    await this.#startNodes(this.#nodes);
    for (const port of this.#sentinels) {
      this.#run("redis-sentinel", port, [
        `sentinel monitor ${NAME} ${HOST} ${this.#primary.announced} 2`,
        `sentinel down-after-milliseconds ${NAME} ${timeoutMs}`,
        `sentinel failover-timeout ${NAME} ${failoverTimeoutMs}`,
      ]);
    }
    await this.#untilHealthy();
    const version = /redis_version:(\S+)/.exec(await ask<string>(this.#primary.port, "INFO"))?.[1];
    this.description =
      `${version}, a primary and two replicas in memory, three Sentinels with a quorum of 2, ` +
      `down-after-milliseconds ${timeoutMs}, failover-timeout ${failoverTimeoutMs}`;
  }

  async failOver(): Promise<number> {
    await this.#untilHealthy();
    const [killed, killedAt] = [this.#primary, performance.now()];
    await this.#processes.kill([`redis-server-${killed.port}`]);
    await this.#untilAgreed("a new primary", ({ port }) => port !== killed.announced);
    await this.#startNodes([killed]);
    await this.#untilHealthy();
    return killedAt;
  }

  async #startNodes(nodes: readonly Node[]): Promise<void> {
    const primary = this.#primary;
    for (const node of nodes) {
      this.#run("redis-server", node.port, [
        ...['save ""', "maxmemory-policy noeviction", `replica-announce-port ${node.announced}`],
        // By default, a full synchronization starts after five seconds, and leaves a file behind.
        ...["repl-diskless-sync-delay 0", "repl-diskless-load swapdb"],
        ...(node === primary ? [] : [`replicaof ${HOST} ${primary.announced}`]),
      ]);
    }
    const isReplicating = async () => {
      const info = await ask<string>(primary.port, "INFO", "replication");
      return info.match(/state=online/g)?.length === 2;
    };
    await this.#processes.until("two replicas to be online", isReplicating, WAIT);
  }

  #run(program: string, port: number, lines: readonly string[]): void {
    const { directory } = this.#options;
    const file = join(directory, `${port}.conf`);
    writeFileSync(
      file,
      [`bind ${HOST}`, `port ${port}`, `dir "${directory}"`, ...lines].join("\n"),
    );
    this.#processes.start(`${program}-${port}`, [program, file]);
  }

  #untilHealthy(): Promise<void> {
    return this.#untilAgreed("the Sentinels to see every node", ({ healthy }) => healthy);
  }

  /** Waits until all Sentinels name the same primary, and `accept` accepts their views. */
  #untilAgreed(what: string, accept: (view: View) => boolean): Promise<void> {
    const isAgreed = async () => {
      const views = await Promise.all(this.#sentinels.map(viewOf));
      const named = this.#nodes.find((node) => views.every(({ port }) => port === node.announced));
      if (named === undefined || !views.every(accept)) return false;
      this.#primary = named;
      return true;
    };
    return this.#processes.until(what, isAgreed, WAIT);
  }
}

/** What one Sentinel knows. */
interface View {
  /** The announced port of the primary. */
  readonly port: number;
  /** The primary, both replicas and both other Sentinels are up. */
  readonly healthy: boolean;
}

async function viewOf(sentinel: number): Promise<View> {
  const [primary, replicas] = await Promise.all([
    ask<string[]>(sentinel, "SENTINEL", "MASTER", NAME),
    ask<string[][]>(sentinel, "SENTINEL", "REPLICAS", NAME),
  ]);
  const field = (pairs: string[], name: string) => pairs[pairs.indexOf(name) + 1];
  const isUp = (replica: string[]) =>
    field(replica, "flags") === "slave" && field(replica, "master-link-status") === "ok";
  const isComplete = field(primary, "num-other-sentinels") === "2";
  return {
    port: Number(field(primary, "port")),
    healthy:
      field(primary, "flags") === "master" && isComplete && replicas.filter(isUp).length === 2,
  };
}

async function ask<Reply>(port: number, command: string, ...words: string[]): Promise<Reply> {
  const once = { retryStrategy: null, enableReadyCheck: false, disableClientInfo: true };
  const client = new Redis({ host: HOST, port, protocol: 2, ...once }).on("error", () => {});
  try {
    return (await client.call(command, ...words)) as Reply;
  } catch (error) {
    throw new BenchError(`Redis at port ${port} did not answer ${command}: ${error}`);
  } finally {
    client.disconnect();
  }
}
