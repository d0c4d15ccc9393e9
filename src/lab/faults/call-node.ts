/** Forwards the page's requests to a node, because the page may contact only its own origin. */

import { LabRequestError } from "./lab-request.ts";
import type { LocalLab } from "./local-lab.ts";

/** Longer than a write or an election takes. A frozen node never responds. */
const REQUEST_TIMEOUT_MS = 10_000;

export interface NodeCall {
  readonly method: "POST" | "PUT";
  readonly path: string;
  readonly body: unknown;
}

/** Returns the node's response, or a 504 if there is none. */
export async function callNode(lab: LocalLab, name: unknown, call: NodeCall): Promise<Response> {
  const node = lab.nodes.find((one) => one.name === name);
  if (node === undefined)
    throw new LabRequestError(`This cluster has no node ${JSON.stringify(name)}.`);
  const { method, path, body } = call;
  try {
    const answer = await fetch(node.url + path, {
      method,
      body: JSON.stringify(body),
      headers: { "content-type": "application/json" },
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    });
    return Response.json(await answer.json(), { status: answer.status });
  } catch {
    const message = `${node.name} did not respond. The request may or may not have been applied.`;
    const body = { error: "unreachable", message, outcome: "indeterminate" };
    return Response.json(body, { status: 504 });
  }
}
