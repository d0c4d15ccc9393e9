/** A follower that stores the entries of many turns together, on a virtual clock. */
import { expect, test } from "bun:test";
import { BUSY_TURNS, POSTPONED_BYTES_MAX } from "#core/replication/follower/upkeep-pace.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { type Member, MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";

const TICK_MS = 500;
const MEBIBYTE = 1024 * 1024;

async function startBusyGroup(roomBytes: number) {
  const group = new MemoryCluster({ followers: 1, writeQuorum: 1 });
  const follower = group.followers[0] as Member;
  Object.assign(follower.settings, { maxMemoryBytes: toProcessBytes(roomBytes) });
  await group.start();
  const { node, service } = follower;
  async function write(key: string, value = "1") {
    void group.write(key, value);
    await group.clock.advance(TICK_MS / (2 * BUSY_TURNS));
  }
  for (let turn = 0; turn < 2.5 * BUSY_TURNS; turn++) await write(`early ${turn}`);
  await write("large", JSON.stringify("x".repeat(POSTPONED_BYTES_MAX)));
  const uncountedBytes = () => node.group.replica.bytes - node.memory.dataBytes;
  return { group, service, write, uncountedBytes };
}

test("a busy follower shows each write at once, and counts it by its next tick", async () => {
  const { group, service, write, uncountedBytes } = await startBusyGroup(64 * MEBIBYTE);
  expect(uncountedBytes()).toBe(0);
  await write("next");
  expect(service.readLocal("next")).toMatchObject({ value: "1" });
  expect(uncountedBytes()).toBeGreaterThan(0);
  await group.clock.advance(TICK_MS);
  expect(uncountedBytes()).toBe(0);
});

test("a follower with little free memory counts each write in its turn", async () => {
  const { write, uncountedBytes } = await startBusyGroup(2 * MEBIBYTE);
  await write("next");
  expect(uncountedBytes()).toBe(0);
});
