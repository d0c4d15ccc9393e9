/** Deletes the keys that `kvnode prove` wrote. */

import { CommandError } from "../../base/exit-code.ts";
import { systemRandom } from "../../base/random.ts";
import { pathOfKey } from "../../cli/node-client.ts";
import { pause } from "../../client/time.ts";
import type { TestedNodes } from "./tested-nodes.ts";

const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_MS = 100;

/** Returns the keys that could not be deleted before the timeout. */
export async function removeKeys(
  nodes: TestedNodes,
  keys: readonly string[],
): Promise<readonly string[]> {
  const deadlineMs = performance.now() + REQUEST_TIMEOUT_MS;
  const left = await Promise.all(
    keys.map(async (key) => {
      while (!(await isRemoved(nodes, key))) {
        if (performance.now() > deadlineMs) return [key];
        await pause(RETRY_MS);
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
    nodes.observe(node, reply);
    return reply.ok;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    nodes.observe(node, undefined);
    return false;
  }
}
