/**
 * Stands in for the kubelets: runs each scheduled pod as a real process with the pod's command and
 * environment, and reports its readiness. Host names become local ports, and each volume claim
 * becomes a directory.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../support/processes/free-port.ts";
import {
  type GroupNode,
  KVNODE_COMMAND,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import type { ControlPlane } from "./control-plane.ts";

const NAMESPACE = "/api/v1/namespaces/default";
const SYNC_EVERY_MS = 100;
/** For example `kvnode-0.kvnode-nodes:5000`. */
const POD_ADDRESS = /kvnode[a-z-]*-\d+\.[a-z-]+:\d+/g;

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface Container {
  /** Undefined for kvnode, which is the entry point of its image. */
  readonly command?: readonly string[];
  readonly ports: readonly [Port, ...Port[]];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Port {
  readonly name: string;
  readonly containerPort: number;
}

interface Pod {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly spec: {
    readonly nodeName?: string;
    readonly subdomain: string;
    readonly containers: readonly [Container];
    readonly volumes?: readonly { readonly persistentVolumeClaim: { claimName: string } }[];
  };
}

interface Running {
  readonly pod: Pod;
  readonly node: GroupNode;
  ready?: boolean;
}

export class Kubelet {
  readonly #plane: ControlPlane;
  readonly #directory: string;
  /** The local port of each `host:port`. */
  readonly #ports = new Map<string, number>();
  /** By the pod's UID. */
  readonly #running = new Map<string, Running>();
  readonly #ended: Promise<void>;
  #stopped = false;

  constructor(plane: ControlPlane, directory: string) {
    this.#plane = plane;
    this.#directory = directory;
    this.#ended = this.#run();
  }

  /** A process that has exited is not restarted until its pod is replaced. */
  get nodes(): GroupNode[] {
    return [...this.#running.values()].map(({ node }) => node);
  }

  /** Replaces the pods' host names by their local addresses. */
  translate(text: string): string {
    return text.replaceAll(".default.svc:", ":").replace(POD_ADDRESS, (address) => {
      if (!this.#ports.has(address)) this.#ports.set(address, freePort());
      return `127.0.0.1:${this.#ports.get(address)}`;
    });
  }

  /** Returns the names of the pods whose liveness probe fails now. */
  async notLive(): Promise<readonly string[]> {
    const names = [...this.#running.values()].map(async ({ pod }) => {
      return (await this.#passes(pod, "livenessProbe")) ? [] : [pod.metadata.name];
    });
    return (await Promise.all(names)).flat().sort();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#ended;
    for (const node of this.nodes) node.kill("SIGKILL");
    await Promise.all(this.nodes.map(({ finished }) => finished));
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const { items } = await this.#get<{ items: Pod[] }>("pods");
      await Promise.all(items.filter(({ spec }) => spec.nodeName).map((pod) => this.#sync(pod)));
      await Bun.sleep(SYNC_EVERY_MS);
    }
  }

  async #sync(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const path = `${NAMESPACE}/pods/${name}`;
    const running = this.#running.get(uid);
    if (deletionTimestamp !== undefined) {
      this.#running.delete(uid);
      running?.node.kill("SIGTERM");
      await running?.node.finished;
      await this.#plane.request("DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } });
    } else if (running === undefined) {
      this.#running.set(uid, { pod, node: await this.#start(pod) });
    } else {
      const ready = await this.#passes(pod, "readinessProbe");
      if (ready === running.ready) return;
      running.ready = ready;
      const conditions = [{ type: "Ready", status: ready ? "True" : "False" }];
      const status = { phase: "Running", conditions };
      await this.#plane.request("PATCH", `${path}/status`, { status });
    }
  }

  async #start(pod: Pod): Promise<GroupNode> {
    const { name } = pod.metadata;
    const [{ command, ports, env: variables }] = pod.spec.containers;
    const url = `http://${this.#addressOf(pod, ports[0].containerPort)}`;
    const volume = await this.#volumeOf(pod);
    const env: Record<string, string> =
      command === undefined ? { HOST: "127.0.0.1", PORT: new URL(url).port } : {};
    for (const { name: variable, value: given, valueFrom } of variables) {
      const value = given ?? (valueFrom?.fieldRef.fieldPath === "metadata.name" ? name : "default");
      env[variable] = this.translate(value.replace(/\$\((\w+)\)/g, (_, other) => env[other] ?? ""))
        .replace(/0\.0\.0\.0:(\d+)/, (_, port) => this.#addressOf(pod, Number(port)))
        .replace(/^\/data/, volume);
    }
    env.REDIS_PORT &&= this.#addressOf(pod, Number(env.REDIS_PORT)).replace(/.*:/, "");
    const launch = { command: command ?? [...KVNODE_COMMAND, "serve"], env, cwd: volume };
    return { ...startKvnode([], launch), id: name, url, env };
  }

  /** A pod without a volume claim gets a directory that no other pod will use. */
  async #volumeOf(pod: Pod): Promise<string> {
    const claim = pod.spec.volumes?.[0]?.persistentVolumeClaim.claimName;
    const { metadata } = claim ? await this.#get<Pod>(`persistentvolumeclaims/${claim}`) : pod;
    const directory = join(this.#directory, metadata.uid);
    mkdirSync(directory, { recursive: true });
    return directory;
  }

  async #passes(pod: Pod, probe: "livenessProbe" | "readinessProbe"): Promise<boolean> {
    const [container] = pod.spec.containers;
    const { path, port } = container[probe].httpGet;
    const number = container.ports.find(({ name }) => name === port)?.containerPort ?? 0;
    const url = `http://${this.#addressOf(pod, number)}${path}`;
    return (await fetch(url).catch(() => undefined))?.ok === true;
  }

  #addressOf({ metadata, spec }: Pod, port: number): string {
    return this.translate(`${metadata.name}.${spec.subdomain}:${port}`);
  }

  async #get<T>(path: string): Promise<T> {
    return (await (await this.#plane.request("GET", `${NAMESPACE}/${path}`)).json()) as T;
  }
}
