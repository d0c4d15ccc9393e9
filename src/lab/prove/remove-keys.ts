/** Takes away what `kvnode prove` has written. */

import { CommandError } from "../../base/exit-code.ts";
import { systemRandom } from "../../base/random.ts";
import { pathOfKey } from "../../cli/node-client.ts";
import { pause } from "../../cli/pause.ts";
import type { TestedNodes } from "./tested-nodes.ts";

const PATIENCE_MS = 10_000;
const AGAIN_MS = 100;

/** Gives the keys that are still there when its patience is over. */
export async function removeKeys(
  nodes: TestedNodes,
  keys: readonly string[],
): Promise<readonly string[]> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  const left = await Promise.all(
    keys.map(async (key) => {
      while (!(await isRemoved(nodes, key))) {
        if (performance.now() > deadlineMs) return [key];
        await pause(AGAIN_MS);
      }
      return [];
    }),
  );
  return left.flat();
}

async function isRemoved(nodes: TestedNodes, key: string): Promise<boolean> {
  const node = nodes.choose(true, systemRandom);
  try {
    const reply = await node.client.request({ method: "DELETE", path: pathOfKey(key) });
    nodes.heard(node, reply);
    return reply.ok;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    nodes.heard(node, undefined);
    return false;
  }
}
