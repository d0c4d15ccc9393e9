/** Writes keys to a partitioned cluster and checks later that they are still there. */
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import { toTarget } from "../load/load.ts";
import { toRequest } from "../load/request.ts";
import { runRoutedLoop } from "../load/routed-loop.ts";
import { countStatus } from "../load/statistics.ts";
import { keyOf } from "../load/workload.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { valueFor } from "./partition-writers.ts";

const OK = 200;

export function numberedKeys(count: number): string[] {
  return Array.from({ length: count }, (_, number) => keyOf(number));
}

/** Writes each key once; throws BenchError if a write is not acknowledged. */
export async function fill(map: ClusterMap, keys: readonly string[]): Promise<void> {
  const failed = keys.length - countStatus(await sendToPrimaries(map, keys, "PUT"), OK);
  if (failed > 0) throw new BenchError(`${failed} of ${keys.length} writes were not acknowledged.`);
}

/** Returns the keys that are missing or have the wrong value. */
export async function findLost(map: ClusterMap, keys: readonly string[]): Promise<string[]> {
  const { status, bodies } = await sendToPrimaries(map, keys, "GET");
  return keys.filter((key, row) => {
    return status[row] !== OK || JSON.parse(bodies[row] ?? "{}").value !== valueFor(key);
  });
}

function sendToPrimaries(
  { partitions }: ClusterMap,
  keys: readonly string[],
  method: "GET" | "PUT",
) {
  const primaries = partitions.map(({ primary }) => primary ?? "");
  const targets = [...new Set(primaries)];
  return runRoutedLoop({
    targets: targets.map(toTarget),
    // Many writers, so that many entries share a commit.
    clients: method === "PUT" ? 500 : 50,
    requests: keys.length,
    keepBodies: method === "GET",
    // Longer than the workers' own timeout, so that their error response arrives.
    timeoutMs: 10_000,
    followLeader: false,
    route: (at) => targets.indexOf(primaries[partitionOf(keys[at] ?? "", primaries.length)] ?? ""),
    request(at) {
      const key = keys[at] ?? "";
      const body = method === "PUT" && { json: JSON.stringify({ value: valueFor(key) }) };
      return toRequest({ method, path: `/kv/${key}`, host: "127.0.0.1", ...body });
    },
  });
}
