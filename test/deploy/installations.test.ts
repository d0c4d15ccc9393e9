/** The peer secret keeps installations apart, and one that was created without it can upgrade. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect } from "#tools/client/connect.ts";
import { RELEASES } from "../../bench/guard/releases.ts";
import { commandsUnder } from "../process/recipe/machines.ts";
import { call } from "../support/http/call.ts";
import { logged } from "../support/processes/guarded-nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { commandOf, PREVIOUS, useReleases } from "../upgrade/releases.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";
import { whileCounting } from "./while-counting.ts";

const FILE = "deploy/kubernetes/kvnode.yaml";
const MANIFEST = readFileSync(new URL(`../../${FILE}`, import.meta.url), "utf8");
const [[CREATE_SECRET = ""] = [], DEPLOY = []] = commandsUnder("Deploy");
const ADDRESSES = [0, 1, 2].map((number) => `kvnode-${number}.kvnode-nodes:5000`);
const newDirectory = temporaryDirectories(FAST_ROOT);

describe.skipIf(!HAS_KUBERNETES || !useReleases([PREVIOUS]))("an installation", () => {
  let plane: ControlPlane;
  let kubelet: Kubelet;
  const urls = () => ADDRESSES.map((address) => kubelet.translate(`http://${address}`));

  beforeEach(async () => {
    plane = new ControlPlane(newDirectory());
    await plane.start();
    for (const name of ["a", "b", "c"]) await plane.addMachine(name);
    for (const name of ["a", "b", "c", "d"]) await plane.addVolume(name);
    const images = { "kvnode:previous": commandOf(PREVIOUS) };
    kubelet = new Kubelet(plane, newDirectory(), { images });
  });
  afterEach(async () => {
    await kubelet.stop();
    await plane.stop();
  });

  /** The address of kvnode-2 passes to the new, empty kvnode-2 of another namespace. */
  async function expectStrangerRefused({ hasSecret }: { hasSecret: boolean }): Promise<void> {
    await kubelet.run([
      "kubectl scale statefulset kvnode --replicas 2",
      "kubectl wait --for delete pod/kvnode-2",
      "kubectl create namespace other",
    ]);
    await connect(urls().slice(0, 2), { timeout: "20s" }).put("private", 1);
    const ports = new Map([[ADDRESSES[2]!, Number(new URL(urls()[2]!).port)]]);
    const other = new Kubelet(plane, newDirectory(), { namespace: "other", ports });
    try {
      if (hasSecret) await other.run([CREATE_SECRET]);
      const onlyLast = MANIFEST.replace("replicas: 3", "replicas: 1\n  ordinals: { start: 2 }");
      await plane.kubectl(["apply", "--namespace", "other", "-f", "-"], onlyLast);
      const stranger = await waitUntil(() => other.nodes[0], { what: "the other pod" });
      const isRefused = () => kubelet.nodes.some((node) => logged(node, "peer.untrusted")[0]);
      await stranger.until(() => isRefused() || logged(stranger, "peer.connected")[0]);
      expect(logged(stranger, "peer.connected")).toEqual([]);
      expect((await call("GET", `${stranger.url}/status`)).body).toMatchObject({ keys: 0 });
    } finally {
      await other.stop();
    }
  }

  test("that is new does not enlist a pod of another namespace at a member's address", async () => {
    expect(await kubelet.run([CREATE_SECRET, ...DEPLOY])).not.toContain("no peer secret");
    await expectStrangerRefused({ hasSecret: true });
  });

  test("of the last release upgrades pod by pod, and can then be protected too", async () => {
    const released = await Bun.$`git show ${RELEASES[PREVIOUS]}:${FILE}`.text();
    await plane.kubectl(["apply", "-f", "-"], released.replace("image: kvnode", "$&:previous"));
    await kubelet.run(["deploy/kubernetes/rollout.sh"]);
    await whileCounting(urls(), async () => {
      const output = await kubelet.run(DEPLOY);
      expect(output.match(/Replacing/g)).toHaveLength(3);
      expect(output).toContain("no peer secret");
      await kubelet.run(commandsUnder("Add the secret to a running installation").flat());
    });
    await expectStrangerRefused({ hasSecret: false });
  });
});
