/** `POST /pull` between replicas that hold the cluster's own writes. */

import { describe, expect, test } from "bun:test";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import {
  startPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";

const KEY = "key";

/** Starts three workers with one replica each. The last one receives no further writes. */
async function oneBehind() {
  const group = await startPartitioned({ workers: 3 });
  const primary = group.primaryOf(KEY);
  const [source, behind] = group.workers.filter((place) => place !== primary) as [
    WorkerPlace,
    WorkerPlace,
  ];
  group.network.stall(behind.settings.address);
  await group.outcome(putAt(primary.service, KEY, "1"));
  await group.untilHolds(() => valueAt(source) === "1");
  return { group, source, behind };
}

function valueAt({ service }: WorkerPlace): string | undefined {
  const found = service.readLocal(KEY);
  return found instanceof Promise ? undefined : found?.value;
}

describe("a pull", () => {
  test("does not bypass the primary, and waits until the write is replicated", async () => {
    const { group, source, behind } = await oneBehind();
    const asked = { source: source.id, keys: [KEY], signal: UNSTOPPABLE };
    const inVain = await group.outcome(behind.service.partitioned.pull(asked));
    expect([inVain, valueAt(behind)]).toEqual([0, undefined]);

    const pulled = behind.service.partitioned.pull(asked);
    // Let it find the newer entry at the source first.
    await group.clock.advance(1);
    group.network.resume(behind.settings.address);
    expect(await group.outcome(pulled)).toBe(1);
    expect(valueAt(behind)).toBe("1");
  });
});
