/**
 * Stands in for the kubelets: runs each scheduled pod as a real process with the pod's command and
 * environment, and reports its readiness. Host names become local ports, and each volume claim
 * becomes a directory.
 */
import { expect } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../support/processes/free-port.ts";
import {
  type GroupNode,
  KVNODE_COMMAND,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import { runShell } from "../support/processes/shell.ts";
import type { ControlPlane } from "./control-plane.ts";

const SYNC_EVERY_MS = 100;
/** For example `kvnode-0.kvnode-nodes:5000`. */
const POD_ADDRESS = /kvnode[a-z-]*-\d+\.[a-z-]+:\d+/g;
const PRINT_PASSWORD =
  "get secret kvnode-password --ignore-not-found --template '{{base64decode .data.password}}'";

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface Container {
  readonly image: string;
  /** Undefined for kvnode, which is the entry point of its image. */
  readonly command?: readonly string[];
  readonly ports: readonly [Port, ...Port[]];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: {
      readonly fieldRef?: { readonly fieldPath: string };
      readonly secretKeyRef?: { readonly name: string; readonly key: string };
    };
  }[];
  readonly envFrom?: readonly { readonly secretRef: { name: string; optional?: boolean } }[];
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

interface KubeletOptions {
  /** It runs only the pods of this namespace. */
  readonly namespace?: string;
  /** The local ports of some addresses. All others get free ports. */
  readonly ports?: ReadonlyMap<string, number>;
  /** The commands of images that are not the kvnode under test. */
  readonly images?: Readonly<Record<string, readonly string[]>>;
}

export class Kubelet {
  readonly #plane: ControlPlane;
  readonly #directory: string;
  readonly #namespace: string;
  readonly #images: KubeletOptions["images"];
  /** The local port of each `host:port`. */
  readonly #ports: Map<string, number>;
  /** By the pod's UID. */
  readonly #running = new Map<string, Running>();
  readonly #ended: Promise<void>;
  #stopped = false;

  constructor(plane: ControlPlane, directory: string, options: KubeletOptions = {}) {
    this.#plane = plane;
    this.#directory = directory;
    this.#namespace = options.namespace ?? "default";
    this.#images = options.images;
    this.#ports = new Map(options.ports);
    this.#ended = this.#keepSyncing();
  }

  /** A process that has exited is not restarted until its pod is replaced. */
  get nodes(): GroupNode[] {
    return [...this.#running.values()].map(({ node }) => node);
  }

  /** Replaces the pods' host names by their local addresses. */
  translate(text: string): string {
    return text.replaceAll(`.${this.#namespace}.svc:`, ":").replace(POD_ADDRESS, (address) => {
      if (!this.#ports.has(address)) this.#ports.set(address, freePort());
      return `127.0.0.1:${this.#ports.get(address)}`;
    });
  }

  /** Runs documented commands, and returns their output. Only `kubectl exec` is emulated. */
  async run(lines: readonly string[]): Promise<string> {
    const options = [...this.#plane.kubectlOptions, `--namespace=${this.#namespace}`].join(" ");
    const password = `REQUIREPASS=$(kubectl ${options} ${PRINT_PASSWORD})`;
    const script = lines.map((line) =>
      line.includes("kubectl exec")
        ? this.translate(
            line.replace(
              /kubectl exec (\S+) --/,
              `${password} KVNODE_URL=http://$1.kvnode-nodes:5000`,
            ),
          )
        : line.replace(/^ *(kubectl|\S+rollout\.sh)/, `$& ${options}`),
    );
    const launch = { env: { TIMEOUT: "60" } };
    const { code, stdout, stderr } = await runShell(["set -ex", ...script].join("\n"), launch);
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  }

  async secret(name: string, key = "password"): Promise<string> {
    const { data } = await this.#get<{ data?: Record<string, string> }>(`secrets/${name}`);
    if (data?.[key] === undefined) throw new Error(`the secret ${name} has no ${key}`);
    return atob(data[key]);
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

  async #keepSyncing(): Promise<void> {
    while (!this.#stopped) {
      const { items } = await this.#get<{ items: Pod[] }>("pods");
      await Promise.all(items.filter(({ spec }) => spec.nodeName).map((pod) => this.#sync(pod)));
      await Bun.sleep(SYNC_EVERY_MS);
    }
  }

  async #sync(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const path = `/api/v1/namespaces/${this.#namespace}/pods/${name}`;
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
    const [{ image, command, ports, env: variables }] = pod.spec.containers;
    const url = `http://${this.#addressOf(pod, ports[0].containerPort)}`;
    const volume = await this.#volumeOf(pod);
    const env: Record<string, string> =
      command === undefined ? { HOST: "127.0.0.1", PORT: new URL(url).port } : {};
    Object.assign(env, await this.#secretsOf(pod));
    for (const { name: variable, value: given, valueFrom } of variables) {
      if (valueFrom?.secretKeyRef) {
        env[variable] = await this.secret(valueFrom.secretKeyRef.name, valueFrom.secretKeyRef.key);
        continue;
      }
      const value =
        given ?? (valueFrom?.fieldRef?.fieldPath === "metadata.name" ? name : this.#namespace);
      env[variable] = this.translate(value.replace(/\$\((\w+)\)/g, (_, other) => env[other] ?? ""))
        .replace(/0\.0\.0\.0:(\d+)/, (_, port) => this.#addressOf(pod, Number(port)))
        .replace(/^\/data/, volume);
    }
    env.REDIS_PORT &&= this.#addressOf(pod, Number(env.REDIS_PORT)).replace(/.*:/, "");
    const program = this.#images?.[image] ?? KVNODE_COMMAND;
    const launch = { command: command ?? [...program, "serve"], env, cwd: volume };
    return { ...startKvnode([], launch), id: name, url, env };
  }

  async #secretsOf({ spec }: Pod): Promise<Record<string, string>> {
    const env: Record<string, string> = {};
    for (const { secretRef } of spec.containers[0].envFrom ?? []) {
      const { data } = await this.#get<{ data?: typeof env }>(`secrets/${secretRef.name}`);
      if (!data && !secretRef.optional) throw new Error(`the secret ${secretRef.name} is missing`);
      for (const [name, encoded] of Object.entries(data ?? {})) env[name] = atob(encoded);
    }
    return env;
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
    const answer = await this.#plane.request(
      "GET",
      `/api/v1/namespaces/${this.#namespace}/${path}`,
    );
    return (await answer.json()) as T;
  }
}
