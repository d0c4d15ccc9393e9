/** Follows docs/operate/kubernetes-manifests.md to scale a StatefulSet of real nodes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { MemberList } from "#core/contracts/api/members.ts";
import { commandsUnder } from "../process/recipe/machines.ts";
import { call } from "../support/http/call.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";
import { whileCounting } from "./while-counting.ts";

const NAMES = [0, 1, 2, 3, 4].map((number) => `kvnode-${number}`);
const newDirectory = temporaryDirectories(FAST_ROOT);

describe.skipIf(!HAS_KUBERNETES)("the StatefulSet", () => {
  let plane: ControlPlane;
  let kubelet: Kubelet;
  const urlOf = (pod: string) => kubelet.translate(`http://${pod}.kvnode-nodes:5000`);

  async function expectGroup(size: number, writeQuorum: number): Promise<void> {
    const names = NAMES.slice(0, size);
    expect(kubelet.nodes.map(({ id }) => id).sort()).toEqual(names);
    for (const { url, env } of kubelet.nodes) {
      const list: MemberList = (
        await call("GET", `${url}/members`, undefined, {
          authorization: `Bearer ${env.REQUIREPASS}`,
        })
      ).body;
      expect(list).toMatchObject({ writeQuorum, members: names.map((name) => ({ name })) });
      expect(env.MEMBERS?.split(",")).toHaveLength(size);
    }
  }

  beforeAll(async () => {
    plane = new ControlPlane(newDirectory());
    await plane.start();
    for (const name of NAMES.slice(0, 3)) await plane.addMachine(name);
    for (const name of NAMES) await plane.addVolume(name);
    kubelet = new Kubelet(plane, newDirectory());
    await kubelet.run(commandsUnder("Deploy").flat());
  });
  afterAll(async () => {
    await kubelet.stop();
    await plane.stop();
  });

  test("grows to five pods and shrinks to three while a client counts", async () => {
    const [grow = [], shrink = []] = commandsUnder("Scale the StatefulSet");
    await whileCounting(
      NAMES.slice(0, 3).map(urlOf),
      await kubelet.secret("kvnode-password"),
      async () => {
        await kubelet.run(grow);
        await expectGroup(5, 2);
        await kubelet.run(shrink);
        await expectGroup(3, 1);
      },
    );
  });
});
