/** A controller and its workers as real processes. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { Processes } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type ClusterMap, isAsPlanned, statesIn } from "./cluster-map.ts";

const WAIT_MS_MAX = 180_000;
const POLL_MS = 50;
const CALL_MS_MAX = 5_000;
const WORKERS_MAX = 8;
const LOGS = "bench/out/partitioned/logs";

export interface Heartbeats {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly checkMs: number;
}

export const DEFAULT_HEARTBEATS: Heartbeats = { intervalMs: 1000, timeoutMs: 6000, checkMs: 2000 };

export const FOUR_WORKERS = { workers: 4, partitions: 64, replicas: 3, writeQuorum: 2 };

export interface ClusterOptions {
  readonly workers: number;
  readonly partitions: number;
  readonly replicas: number;
  readonly writeQuorum: number;
  readonly heartbeats?: Heartbeats;
  /** The parent of the data directories of the controller and of durable workers. */
  readonly directory: string;
  readonly durable: boolean;
}

/** Workers are identified by their number, starting at 0. */
export class PartitionedCluster {
  readonly options: ClusterOptions;
  readonly controller: string;
  readonly #ports: readonly number[];
  readonly #processes = new Processes(LOGS);
  readonly [Symbol.asyncDispose] = () => this.stop();

  private constructor(options: ClusterOptions) {
    this.options = options;
    this.#ports = freePorts(WORKERS_MAX + 1);
    this.controller = `http://${HOST}:${this.#ports[WORKERS_MAX]}`;
  }

  /** Resolves when the cluster is balanced. */
  static async start(options: ClusterOptions): Promise<PartitionedCluster> {
    await using failed = new AsyncDisposableStack();
    const cluster = failed.use(new PartitionedCluster(options));
    cluster.#launchController();
    for (let worker = 0; worker < options.workers; worker++) cluster.launch(worker);
    await cluster.waitUntilBalanced();
    failed.move();
    return cluster;
  }

  get running(): readonly number[] {
    const { names } = this.#processes;
    return this.#ports.flatMap((_, worker) => (names.includes(nameOf(worker)) ? worker : []));
  }

  get addresses(): readonly string[] {
    return this.running.map((worker) => this.addressOf(worker));
  }

  addressOf(worker: number): string {
    return `http://${HOST}:${this.#ports[worker]}`;
  }

  launch(worker: number): void {
    const { durable, directory } = this.options;
    const settings = {
      ...this.#commonSettings(),
      ROLE: "worker",
      PORT: String(this.#ports[worker]),
      CONTROLLER: this.controller,
      ...(durable ? { DATA_DIR: join(directory, nameOf(worker)) } : {}),
    };
    this.#processes.startNode(nameOf(worker), settings);
  }

  /** Throws BenchError if a process has exited. */
  check(): void {
    this.#processes.check();
  }

  kill(worker: number): Promise<void> {
    return this.#processes.kill([nameOf(worker)]);
  }

  /** Removes the data directory of a worker, which must not be running. */
  async removeDisk(worker: number): Promise<void> {
    await rm(join(this.options.directory, nameOf(worker)), { recursive: true, force: true });
  }

  async map(): Promise<ClusterMap> {
    try {
      const signal = AbortSignal.timeout(CALL_MS_MAX);
      const response = await fetch(`${this.controller}/map`, { signal });
      if (!response.ok) throw new Error(`status ${response.status}`);
      return (await response.json()) as ClusterMap;
    } catch (error) {
      throw new BenchError(`Cannot read the map from the controller: ${String(error)}`);
    }
  }

  /** Resolves when every partition has its planned members and primary, and all are synced. */
  async waitUntilBalanced(onMap?: (map: ClusterMap) => void): Promise<void> {
    const names = this.running.map(nameOf);
    await this.until("the partitions to be balanced", (map) => {
      onMap?.(map);
      return isAsPlanned(map, names, this.options.replicas);
    });
  }

  /** Polls the map until the condition holds. */
  async until(what: string, condition: (map: ClusterMap) => boolean | Promise<boolean>) {
    const isMet = async () => {
      const map = await this.map();
      if (await condition(map)) return true;
      // A timeout reports the last of these.
      throw new Error(statesIn(map));
    };
    await this.#processes.until(what, isMet, { timeoutMs: WAIT_MS_MAX, intervalMs: POLL_MS });
  }

  /** Kills all processes and removes their data. */
  async stop(): Promise<void> {
    await this.#processes[Symbol.asyncDispose]();
    await rm(this.options.directory, { recursive: true, force: true });
  }

  #launchController(): void {
    const { workers, directory, heartbeats = DEFAULT_HEARTBEATS } = this.options;
    const expected = this.#ports.slice(0, workers).map((port) => `${HOST}:${port}`);
    const settings = {
      ...this.#commonSettings(),
      ROLE: "controller",
      PORT: String(this.#ports[WORKERS_MAX]),
      WORKERS: expected.join(","),
      CHECK_INTERVAL: `${heartbeats.checkMs}ms`,
      DATA_DIR: join(directory, "controller"),
    };
    this.#processes.startNode("controller", settings);
  }

  #commonSettings(): Record<string, string> {
    const { partitions, replicas, writeQuorum, heartbeats = DEFAULT_HEARTBEATS } = this.options;
    return {
      PARTITIONS: String(partitions),
      REPLICAS: String(replicas),
      WRITE_QUORUM: String(writeQuorum),
      HEARTBEAT_INTERVAL: `${heartbeats.intervalMs}ms`,
      HEARTBEAT_TIMEOUT: `${heartbeats.timeoutMs}ms`,
    };
  }
}

export function nameOf(worker: number): string {
  return `worker${worker + 1}`;
}
