/** What the chart decides by reading the cluster, on a control plane that runs no containers. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { has } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { CHART, helm } from "./rendered-chart.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

describe.if(HAS_KUBERNETES && has("helm"))("a release", () => {
  const plane = new ControlPlane(newDirectory());
  beforeAll(async () => {
    await plane.start();
    await plane.addMachine("only");
    for (const name of ["a", "b", "c", "d"]) await plane.addVolume(name);
  });
  afterAll(() => plane.stop());

  /** No Job runs here, so a command that waits for the chart's Job fails. */
  async function inNamespace(name: string) {
    const kubectl = async (...args: string[]) => {
      const { code, stdout, stderr } = await plane.kubectl([`--namespace=${name}`, ...args]);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const run = async (command: string, ...args: string[]) => {
      const common = [plane.kubectlOptions[0]!, `--namespace=${name}`, "--timeout=10s"];
      const { code, stderr } = await helm(command, ...common, ...args);
      if (code !== 0) throw new Error(stderr);
      return stderr;
    };
    await kubectl("create", "namespace", name);
    return {
      kubectl,
      run,
      untilClaimed: (pod: string) => waitUntil(() => kubectl("get", `pvc/data-${pod}`)),
      uninstall: () => run("uninstall", "kvnode"),
      deploy: (values = "") =>
        run("upgrade", "--install", "kvnode", CHART, "--reuse-values", `--set=${values}`),
    };
  }

  test("meets the restricted standard, and fits on one machine", async () => {
    const { kubectl, deploy } = await inNamespace("small");
    const standard = ["enforce", "warn"].map((it) => `pod-security.kubernetes.io/${it}=restricted`);
    await kubectl("label", "namespace", "small", ...standard);
    const options =
      "backup.enabled=true,archive.enabled=true,networkPolicy.enabled=true,tls.existingSecret=tls";
    expect(await deploy(options)).not.toContain("PodSecurity");
    const machines = () => kubectl("get", "pods", "--output=jsonpath={..nodeName}");
    await waitUntil(async () => (await machines()) === "only only only", { what: "three pods" });
  });

  test("keeps its claims, and returns only at its earlier size", async () => {
    const { kubectl, deploy, uninstall } = await inNamespace("kept");
    await deploy("backup.enabled=true");
    await deploy("replicaCount=5,backup.enabled=false");
    const claims = () => kubectl("get", "pvc", "--output=name");
    await waitUntil(async () => (await claims()).includes("data-kvnode-4"), { what: "the claims" });
    await uninstall();
    expect((await claims()).trim().split("\n")).toHaveLength(6);

    await expect(deploy()).rejects.toThrow("install with replicaCount=5");
    await deploy("replicaCount=5,backup.enabled=true");
  });

  test("returns at its last applied size after a failed scale-down", async () => {
    const { run, deploy, uninstall, untilClaimed } = await inNamespace("failed");
    await deploy("replicaCount=5");
    await untilClaimed("kvnode-4");
    const shrink = run("upgrade", "kvnode", CHART, "--set=replicaCount=3", "--timeout=1s");
    await expect(shrink).rejects.toThrow("pre-upgrade hooks failed");
    await uninstall();
    await expect(deploy()).rejects.toThrow("install with replicaCount=5");
  });

  test("returns smaller only without any of its volumes, and then needs no Job", async () => {
    const { kubectl, run, deploy, uninstall, untilClaimed } = await inNamespace("smaller");
    await deploy();
    await untilClaimed("kvnode-2");
    await uninstall();
    // No garbage collector runs here.
    await kubectl("delete", "statefulset,pod", "--all", "--force", "--wait=false");
    await kubectl("delete", "pvc", "data-kvnode-0");
    await expect(deploy("replicaCount=1")).rejects.toThrow("install with replicaCount=3");

    await kubectl("delete", "pvc", "--all");
    // Helm 3 always applies in this way, which leaves the surplus keys of a kept ConfigMap.
    const isHelm3 = (await helm("version", "--short")).stdout.startsWith("v3");
    const clientSide = isHelm3 ? [] : ["--server-side=false"];
    await run("install", "kvnode", CHART, "--set=replicaCount=1", ...clientSide);
    await deploy("env.EVICTION=lru");
  });

  test("keeps its record of replaced Secrets through upgrades and an uninstall", async () => {
    const { kubectl, run, deploy, uninstall } = await inNamespace("password");
    const create = (name: string) => kubectl("create", "secret", "generic", name);
    const plainUpgrade = () => run("upgrade", "--install", "kvnode", CHART, "--set=image.tag=next");
    await deploy();
    for (const name of ["second", "third"]) {
      await create(name);
      await deploy(`auth.existingSecret=${name}`);
      await expect(plainUpgrade()).rejects.toThrow(`set auth.existingSecret to ${name}.`);
    }
    await expect(deploy("auth.existingSecret=second")).rejects.toThrow("has been replaced");
    await kubectl("delete", "secret", "second");
    await create("second");
    await deploy("auth.existingSecret=second");

    await uninstall();
    await kubectl("delete", "statefulset", "--all", "--wait=false");
    await expect(plainUpgrade()).rejects.toThrow("the Secret that replaced it");
  });

  test("refuses other volumes, until the StatefulSet is deleted as the guide says", async () => {
    const { kubectl, deploy } = await inNamespace("volumes");
    await deploy("persistence.size=1024Mi");
    await deploy("persistence.size=1Gi");
    await expect(deploy("persistence.size=20Gi")).rejects.toThrow("size must stay 1Gi");
    await expect(deploy("persistence.storageClass=fast")).rejects.toThrow("restore a backup");
    await kubectl("delete", "statefulset", "kvnode");
    await deploy("persistence.size=20Gi");
  });
});
