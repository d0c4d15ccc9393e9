/** Pauses or resumes writes to the partitions that this worker leads, for a consistent backup. */

import { poll } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Held, HoldCall } from "../contracts/api/hold.ts";
import type { PartitionGeneration } from "../contracts/api/status.ts";
import { generationOf } from "../entries/formats/epoch.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node/node.ts";
import type { WriteGate } from "./write-gate.ts";

const POLL_INTERVAL_MS = 1;

/**
 * Starts or releases a pause of writes. After starting a pause, it waits until the pending writes
 * have finished or the pause has expired.
 */
export async function holdHere(node: Node, gate: WriteGate, { id, does }: HoldCall): Promise<Held> {
  const { groups, clock } = node;
  const led = [...groups].flatMap(([partition, { leader }]) =>
    leader ? { partition, leader } : [],
  );
  if (does === "hold") {
    gate.hold(id);
    const isIdle = () => led.every(({ leader }) => leader.pendingCount === 0);
    await poll(clock, () => gate.closed === undefined || isIdle(), { everyMs: POLL_INTERVAL_MS });
    return { held: true, partitions: led.map(generationFor) };
  }
  // Confirm each leadership with a quorum, which proves that no other worker has led the partition
  // during the pause.
  const confirmed = await Promise.all(led.map(isConfirmed));
  const held = gate.release(id);
  const partitions = led.filter((_, index) => confirmed[index]).map(generationFor);
  return { held, partitions };
}

type Led = { readonly partition: number; readonly leader: GroupLeader };

function generationFor({ partition, leader }: Led): PartitionGeneration {
  return { partition, generation: generationOf(leader.epoch) };
}

async function isConfirmed({ leader }: Led): Promise<boolean> {
  try {
    await leader.engine.read("");
    return true;
  } catch (error) {
    if (error instanceof KvError) {
      return false;
    }
    throw error;
  }
}
