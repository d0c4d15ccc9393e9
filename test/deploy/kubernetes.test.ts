/** `deploy/kubernetes` on a real control plane. The tests build on each other, in order. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";

const FOLDER = join(import.meta.dir, "../../deploy/kubernetes");
const MANIFEST = readFileSync(join(FOLDER, "kvnode.yaml"), "utf8");
const PODS = "/api/v1/namespaces/default/pods";
const BUDGET = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/kvnode";
const NAMES = ["kvnode-0", "kvnode-1", "kvnode-2"];
const newDirectory = temporaryDirectories(FAST_ROOT);

interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec: {
    readonly nodeName?: string;
    readonly terminationGracePeriodSeconds: number;
    readonly containers: readonly {
      readonly image: string;
      readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: string[] } } };
    }[];
  };
  readonly status: {
    readonly qosClass: string;
    readonly conditions?: readonly { type: string; status: string; message?: string }[];
  };
}

describe.skipIf(!HAS_KUBERNETES)("Kubernetes", () => {
  let plane: ControlPlane;

  async function api<T>(method: string, path: string, body?: object): Promise<T> {
    const response = await plane.request(method, path, body);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as T;
  }

  const pods = async () => (await api<{ items: Pod[] }>("GET", PODS)).items;
  const isTerminating = (pod: Pod) => pod.metadata.deletionTimestamp !== undefined;
  const terminating = async () => (await pods()).filter(isTerminating).map(nameOf);
  const nameOf = (pod: Pod) => pod.metadata.name;

  async function apply(manifest: string): Promise<void> {
    const { code, stderr } = await plane.kubectl(["apply", "-f", "-"], manifest);
    // PodSecurity and unknown fields are reported as warnings.
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  }

  /** Reports a pod's readiness, as a kubelet would. */
  function setReady(name: string, ready: boolean): Promise<unknown> {
    const conditions = [{ type: "Ready", status: ready ? "True" : "False" }];
    return api("PATCH", `${PODS}/${name}/status`, { status: { phase: "Running", conditions } });
  }

  /** Removes a terminating pod as a kubelet would, and waits until its successor is scheduled. */
  async function replace(name: string): Promise<void> {
    await api("DELETE", `${PODS}/${name}?gracePeriodSeconds=0`);
    const isScheduled = async () => (await api<Pod>("GET", `${PODS}/${name}`)).spec.nodeName;
    await waitUntil(isScheduled, { what: `a new ${name}`, timeoutMs: 20_000 });
    await setReady(name, false);
  }

  async function untilHealthy(count: number): Promise<void> {
    const holds = async () => {
      const { status } = await api<{ status: { currentHealthy: number } }>("GET", BUDGET);
      return status.currentHealthy === count;
    };
    await waitUntil(holds, { what: `the budget to count ${count} healthy pods` });
  }

  function rollOut(TIMEOUT: string) {
    const command = [join(FOLDER, "rollout.sh")];
    return startKvnode(plane.kubectlOptions, { command, env: { TIMEOUT } }).finished;
  }

  beforeAll(async () => {
    plane = new ControlPlane(newDirectory());
    await plane.start();
    const labels = Object.fromEntries(
      ["enforce", "warn"].map((mode) => [`pod-security.kubernetes.io/${mode}`, "restricted"]),
    );
    await api("PATCH", "/api/v1/namespaces/default", { metadata: { labels } });
    for (const name of ["kvnode-password", "kvnode-peers"]) {
      await api("POST", "/api/v1/namespaces/default/secrets", { metadata: { name } });
    }
    for (const name of NAMES) await plane.addVolume(name);
    for (const name of ["a", "b"]) await plane.addMachine(name);
  });
  afterAll(() => plane.stop());

  test("PodSecurity `restricted` admits the pods, which have requests and a preStop", async () => {
    await apply(MANIFEST);
    await waitUntil(async () => (await pods()).length === 3, { what: "pods", timeoutMs: 30_000 });
    for (const { spec, status } of await pods()) {
      expect(status.qosClass).toBe("Burstable");
      const [program, seconds] = spec.containers[0]?.lifecycle.preStop.exec.command ?? [];
      expect(program).toBe("sleep");
      expect(Number(seconds)).toBeLessThan(spec.terminationGracePeriodSeconds / 2);
    }
  });

  test("the third pod waits for a third machine", async () => {
    const machines = async () => (await pods()).flatMap(({ spec }) => spec.nodeName ?? []).sort();
    const isKeptApart = async () => JSON.stringify(await pods()).includes("match pod topology");
    await waitUntil(isKeptApart, { what: "a pod to be unschedulable", timeoutMs: 20_000 });
    await waitUntil(async () => (await machines()).length === 2, { what: "two pods to be placed" });
    await plane.addMachine("c");
    await waitUntil(async () => (await machines()).length === 3, {
      what: "the third pod to be placed",
      timeoutMs: 20_000,
    });
    expect(await machines()).toEqual(["a", "b", "c"]);
  });

  test("a drain cannot take a second pod down", async () => {
    const evict = async () => {
      const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: "kvnode-2" } };
      return (await plane.request("POST", `${PODS}/kvnode-2/eviction?dryRun=All`, body)).status;
    };
    for (const name of NAMES) await setReady(name, true);
    await untilHealthy(3);
    expect(await evict()).toBe(201);
    await setReady("kvnode-0", false);
    await untilHealthy(2);
    expect(await evict()).toBe(429);
  });

  test("a rollout replaces the pod that is down, and no other until it is ready", async () => {
    await apply(MANIFEST.replace("image: kvnode", "image: kvnode:next"));
    const rollout = rollOut("60");
    const next = async () => {
      const found = async () => ((await terminating()).length > 0 ? terminating() : undefined);
      return waitUntil(found, { what: "a pod to be evicted" });
    };
    expect(await next()).toEqual(["kvnode-0"]);
    await replace("kvnode-0");
    const stuck = await rollOut("0");
    expect(stuck).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(/timed out/),
    });
    expect(await terminating()).toEqual([]);

    await setReady("kvnode-0", true);
    for (const _ of [1, 2]) {
      const [name = ""] = await next();
      await untilHealthy(2);
      expect(await terminating()).toEqual([name]);
      await replace(name);
      await setReady(name, true);
    }
    expect(await rollout).toMatchObject({ code: 0, stderr: "" });
    const images = (await pods()).map(({ spec }) => spec.containers[0]?.image);
    expect(images).toEqual(NAMES.map(() => "kvnode:next"));
  });

  test("the manifest applies over a StatefulSet that has the default update strategy", async () => {
    await apply(MANIFEST.replace(/^ +updateStrategy:.*$/m, ""));
    await apply(MANIFEST);
  });

  test("five pods share three machines beside a tainted one", async () => {
    const taint = { key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" };
    await plane.addMachine("control-plane", [taint]);
    for (const name of ["kvnode-3", "kvnode-4"]) await plane.addVolume(name);
    await apply(MANIFEST.replace("replicas: 3", "replicas: 5"));
    const machines = async () => (await pods()).flatMap(({ spec }) => spec.nodeName ?? []);
    await waitUntil(async () => (await machines()).length === 5, { what: "five placed pods" });
    const perMachine = Map.groupBy(await machines(), (name) => name);
    expect([...perMachine.values()].map(({ length }) => length).sort()).toEqual([1, 2, 2]);
  });
});
