/** Repeats an HTTP request until it gets the expected response. */

import { waitUntil } from "../runner/wait-until.ts";
import { type Answer, call } from "./call.ts";

/** Resolves to the first response that has this status. */
export function untilStatus(status: number, ...request: Parameters<typeof call>): Promise<Answer> {
  const probe = async () => {
    const answer = await call(...request);
    if (answer.status !== status) throw new Error(`HTTP ${answer.status} ${answer.text}`);
    return answer;
  };
  return waitUntil(probe, { what: `${request[0]} ${request[1]} to return ${status}` });
}

/** Resolves to the first body of a GET that satisfies `holds`. */
export function untilBody(url: string, holds: (body: Answer["body"]) => unknown) {
  const probe = async () => {
    const { body } = await call("GET", url);
    return holds(body) && body;
  };
  return waitUntil<Answer["body"]>(probe, { what: `${holds} at ${url}` });
}

/** Waits for the `/ready` of each of these nodes in turn. */
export async function untilReady(...urls: readonly string[]): Promise<void> {
  for (const url of urls) await untilStatus(200, "GET", `${url}/ready`);
}

/**
 * Waits until each partition of this controller has a primary and synced replicas. The workers'
 * `/ready` does not show that, because a worker is ready before it has any replicas.
 */
export async function untilFormed(controller: string): Promise<void> {
  const isOk = ({ state }: { state: string }) => state === "ok";
  await untilBody(`${controller}/map`, (map) => map.mapVersion > 0 && map.partitions.every(isOk));
}
