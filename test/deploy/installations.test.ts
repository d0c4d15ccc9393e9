/** The peer secret keeps installations apart, and one that was created without it can upgrade. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect } from "#tools/client/connect.ts";
import { RELEASES } from "../../bench/guard/releases.ts";
import { commandsUnder } from "../process/recipe/machines.ts";
import { call } from "../support/http/call.ts";
import { logged } from "../support/processes/nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { commandOf, PREVIOUS, useReleases } from "../upgrade/releases.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";
import { whileCounting } from "./while-counting.ts";

const FILE = "deploy/kubernetes/kvnode.yaml";
const MANIFEST = readFileSync(new URL(`../../${FILE}`, import.meta.url), "utf8");
const [CREATE_SECRETS = [], DEPLOY = []] = commandsUnder("Deploy");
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
  async function expectStrangerRefused(): Promise<void> {
    await kubelet.run([
      "kubectl scale statefulset kvnode --replicas 2",
      "kubectl wait --for delete pod/kvnode-2",
      "kubectl create namespace other",
    ]);
    const token = await kubelet.secret("kvnode-password");
    await connect(urls().slice(0, 2), { token, timeout: "20s" }).put("private", 1);
    const ports = new Map([[ADDRESSES[2]!, Number(new URL(urls()[2]!).port)]]);
    const other = new Kubelet(plane, newDirectory(), { namespace: "other", ports });
    try {
      await other.run(CREATE_SECRETS);
      const onlyLast = MANIFEST.replace("replicas: 3", "replicas: 1\n  ordinals: { start: 2 }");
      await plane.kubectl(["apply", "--namespace", "other", "-f", "-"], onlyLast);
      const stranger = await waitUntil(() => other.nodes[0], { what: "the other pod" });
      const isRefused = () => kubelet.nodes.some((node) => logged(node, "peer.untrusted")[0]);
      await stranger.until(() => isRefused() || logged(stranger, "peer.connected")[0]);
      expect(logged(stranger, "peer.connected")).toEqual([]);
      const headers = { authorization: `Bearer ${stranger.env.REQUIREPASS}` };
      const { body } = await call("GET", `${stranger.url}/status`, undefined, headers);
      expect(body).toMatchObject({ keys: 0 });
    } finally {
      await other.stop();
    }
  }

  test("that is new does not enlist a pod of another namespace at a member's address", async () => {
    expect(await kubelet.run([...CREATE_SECRETS, ...DEPLOY])).not.toContain("no peer secret");
    await expectStrangerRefused();
  });

  test("of the last release is told to add credentials, and then upgrades pod by pod", async () => {
    const released = await Bun.$`git show ${RELEASES[PREVIOUS]}:${FILE}`.text();
    const open = released.replace(/^ +- \{ name: REQUIREPASS, .*\n/m, "");
    await plane.kubectl(["apply", "-f", "-"], open.replace("image: kvnode", "$&:previous"));
    await kubelet.run(["deploy/kubernetes/rollout.sh"]);
    const [addPeerSecret = [], createPassword = [], requirePassword = []] = commandsUnder(
      "Add the secret to a running installation",
    );
    const refusal = await kubelet.run([DEPLOY[0]!, "deploy/kubernetes/rollout.sh || true"]);
    expect(refusal).toContain("no pod was replaced, because the Secret kvnode-password is missing");
    await kubelet.run(createPassword);
    await whileCounting(urls(), await kubelet.secret("kvnode-password"), async () => {
      expect((await kubelet.run(addPeerSecret)).match(/Replacing/g)).toHaveLength(6);
      await kubelet.run(requirePassword);
    });
    for (const url of urls()) expect((await call("GET", `${url}/kv/count`)).status).toBe(401);
    await expectStrangerRefused();
  });
});
