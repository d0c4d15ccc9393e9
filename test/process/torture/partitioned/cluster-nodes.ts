/**
 * The nodes of a cluster under test: a controller, its workers, and an extra worker that joins and
 * leaves.
 */

import { join } from "node:path";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { freePorts } from "../../../support/processes/free-port.ts";
import { type Env, Nodes } from "../../../support/processes/nodes.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { onLoopback, type Place } from "../members.ts";
import { NodeLogs } from "../node-logs.ts";
import { RestartableNode, type RestartableNodeOptions } from "../restartable-node.ts";
import { Gate } from "./gate.ts";

/** The number of workers that the controller expects, not counting the extra one. */
export const WORKERS = 4;
/** The number of nodes, including the controller and the extra worker. */
export const NODES = WORKERS + 2;
/** The same with a second controller and etcd. */
export const NODES_WITH_ETCD = NODES + 2;

export interface Settings {
  readonly partitions: number;
  readonly replicas: number;
  readonly writeQuorum: number;
  /** Whether the workers have disks. The controller always has one. */
  readonly durable: boolean;
  /** Whether to write large values, which slow down partition moves. */
  readonly ballast: boolean;
  /** Additional settings for the workers. */
  readonly env: Env;
  /** The default is so short that a busy machine causes failovers of its own. */
  readonly heartbeatTimeout?: string;
}

export interface ClusterNodesOptions {
  /** Holds the logs and the data directories. */
  readonly directory: string;
  readonly settings: Settings;
  /** Data directories outside `directory`, by node ID. */
  readonly elsewhere?: ReadonlyMap<string, string>;
  /**
   * Where the nodes run, in the order of `all`. By default they run on loopback, and each worker
   * reaches the controller through a gate. With NODES_WITH_ETCD places, two controllers share etcd.
   */
  readonly places?: readonly Place[];
}

/** The fields of the controller's /status that the torture test uses. */
export type ClusterStatus = Pick<
  ControllerStatus,
  "mapVersion" | "workers" | "partitions" | "moving" | "election"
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
  /** The second controller and etcd, or neither. */
  readonly withEtcd: readonly [] | readonly [controller: RestartableNode, etcd: RestartableNode];
  readonly logs: NodeLogs;
  readonly settings: Settings;
  /** Each worker's proxy to the controller. */
  readonly #gates = new Map<RestartableNode, Gate>();

  constructor({ directory, settings, elsewhere, places }: ClusterNodesOptions) {
    this.logs = new NodeLogs(directory);
    this.settings = settings;
    const ports = places === undefined ? freePorts(NODES + WORKERS + 1) : [];
    const gates = ports.slice(NODES).map((port) => new Gate(port, ports[0] as number));
    const all = places ?? ports.slice(0, NODES).map(onLoopback);
    const workerPlaces = all.slice(1, NODES);
    const [secondPlace, etcdPlace] = all.slice(NODES);
    const common = {
      LOG_FORMAT: "json",
      HEARTBEAT_INTERVAL: "250ms",
      HEARTBEAT_TIMEOUT: settings.heartbeatTimeout ?? "1s",
      // The controller's values apply. Different ones on a worker would only cause a warning.
      PARTITIONS: String(settings.partitions),
      REPLICAS: String(settings.replicas),
      WRITE_QUORUM: String(settings.writeQuorum),
    };
    const nodes = new Nodes();
    const ended: RestartableNodeOptions["ended"] = (...end) => this.logs.ended(...end);
    const node = (id: string, place: Place, env: Env) =>
      new RestartableNode({
        nodes,
        env: { NODE_ID: id, ...common, ...place.env, ...env },
        through: place.through ?? [],
        ended,
      });
    const dataOf = (id: string) => elsewhere?.get(id) ?? join(directory, id);
    const controller = (id: string, place: Place) =>
      node(id, place, {
        ROLE: "controller",
        ...(etcdPlace
          ? { CONTROLLER_STORE: `http://${etcdPlace.host}` }
          : { DATA_DIR: dataOf(id) }),
        WORKERS: workerPlaces
          .slice(0, WORKERS)
          .map(({ host }) => host)
          .join(","),
        CHECK_INTERVAL: "100ms",
      });
    this.controller = controller("controller", all[0] as Place);
    this.withEtcd =
      secondPlace && etcdPlace
        ? [
            controller("controller2", secondPlace),
            etcdAt(etcdPlace, dataOf("etcd"), { nodes, ended }),
          ]
        : [];
    const workers = workerPlaces.map((place, index) =>
      node(`worker${index + 1}`, place, {
        ROLE: "worker",
        ...(settings.durable ? { DATA_DIR: dataOf(`worker${index + 1}`) } : {}),
        CONTROLLER: gates[index]?.url ?? this.controllers.map(({ url }) => url).join(","),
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
    return [this.controller, ...this.workers, ...this.withEtcd];
  }

  get controllers(): readonly RestartableNode[] {
    return [this.controller, ...this.withEtcd.slice(0, 1)];
  }

  /** Waits for an election if there is one. */
  leadingController(): Promise<RestartableNode> {
    const leader = async () => {
      if (this.withEtcd.length === 0) return this.controller;
      const id = (await this.status())?.election?.leader?.id;
      return this.controllers.find((each) => each.id === id);
    };
    return waitUntil(leader, { what: "a leading controller" });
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
    for (const node of this.withEtcd) await node.kill();
    for (const gate of this.#gates.values()) gate.end();
  }
}

/** A single member. Its default peer port is free, because it has its own network namespace. */
function etcdAt(
  place: Place,
  directory: string,
  owner: Pick<RestartableNodeOptions, "nodes" | "ended">,
) {
  return new RestartableNode({
    ...owner,
    env: { NODE_ID: "etcd", ...place.env },
    through: place.through ?? [],
    command: [
      "etcd",
      `--data-dir=${directory}`,
      `--listen-client-urls=http://0.0.0.0:${place.env.PORT}`,
      `--advertise-client-urls=http://${place.host}`,
    ],
  });
}
