/**
 * `etcd.yaml` and `partitioned.yaml` on a real control plane, with real processes as their pods.
 * The tests build on each other, in order.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { writeEveryPartition } from "../support/checks/write-every-partition.ts";
import { call } from "../support/http/call.ts";
import { type GroupNode, startKvnode } from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";

const FOLDER = join(import.meta.dir, "../../deploy/kubernetes");
const PODS = "/api/v1/namespaces/default/pods";
const SETS = { "kvnode-etcd": 3, "kvnode-controller": 2, "kvnode-worker": 4 };
const PASSWORD = crypto.randomUUID();
const headers = { authorization: `Bearer ${PASSWORD}` };
const newDirectory = temporaryDirectories(FAST_ROOT);

interface Pod {
  readonly metadata: { readonly labels: { readonly app: string } };
  readonly spec: { readonly nodeName?: string };
}

describe.skipIf(!HAS_KUBERNETES)("a partitioned cluster on Kubernetes", () => {
  let plane: ControlPlane;
  let kubelet: Kubelet;

  const pod = (name: string) => kubelet.nodes.find(({ id }) => id === name) as GroupNode;

  async function kubectl(...args: string[]): Promise<void> {
    // PodSecurity and unknown fields are reported as warnings.
    expect(await plane.kubectl(args)).toMatchObject({ code: 0, stderr: "" });
  }

  async function rollOut(STATEFULSET: string): Promise<string> {
    const launch = { command: [join(FOLDER, "rollout.sh")], env: { STATEFULSET, TIMEOUT: "60" } };
    const { code, stdout, stderr } = await startKvnode(plane.kubectlOptions, launch).finished;
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    return stdout;
  }

  async function machinesOf(app: string): Promise<readonly string[]> {
    const { items } = (await (await plane.request("GET", PODS)).json()) as { items: Pod[] };
    const own = items.filter(({ metadata }) => metadata.labels.app === app);
    return own.flatMap(({ spec }) => spec.nodeName ?? []);
  }

  async function leaderSeenBy(controller: string): Promise<string | undefined> {
    const status: ControllerStatus = (
      await call("GET", `${pod(controller).url}/status`, undefined, headers)
    ).body;
    return status.election?.leader?.id;
  }

  function write(value: string): Promise<readonly string[]> {
    const options = { partitions: 64, value, timeoutMs: 20_000, headers };
    return writeEveryPartition(pod("kvnode-worker-0").url, options);
  }

  beforeAll(async () => {
    plane = new ControlPlane(newDirectory());
    await plane.start();
    const modes = ["enforce", "warn"].map((mode) => `pod-security.kubernetes.io/${mode}`);
    await kubectl("label", "namespace", "default", ...modes.map((mode) => `${mode}=restricted`));
    for (let number = 0; number < 7; number++) await plane.addVolume(`volume${number}`);
    for (const name of ["a", "b", "c"]) await plane.addMachine(name);
  });
  afterAll(async () => {
    await kubelet?.stop();
    await plane.stop();
  });

  test("PodSecurity `restricted` admits the pods, and each kind is spread out", async () => {
    const secrets = {
      peers: `PEER_SECRET=${crypto.randomUUID()}`,
      password: `password=${PASSWORD}`,
    };
    for (const [name, data] of Object.entries(secrets)) {
      await kubectl(
        "create",
        "secret",
        "generic",
        `kvnode-partitioned-${name}`,
        `--from-literal=${data}`,
      );
    }
    await kubectl("apply", "-f", join(FOLDER, "etcd.yaml"), "-f", join(FOLDER, "partitioned.yaml"));
    const isKeptApart = async () => {
      return (await (await plane.request("GET", PODS)).text()).includes("match pod anti-affinity");
    };
    await waitUntil(isKeptApart, { what: "the fourth worker to wait", timeoutMs: 30_000 });
    await plane.addMachine("d");
    for (const [app, count] of Object.entries(SETS)) {
      const arePlaced = async () => (await machinesOf(app)).length === count;
      await waitUntil(arePlaced, { what: `the pods of ${app} to be placed`, timeoutMs: 30_000 });
      expect(new Set(await machinesOf(app)).size).toBe(count);
    }
  });

  test("all pods pass their probes, and every partition accepts writes", async () => {
    kubelet = new Kubelet(plane, newDirectory());
    for (const [app, count] of Object.entries(SETS)) {
      expect(await rollOut(app)).toBe(`All ${count} pods are up to date and ready.\n`);
    }
    expect(await kubelet.notLive()).toEqual([]);
    for (const name of ["kvnode-controller-0", "kvnode-worker-0"]) {
      expect(pod(name).env.PEER_SECRET).toBeString();
    }
    await write("first");
  });

  test("writes resume when a pod of each kind is lost, and evictions are refused", async () => {
    const leader = (await leaderSeenBy("kvnode-controller-0")) ?? "";
    const standby = `kvnode-controller-${leader.endsWith("0") ? 1 : 0}`;
    const lost = [leader, "kvnode-etcd-1", "kvnode-worker-1"];
    for (const name of lost) pod(name).kill("SIGKILL");
    const keys = await write("second");
    expect(await leaderSeenBy(standby)).toBe(standby);
    expect(await kubelet.notLive()).toEqual(lost);
    for (const name of [standby, "kvnode-etcd-0", "kvnode-worker-0"]) {
      const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
      const answer = await plane.request("POST", `${PODS}/${name}/eviction?dryRun=All`, body);
      expect({ name, status: answer.status }).toEqual({ name, status: 429 });
    }

    await kubectl("delete", "pod", ...lost);
    for (const app of Object.keys(SETS)) await rollOut(app);
    for (const key of keys) {
      const { body } = await call(
        "GET",
        `${pod("kvnode-worker-1").url}/kv/${key}`,
        undefined,
        headers,
      );
      expect(body).toMatchObject({ key, value: "second" });
    }
  });
});
