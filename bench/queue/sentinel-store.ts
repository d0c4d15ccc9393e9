/** A Redis primary, two replicas and three Sentinels, in memory. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { Processes } from "../cluster/processes.ts";
import { ask } from "../systems/redis.ts";
import {
  type Fault,
  FREEZE_TIMEOUTS,
  SENTINEL_NAME as NAME,
  type Store,
  type StoreOptions,
} from "./store.ts";

const WAIT = { timeoutMs: 120_000, intervalMs: 250 };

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
  readonly #processes: Processes;
  readonly #nodes = freePorts(3);
  /** The port at which Sentinels, replicas and clients reach each node, by its own port. */
  readonly #announced: ReadonlyMap<number, number>;
  readonly #sentinels = freePorts(3);
  readonly endpoint = { host: HOST, ports: this.#sentinels, sentinelName: NAME };
  #primary = this.#nodes[0] ?? 0;
  readonly [Symbol.asyncDispose] = () => this.#processes[Symbol.asyncDispose]();

  constructor(options: StoreOptions) {
    this.#options = options;
    this.#processes = new Processes(options.logDirectory);
    // Only replicas send REPLCONF, so clients pass through the proxy without a delay.
    const announce = (port: number) => options.proxy?.open(port, "REPLCONF") ?? port;
    this.#announced = new Map(this.#nodes.map((port) => [port, announce(port)]));
  }

  async start(): Promise<void> {
    const { timeoutMs } = this.#options;
    // A split vote is repeated after twice this time, which is six minutes by default.
    const failoverTimeoutMs = 2 * timeoutMs;
    for (const port of this.#nodes) this.#startNode(port);
    await this.#untilReplicating();
    for (const port of this.#sentinels) {
      this.#run("redis-sentinel", port, [
        `sentinel monitor ${NAME} ${HOST} ${this.#announced.get(this.#primary)} 2`,
        `sentinel down-after-milliseconds ${NAME} ${timeoutMs}`,
        `sentinel failover-timeout ${NAME} ${failoverTimeoutMs}`,
      ]);
    }
    await this.prepare();
    const version = /redis_version:(\S+)/.exec(await ask<string>(this.#primary, "INFO"))?.[1];
    this.description =
      `${version}, a primary and two replicas in memory, three Sentinels with a quorum of 2, ` +
      `down-after-milliseconds ${timeoutMs}, failover-timeout ${failoverTimeoutMs}`;
  }

  prepare(): Promise<void> {
    return this.#untilAgreed("the Sentinels to see every node", ({ healthy }) => healthy);
  }

  async failOver(fault: Fault): Promise<number> {
    const [failed, at] = [this.#primary, performance.now()];
    const name = `redis-server-${failed}`;
    if (fault === "kill") await this.#processes.kill([name]);
    else {
      this.#processes.freeze(name);
      await Bun.sleep(FREEZE_TIMEOUTS * this.#options.timeoutMs);
    }
    await this.#untilAgreed("a new primary", ({ port }) => port !== this.#announced.get(failed));
    if (fault === "kill") this.#startNode(failed);
    else this.#processes.thaw(name);
    await this.#untilReplicating();
    return at;
  }

  #startNode(port: number): void {
    this.#run("redis-server", port, [
      ...['save ""', "maxmemory-policy noeviction"],
      `replica-announce-port ${this.#announced.get(port)}`,
      // By default, a full synchronization starts after five seconds, and leaves a file behind.
      ...["repl-diskless-sync-delay 0", "repl-diskless-load swapdb"],
      ...(port === this.#primary
        ? []
        : [`replicaof ${HOST} ${this.#announced.get(this.#primary)}`]),
    ]);
  }

  async #untilReplicating(): Promise<void> {
    const isReplicating = async () => {
      const info = await ask<string>(this.#primary, "INFO", "replication");
      return info.match(/state=online/g)?.length === 2;
    };
    await this.#processes.until("two replicas to be online", isReplicating, WAIT);
  }

  #run(program: "redis-server" | "redis-sentinel", port: number, lines: readonly string[]): void {
    const { directory } = this.#options;
    const file = join(directory, `${port}.conf`);
    writeFileSync(
      file,
      [`bind ${HOST}`, `port ${port}`, `dir "${directory}"`, ...lines].join("\n"),
    );
    const mode = program === "redis-sentinel" ? ["--sentinel"] : [];
    this.#processes.startProgram(`${program}-${port}`, ["redis-server", file, ...mode]);
  }

  /** Waits until all Sentinels name the same primary, and `accept` accepts their views. */
  async #untilAgreed(what: string, accept: (view: View) => boolean): Promise<void> {
    const isAgreed = async () => {
      const views = await Promise.all(this.#sentinels.map(viewOf));
      const named = this.#nodes.find((node) =>
        views.every(({ port }) => port === this.#announced.get(node)),
      );
      if (named === undefined || !views.every(accept)) return false;
      this.#primary = named;
      return true;
    };
    await this.#processes.until(what, isAgreed, WAIT);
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
