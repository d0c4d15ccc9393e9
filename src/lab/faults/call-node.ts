/** Passes on what the page asks of a node: a browser lets it ask no server but its own. */
import type { LocalLab } from "./local-lab.ts";
import { WishError } from "./wish.ts";

/** Longer than a write or a takeover waits; a frozen node answers never. */
const PATIENCE_MS = 10_000;

export interface NodeCall {
  readonly method: "POST" | "PUT";
  readonly path: string;
  readonly body: unknown;
}

/** The node's own answer. */
export async function callNode(lab: LocalLab, name: unknown, call: NodeCall): Promise<Response> {
  const node = lab.nodes.find((one) => one.name === name);
  if (node === undefined) throw new WishError(`There is no node ${JSON.stringify(name)} here.`);
  const { method, path, body } = call;
  try {
    const answer = await fetch(node.url + path, {
      ...{ method, body: JSON.stringify(body) },
      headers: { "content-type": "application/json" },
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    return Response.json(await answer.json(), { status: answer.status });
  } catch {
    const message = `${node.name} does not answer, so nobody knows whether it was done.`;
    const said = { error: "unreachable", message, outcome: "indeterminate" };
    return Response.json(said, { status: 504 });
  }
}
