/**
 * The nodes of a cluster under test: a controller, its workers, and an extra worker that joins and
 * leaves.
 */
import { join } from "node:path";
import type { ControllerStatus } from "../../../../src/api/status.ts";
import { freePorts } from "../../../support/free-port.ts";
import { NodeLogs } from "../node-logs.ts";
import { RestartableNode } from "../restartable-node.ts";
import { Gate } from "./gate.ts";

/** The number of workers that the controller expects, not counting the extra one. */
export const WORKERS = 4;

export interface Settings {
  readonly partitions: number;
  readonly replicas: number;
  readonly writeQuorum: number;
  /** Whether the workers have disks. The controller always has one. */
  readonly durable: boolean;
  /** Whether to write large values, which slow down partition moves. */
  readonly ballast: boolean;
  /** Additional settings for the workers. */
  readonly env: Readonly<Record<string, string>>;
}

export interface ClusterNodesOptions {
  /** Holds the logs and the data directories. */
  readonly directory: string;
  readonly settings: Settings;
  /** Data directories outside `directory`, by node ID. */
  readonly elsewhere?: ReadonlyMap<string, string>;
}

/** The fields of the controller's /status that the torture test uses. */
export type ClusterStatus = Pick<
  ControllerStatus,
  "mapVersion" | "workers" | "partitions" | "moving"
>;

export interface ClusterEvent {
  readonly number: number;
  readonly type: string;
  readonly message: string;
  readonly worker?: string;
}

export class ClusterNodes {
  readonly controller: RestartableNode;
  /** The workers that the controller expects. */
  readonly regular: readonly RestartableNode[];
  readonly fifth: RestartableNode;
  readonly logs: NodeLogs;
  readonly settings: Settings;
  /** Each worker's proxy to the controller. */
  readonly #gates = new Map<RestartableNode, Gate>();

  constructor({ directory, settings, elsewhere }: ClusterNodesOptions) {
    this.logs = new NodeLogs(directory);
    this.settings = settings;
    const [controllerPort = 0, ...others] = freePorts(1 + 2 * (WORKERS + 1));
    const ports = others.slice(0, WORKERS + 1);
    const gates = others.slice(WORKERS + 1).map((port) => new Gate(port, controllerPort));
    const common = { HOST: "127.0.0.1", LOG_FORMAT: "json", ...HEARTBEATS };
    const node = (id: string, env: Readonly<Record<string, string>>) =>
      new RestartableNode({
        env: {
          NODE_ID: id,
          ...common,
          ...env,
        },
        ended: (...end) => this.logs.ended(...end),
      });
    const dataOf = (id: string) => elsewhere?.get(id) ?? join(directory, id);
    this.controller = node("controller", {
      ROLE: "controller",
      DATA_DIR: dataOf("controller"),
      PORT: String(controllerPort),
      WORKERS: ports
        .slice(0, WORKERS)
        .map((port) => `127.0.0.1:${port}`)
        .join(","),
      PARTITIONS: String(settings.partitions),
      REPLICAS: String(settings.replicas),
      WRITE_QUORUM: String(settings.writeQuorum),
      CHECK_INTERVAL: "100ms",
    });
    const workers = ports.map((port, index) =>
      node(`worker${index + 1}`, {
        ROLE: "worker",
        ...(settings.durable ? { DATA_DIR: dataOf(`worker${index + 1}`) } : {}),
        PORT: String(port),
        CONTROLLER: gates[index]?.url ?? "",
        // The controller's values apply. Different ones here would only cause a warning.
        PARTITIONS: String(settings.partitions),
        REPLICAS: String(settings.replicas),
        WRITE_QUORUM: String(settings.writeQuorum),
        ...settings.env,
      }),
    );
    gates.forEach((gate, index) => {
      this.#gates.set(workers[index] as RestartableNode, gate);
    });
    this.regular = workers.slice(0, WORKERS);
    this.fifth = workers[WORKERS] as RestartableNode;
  }

  get all(): readonly RestartableNode[] {
    return [this.controller, ...this.workers];
  }

  get workers(): readonly RestartableNode[] {
    return [...this.regular, this.fifth];
  }

  get awake(): readonly RestartableNode[] {
    return this.workers.filter(({ awake }) => awake);
  }

  worker(id: string | null): RestartableNode | undefined {
    return this.workers.find((worker) => worker.id === id);
  }

  /** Returns undefined if the controller does not respond. */
  async status(): Promise<ClusterStatus | undefined> {
    if (!this.controller.awake) return undefined;
    try {
      const answer = await this.controller.ask("GET", "/status");
      return answer.ok ? ((await answer.json()) as ClusterStatus) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Returns the controller's events after this number; throws if it does not respond. */
  async eventsAfter(number: number): Promise<readonly ClusterEvent[]> {
    const answer = await this.controller.ask("GET", `/events?after=${number}`);
    return ((await answer.json()) as { events: ClusterEvent[] }).events;
  }

  /** Starts or cancels the draining of a worker. */
  async drain(worker: RestartableNode, undo = false): Promise<void> {
    const order = undo ? { worker: worker.id, undo } : { worker: worker.id };
    const answer = await this.controller.ask("POST", "/admin/drain", order);
    if (!answer.ok) throw new Error(`drain returned ${answer.status}: ${await answer.text()}`);
  }

  /** Returns this worker's proxy to the controller. Links between workers do not use it. */
  gateOf(worker: RestartableNode): Gate {
    return this.#gates.get(worker) as Gate;
  }

  /** Stops all nodes and writes their output to the log files. */
  async end(): Promise<void> {
    // Kill the workers, because handovers would only waste time when all of them stop.
    await Promise.all(this.workers.map((worker) => worker.kill()));
    await this.controller.stop();
    for (const gate of this.#gates.values()) gate.end();
  }
}

const HEARTBEATS = { HEARTBEAT_INTERVAL: "250ms", HEARTBEAT_TIMEOUT: "1s" };
