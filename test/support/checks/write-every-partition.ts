/** Shows that every partition of a cluster accepts writes. */
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import { call } from "../http/call.ts";
import { waitUntil } from "../runner/wait-until.ts";

export interface EveryPartition {
  readonly partitions: number;
  readonly value: string;
  /** Failed writes are retried for this long. */
  readonly timeoutMs: number;
  readonly headers?: Record<string, string>;
}

/** Writes one key in each partition through this worker, and returns the keys. */
export async function writeEveryPartition(
  url: string,
  { partitions, value, timeoutMs, headers }: EveryPartition,
): Promise<readonly string[]> {
  const keys = new Map<number, string>();
  for (let index = 0; keys.size < partitions; index++) {
    keys.set(partitionOf(`key${index}`, partitions), `key${index}`);
  }
  await Promise.all(
    [...keys].map(([partition, key]) => {
      const written = async () => {
        const { status, text } = await call("PUT", `${url}/kv/${key}`, { value }, headers);
        if (status !== 200) throw new Error(`HTTP ${status} ${text}`);
        return true;
      };
      const what = `partition ${partition} to accept a write`;
      return waitUntil(written, { what, timeoutMs, intervalMs: 100 });
    }),
  );
  return [...keys.values()];
}
