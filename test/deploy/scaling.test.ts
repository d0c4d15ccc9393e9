/** Scales the StatefulSet as docs/operate/members.md describes, with real nodes as its pods. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { MemberList } from "#core/contracts/api/members.ts";
import { connect } from "#tools/client/connect.ts";
import { commandsUnder } from "../process/recipe/machines.ts";
import { call } from "../support/http/call.ts";
import { runShell } from "../support/processes/shell.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { ControlPlane, HAS_KUBERNETES } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";

const MANIFEST = new URL("../../deploy/kubernetes/kvnode.yaml", import.meta.url);
const NAMES = [0, 1, 2, 3, 4].map((number) => `kvnode-${number}`);
const newDirectory = temporaryDirectories(FAST_ROOT);

describe.skipIf(!HAS_KUBERNETES)("the StatefulSet", () => {
  let plane: ControlPlane;
  let kubelet: Kubelet;
  const urlOf = (pod: string) => kubelet.translate(`http://${pod}.kvnode-nodes:5000`);

  /** Runs documented commands. Only `kubectl exec` is emulated. */
  async function run(lines: readonly string[]): Promise<void> {
    const options = plane.kubectlOptions.join(" ");
    for (const line of lines) {
      const script = line.includes("kubectl exec")
        ? kubelet.translate(
            line.replace(/kubectl exec (\S+) --/, (_, pod) => `KVNODE_URL=${urlOf(pod)}`),
          )
        : line.replace(/^kubectl|^\S+rollout\.sh/, `$& ${options}`);
      const { code, stdout, stderr } = await runShell(script, { env: { TIMEOUT: "60" } });
      expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    }
  }

  async function expectGroup(size: number, writeQuorum: number): Promise<void> {
    const names = NAMES.slice(0, size);
    expect(kubelet.nodes.map(({ id }) => id).sort()).toEqual(names);
    for (const { url, env } of kubelet.nodes) {
      const list: MemberList = (await call("GET", `${url}/members`)).body;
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
    await plane.kubectl(["apply", "-f", "-"], readFileSync(MANIFEST, "utf8"));
    await run(["deploy/kubernetes/rollout.sh"]);
  });
  afterAll(async () => {
    await kubelet.stop();
    await plane.stop();
  });

  test("grows to five pods and shrinks to three while a client counts", async () => {
    const [grow = [], shrink = []] = commandsUnder("Scale the StatefulSet");
    const kv = connect(NAMES.slice(0, 3).map(urlOf), { timeout: "20s" });
    let isOver = false;
    const counting = (async () => {
      for (let count = 1; !isOver; count++) {
        expect((await kv.add("count", 1)).value).toBe(count);
        await Bun.sleep(20);
      }
    })();
    try {
      await run(grow);
      await expectGroup(5, 2);
      await run(shrink);
      await expectGroup(3, 1);
    } finally {
      isOver = true;
      await counting;
    }
  });
});
