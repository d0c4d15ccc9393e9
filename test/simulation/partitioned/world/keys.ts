/** The keys of a run. Each partition has client keys and one probe key for the progress check. */
import { partitionOf } from "#core/contracts/protocol/placement.ts";

export interface KeySpace {
  /** The keys that clients use; at least one per partition. */
  readonly client: readonly string[];
  /** One per partition. They are separate so that they cannot mask a lost write. */
  readonly probes: readonly string[];
  /** The key for scripted schedules, in partition 0. Random clients do not change it. */
  readonly staged: string;
  /** The keys of the clients with caches, if the run has any. */
  readonly cached: readonly string[];
  readonly all: readonly string[];
}

/** Creates `keys` client keys, but at least one per partition. */
export function spreadKeys(
  partitions: number,
  keys: number,
  cachedNames: readonly string[],
): KeySpace {
  const count = Math.max(keys, partitions);
  const client = Array.from({ length: count }, (_, index) =>
    keyOf(`k${index}`, index % partitions, partitions),
  );
  const probes = Array.from({ length: partitions }, (_, partition) =>
    keyOf(`probe${partition}`, partition, partitions),
  );
  const staged = keyOf("staged", 0, partitions);
  const cached = cachedNames.map((name, index) => keyOf(name, index % partitions, partitions));
  return { client, probes, staged, cached, all: [...client, ...probes, staged, ...cached] };
}

/** The first key with this prefix that hashes to the partition. */
export function keyOf(name: string, partition: number, partitions: number): string {
  for (let attempt = 0; ; attempt++) {
    const key = attempt === 0 ? name : `${name}-${attempt}`;
    if (partitionOf(key, partitions) === partition) {
      return key;
    }
  }
}
