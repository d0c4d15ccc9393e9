/** One release of the chart, and what an operator does to it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { MemberList } from "#core/contracts/api/members.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { type Cluster, isReady, type Pod, shellWords } from "./cluster.ts";

export const CHART = join(import.meta.dir, "../../deploy/helm/kvnode");
const WAIT = ["--wait", "--timeout=5m"];
/** Each probe starts kubectl, which competes with the nodes for the CPU of a small cluster. */
export const PATIENTLY = { timeoutMs: 300_000, intervalMs: 2_000 };

export interface Image {
  readonly repository: string;
  readonly tag: string;
}

/** The chart and image tag of the last release. */
export interface Previous {
  readonly chart: string;
  readonly tag: string;
}

interface StatefulSet {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number };
  readonly status: { readonly observedGeneration?: number; readonly updatedReplicas?: number };
}

export class Release {
  /** It contains "kvnode", so it is also the name of the StatefulSet and the Service. */
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #values: readonly string[];

  /** Each value has the form of `--set`. */
  constructor(cluster: Cluster, name: string, image: Image, values: readonly string[]) {
    this.name = name;
    this.#cluster = cluster;
    this.#values = [
      `--set-string=image.repository=${image.repository},image.tag=${image.tag}`,
      // The writers and several groups must fit on a small cluster.
      ...asFlags(["resources.requests.cpu=50m", `podLabels.${cluster.podLabel}`, ...values]),
    ];
  }

  /** What `$CHART` stands for in a guide's `helm install`. */
  get chartWords(): string {
    return shellWords([CHART, ...this.#values]);
  }

  async install(previous?: Previous): Promise<void> {
    const tag = previous ? [`--set-string=image.tag=${previous.tag}`] : [];
    const chart = previous?.chart ?? CHART;
    await this.#cluster.helm(["install", this.name, chart, ...this.#values, ...tag, ...WAIT]);
    await this.settle();
  }

  template(...flags: string[]): Promise<string> {
    return this.#cluster.helm(["template", this.name, CHART, ...this.#values, ...flags]);
  }

  /** Among the flags, `--reuse-values` takes precedence. */
  upgradeArgs(...flags: string[]): string[] {
    return ["upgrade", this.name, CHART, "--reset-then-reuse-values", ...flags];
  }

  async startUpgrade(...flags: string[]): Promise<void> {
    await this.#cluster.helm(this.upgradeArgs(...flags));
  }

  async upgrade(...flags: string[]): Promise<void> {
    await this.startUpgrade(...flags, ...WAIT);
    await this.settle();
  }

  /** Also checks that the pods which stay are not restarted. */
  async resize(count: number): Promise<void> {
    const staying = (await this.podIds()).slice(0, count);
    await this.upgrade(`--set=replicaCount=${count}`);
    assert.deepEqual((await this.podIds()).slice(0, staying.length), staying, "a pod was replaced");
  }

  async rollback(): Promise<void> {
    await this.#cluster.helm(["rollback", this.name, ...WAIT]);
    await this.settle();
  }

  /** The latest revisions, the oldest first. */
  async history(): Promise<{ revision: number; status: string }[]> {
    return JSON.parse(await this.#cluster.helm(["history", this.name, "--output=json"]));
  }

  async test(): Promise<void> {
    await this.#cluster.helm(["test", this.name]);
  }

  async uninstall(): Promise<void> {
    await this.#cluster.helm(["uninstall", this.name, ...WAIT]);
    const isGone = async () => (await this.pods()).length === 0;
    // A pod that waited for the others in preStop would take minutes.
    await waitUntil(isGone, { ...PATIENTLY, what: "the pods to stop", timeoutMs: 60_000 });
  }

  /** Runs the hooks of `helm template`, as the guide says to do without Helm's releases. */
  async runHooks(...flags: string[]): Promise<void> {
    const hooks = await this.template("--show-only=templates/hooks.yaml", ...flags);
    await this.#cluster.kubectl(["replace", "--force", "--filename=-"], hooks);
    const job = `job/${this.name}-shrink`;
    await this.#cluster.kubectl(["wait", "--for=condition=Complete", job, "--timeout=4m"]);
  }

  /** The nodes' pods, in the order of their numbers. */
  async pods(): Promise<Pod[]> {
    const selector = `app.kubernetes.io/instance=${this.name},app.kubernetes.io/component=node`;
    return (await this.#cluster.get<{ items: Pod[] }>("pods", `--selector=${selector}`)).items;
  }

  async podIds(): Promise<string[]> {
    return (await this.pods()).map(({ metadata }) => metadata.uid);
  }

  /** Runs a command of kvnode in the first pod. */
  kvnode(...args: string[]): Promise<string> {
    return this.#cluster.kubectl(["exec", `${this.name}-0`, "--", "kvnode", ...args]);
  }

  async members(): Promise<MemberList["members"]> {
    return JSON.parse(await this.kvnode("member", "list", "--json")).members;
  }

  /** The name of the leader's pod. */
  async leader(): Promise<string> {
    const leader = (await this.members()).find(({ role }) => role === "leader");
    assert(leader?.name, "the group has no leader");
    return leader.name;
  }

  /**
   * Even a forced deletion sends SIGTERM first, and a container's first process ignores SIGKILL
   * from within the container. The kernel does kill a process that is over its limit of CPU time.
   */
  async killLeader(): Promise<void> {
    const leader = await this.leader();
    const container = async () => {
      return (await this.#cluster.get<Pod>("pod", leader)).status.containerStatuses?.[0];
    };
    const before = await container();
    // The kill also ends this command, so only the pod's status shows whether it has worked.
    const command = ["exec", leader, "--", "prlimit", "--pid=1", "--cpu=1:1"];
    const output = await this.#cluster.kubectl(command).catch(String);
    const wasKilled = async () => {
      const after = await container();
      assert.equal(after?.lastState.terminated?.exitCode, 137, output);
      return after.restartCount !== before?.restartCount;
    };
    await waitUntil(wasKilled, { ...PATIENTLY, what: `${leader} to be killed` });
    await this.settle();
  }

  /** Waits until all pods are current and ready, and are exactly the group's voters. */
  async settle(): Promise<void> {
    const isSettled = async () => {
      const { metadata, spec, status } = await this.#cluster.get<StatefulSet>("sts", this.name);
      assert.equal(status.observedGeneration, metadata.generation, "the update has not begun");
      assert.equal(status.updatedReplicas, spec.replicas, "the update is not complete");
      const names = Array.from({ length: spec.replicas }, (_, at) => `${this.name}-${at}`);
      const pods = (await this.pods()).map((pod) => isReady(pod) && pod.metadata.name);
      assert.deepEqual(pods, names);
      const members = (await this.members()).map(({ name, role }) => role !== "learner" && name);
      assert.deepEqual(members.toSorted(), names);
      return true;
    };
    await waitUntil(isSettled, { ...PATIENTLY, what: `${this.name} to settle` });
  }
}

function asFlags(values: readonly string[]): string[] {
  return values.map((value) => `--set=${value}`);
}
