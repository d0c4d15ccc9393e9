/**
 * Stands in for the kubelets: runs each scheduled pod as a real kvnode process with the pod's
 * environment, and reports its readiness. Host names become local ports, and each volume claim
 * becomes a directory.
 */
import { join } from "node:path";
import { freePorts } from "../support/free-port.ts";
import { type GroupNode, startNode } from "../support/kvnode-process.ts";
import type { ControlPlane } from "./control-plane.ts";

const NAMESPACE = "/api/v1/namespaces/default";
const PODS_MAX = 5;
const SYNC_EVERY_MS = 100;

interface Pod {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly { readonly env: readonly { name: string; value?: string }[] }[];
  };
}

export class Kubelet {
  readonly #plane: ControlPlane;
  readonly #directory: string;
  readonly #ports = freePorts(PODS_MAX);
  /** By the pod's UID. */
  readonly #running = new Map<string, { readonly node: GroupNode; ready?: boolean }>();
  readonly #ended: Promise<void>;
  #stopped = false;

  constructor(plane: ControlPlane, directory: string) {
    this.#plane = plane;
    this.#directory = directory;
    this.#ended = this.#run();
  }

  get nodes(): GroupNode[] {
    return [...this.#running.values()].map(({ node }) => node);
  }

  /** Replaces the pods' host names by their local addresses. */
  translate(text: string): string {
    return text.replace(/kvnode-(\d)\.kvnode-nodes:5000/g, (_, number) => {
      return `127.0.0.1:${this.#ports[number]}`;
    });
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
      this.#running.set(uid, { node: await this.#start(pod) });
    } else {
      const ready = (await fetch(`${running.node.url}/ready`).catch(() => undefined))?.ok === true;
      if (ready === running.ready) return;
      running.ready = ready;
      const conditions = [{ type: "Ready", status: ready ? "True" : "False" }];
      const status = { phase: "Running", conditions };
      await this.#plane.request("PATCH", `${path}/status`, { status });
    }
  }

  async #start({ metadata: { name }, spec }: Pod): Promise<GroupNode> {
    const claim = await this.#get<Pick<Pod, "metadata">>(`persistentvolumeclaims/data-${name}`);
    // The only variable without a value refers to the pod's name.
    const settings = (spec.containers[0]?.env ?? []).map(({ name: variable, value = name }) => {
      return [variable, this.translate(value.replace("$(NODE_ID)", name))];
    });
    const env = Object.fromEntries(settings);
    const DATA_DIR = join(this.#directory, claim.metadata.uid);
    return startNode({ ...env, HOST: "127.0.0.1", PORT: new URL(env.ADDRESS).port, DATA_DIR });
  }

  async #get<T>(path: string): Promise<T> {
    return (await (await this.#plane.request("GET", `${NAMESPACE}/${path}`)).json()) as T;
  }
}
