/** Runs kubectl and Helm in one new namespace of the cluster that the caller has named. */
import { tmpdir } from "node:os";
import {
  type Finished,
  type KvnodeProcess,
  runKvnode,
  startKvnode,
} from "../support/processes/kvnode-process.ts";

/** Credential plugins need the caller's environment. */
const env = process.env as Record<string, string>;

export interface Pod {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly conditions?: readonly { type: string; status: string }[];
    readonly containerStatuses?: readonly {
      readonly restartCount: number;
      readonly state: { readonly running?: object };
      readonly lastState: { readonly terminated?: { readonly exitCode: number } };
    }[];
  };
}

export function isReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find(({ type }) => type === "Ready");
  return ready?.status === "True" && metadata.deletionTimestamp === undefined;
}

export class Cluster {
  readonly namespace = `kvnode-test-${crypto.randomUUID().slice(0, 8)}`;
  /** Only this run's pods have this label, so a drain evicts no others. */
  readonly podLabel = `kvnode-test=${this.namespace}`;
  readonly #context: string;
  readonly #neighbors: Cluster[] = [];
  readonly #cordoned = new Set<string>();

  constructor(context: string) {
    this.#context = context;
  }

  async kubectl(args: readonly string[], stdin = ""): Promise<string> {
    const launch = { command: this.#command("kubectl"), env, stdin };
    return outputOf(await runKvnode(args, launch), `kubectl ${args.join(" ")}`);
  }

  async helm(args: readonly string[]): Promise<string> {
    return outputOf(await this.startHelm(args).finished, `helm ${args.join(" ")}`);
  }

  startHelm(args: readonly string[]): KvnodeProcess {
    return startKvnode(args, { command: this.#command("helm"), env });
  }

  /** Runs a guide's commands, in which kubectl and Helm reach only this namespace. */
  async shell(script: string, cwd = tmpdir()): Promise<string> {
    const functions = (["kubectl", "helm"] as const).map((program) => {
      return `${program}() { command ${shellWords(this.#command(program))} "$@"; }`;
    });
    const launch = { command: ["sh", "-ec"], env, cwd };
    return outputOf(await runKvnode([[...functions, script].join("\n")], launch), script);
  }

  async get<T>(...what: string[]): Promise<T> {
    return JSON.parse(await this.kubectl(["get", ...what, "--output=json"]));
  }

  async create(resource: object): Promise<void> {
    await this.kubectl(["create", "--filename=-"], JSON.stringify(resource));
  }

  /** Sends a GET request to a pod's port through the API server. */
  async ask<T>(podAndPort: string, path: string): Promise<T> {
    const url = `/api/v1/namespaces/${this.namespace}/pods/${podAndPort}/proxy${path}`;
    return JSON.parse(await this.kubectl(["get", "--raw", url]));
  }

  /** The API server then refuses every pod that breaks the `restricted` standard. */
  createNamespace(): Promise<void> {
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    const metadata = { name: this.namespace, labels };
    return this.create({ apiVersion: "v1", kind: "Namespace", metadata });
  }

  /** Creates another namespace, which is deleted with this one. */
  async createNeighbor(): Promise<Cluster> {
    const neighbor = new Cluster(this.#context);
    await neighbor.createNamespace();
    this.#neighbors.push(neighbor);
    return neighbor;
  }

  async deleteNamespace(): Promise<void> {
    for (const neighbor of this.#neighbors) await neighbor.deleteNamespace();
    await this.kubectl(["delete", "namespace", this.namespace, "--wait=false"]);
  }

  async drain(machine: string): Promise<void> {
    this.#cordoned.add(machine);
    await this.kubectl(["drain", machine, `--pod-selector=${this.podLabel}`, "--timeout=5m"]);
  }

  /** No new pod starts until `uncordonAll`. */
  async cordonAll(): Promise<void> {
    const selector = "--field-selector=spec.unschedulable=false";
    const { items } = await this.get<{ items: Pick<Pod, "metadata">[] }>("nodes", selector);
    for (const { metadata } of items) this.#cordoned.add(metadata.name);
    await this.kubectl(["cordon", ...this.#cordoned]);
  }

  async uncordonAll(): Promise<void> {
    for (const machine of this.#cordoned) await this.kubectl(["uncordon", machine]);
    this.#cordoned.clear();
  }

  #command(program: "kubectl" | "helm"): string[] {
    const flag = program === "helm" ? "--kube-context" : "--context";
    return [program, `${flag}=${this.#context}`, `--namespace=${this.namespace}`];
  }
}

export function shellWords(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}

export function outputOf({ code, stdout, stderr }: Finished, command: string): string {
  if (code !== 0) throw new Error(`${command} exited with ${code}:\n${stdout}${stderr}`.trim());
  return stdout;
}
