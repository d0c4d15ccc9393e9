/** Which failures replace a primary before HEARTBEAT_TIMEOUT. All times are virtual. */
import { describe, expect, spyOn, test } from "bun:test";
import { delay } from "#base/clock.ts";
import type { CloseCause } from "#core/links/network.ts";
import {
  MemoryPartitioned,
  type MemoryPartitionedOptions,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";

/** A cluster with one partition, whose heartbeats have slowed to their normal interval. */
async function steady(options: MemoryPartitionedOptions = { workers: 4 }) {
  const cluster = new MemoryPartitioned({ ...options, partitions: 1 });
  const pass = (ms: number) => cluster.outcome(delay(cluster.clock, ms));
  await cluster.start();
  await pass(3_000);
  const survivors = () => cluster.workers.filter(({ running }) => running);
  return {
    cluster,
    pass,
    primary: cluster.primaryOf("key"),
    assignment: () => cluster.controller.state?.partitions[0]?.assignment,
    writeEverywhere: () =>
      Promise.all(survivors().map(({ service }) => putAt(service, "key", "1"))),
  };
}

describe("a crashed primary", () => {
  test("is replaced within a second, and its replica moves only after the timeout", async () => {
    const { cluster, primary, pass, assignment, writeEverywhere } = await steady();
    const members = assignment()?.members;
    primary.stop();
    await cluster.outcome(writeEverywhere(), 1_000);
    await pass(3_000);
    expect(assignment()).toMatchObject({ members, learners: [] });
    await pass(6_000);
    expect(assignment()?.members.map(({ worker }) => worker)).not.toContain(primary.id);
  });

  test("is replaced while its next process is still loading", async () => {
    const { cluster, primary, writeEverywhere } = await steady();
    const connect = cluster.network.connect.bind(cluster.network);
    spyOn(cluster.network, "connect").mockImplementation((address, events) => {
      const closed = (_reason: string, cause?: CloseCause) =>
        events.closed("any words", cause === "refused" ? "loading" : cause);
      return connect(address, { ...events, closed });
    });
    primary.stop();
    expect(await cluster.outcome(writeEverywhere(), 1_000)).toHaveLength(3);
  });

  test("is replaced although the first connections to it hang", async () => {
    const { cluster, primary, pass, writeEverywhere } = await steady();
    const connect = cluster.network.connect.bind(cluster.network);
    cluster.network.stall("http://silent");
    const hanging = spyOn(cluster.network, "connect").mockImplementation((_, events) => {
      return connect("http://silent", events);
    });
    primary.stop();
    await pass(100);
    hanging.mockRestore();
    expect(await cluster.outcome(writeEverywhere(), 1_000)).toHaveLength(3);
  });

  test("is replaced just as fast if it crashes before it has led", async () => {
    const five = { workers: 5, replicas: 5, writeQuorum: 3 };
    const { cluster, primary, assignment, writeEverywhere } = await steady(five);
    primary.stop();
    await cluster.untilHolds(() => assignment()?.primary !== primary.id);
    cluster.place(assignment()?.primary ?? "").stop();
    expect(await cluster.outcome(writeEverywhere(), 1_500)).toHaveLength(3);
  });
});

describe("a primary that has not crashed", () => {
  test("stays while its links flap", async () => {
    const { cluster, primary, pass, assignment } = await steady();
    const before = assignment();
    primary.cutFromController = true;
    for (let flap = 0; flap < 40; flap++) {
      for (const { address } of cluster.workers) cluster.network.cut(address);
      await pass(100);
    }
    expect(assignment()).toBe(before);
  });

  test("stays while a firewall refuses all links, because its heartbeats arrive", async () => {
    const { cluster, pass, assignment } = await steady();
    const before = assignment();
    for (const place of cluster.workers) place.refuseLinks();
    await pass(5_000);
    expect(assignment()).toBe(before);
  });

  test("stays if only one member is refused, even without heartbeats", async () => {
    const { cluster, primary, pass, assignment } = await steady({ workers: 3 });
    const before = assignment();
    primary.cutFromController = true;
    primary.refuseLinks();
    cluster.otherThan(primary).refuseLinks();
    await pass(4_000);
    expect(assignment()).toBe(before);
  });

  test("is replaced after the timeout if it is silent, and all workers soon know", async () => {
    const { cluster, primary, pass, assignment } = await steady();
    const others = cluster.workers.filter((place) => place !== primary);
    cluster.network.stall(primary.address);
    primary.stop();
    await pass(5_000);
    expect(assignment()?.primary).toBe(primary.id);
    await cluster.untilHolds(() => assignment()?.primary !== primary.id);
    await pass(210);
    for (const { worker } of others) expect(worker.map.get(0)?.primary).not.toBe(primary.id);
  });
});
