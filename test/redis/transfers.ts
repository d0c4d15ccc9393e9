/** Commands that move data to or from a node, such as `backup` and `import`. */
import { expect } from "bun:test";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";

export function attempt(node: GroupNode, words: string[], stdin = "") {
  return runKvnode([...words, "--node", node.url, "--timeout", "1m"], { stdin });
}

/** The command must succeed. */
export async function run(node: GroupNode, words: string[], stdin = "") {
  const finished = await attempt(node, words, stdin);
  expect(finished).toMatchObject({ code: 0 });
  return finished;
}
