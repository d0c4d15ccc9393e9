/** The keys that give the store its size, and a cache that fills the rest of its memory. */
import assert from "node:assert/strict";
import { bulk, OK, times, Wire } from "../redis/wire.ts";
import type { Deployment, Machine } from "./deployment.ts";

/** The keys of a batch share a hash tag, so that one MSET can write them in a cluster too. */
const BATCH = 1000;
const WRITERS = 4;
const SAMPLES = 4;

export function keysOf(batch: number, total: number): string[] {
  return times(Math.min(BATCH, total - batch * BATCH), (index) => `bulk/{${batch}}${index}`);
}

function valueFor(key: string): string {
  return key.padEnd(100, ".");
}

export async function openAsAdmin(
  { credentials }: Deployment,
  { redisPort }: Machine,
): Promise<Wire> {
  const wire = new Wire(redisPort, { ca: credentials.authority.cert });
  assert.equal(await wire.ask(`AUTH ${credentials.tokens.admin}`), OK);
  return wire;
}

export async function loadBulkData(deployment: Deployment): Promise<void> {
  const leader = await deployment.leader();
  const { keys } = deployment.size;
  let next = 0;
  const write = async () => {
    using wire = await openAsAdmin(deployment, leader);
    while (next * BATCH < keys) {
      const pairs = keysOf(next++, keys).flatMap((key) => [key, valueFor(key)]);
      assert.equal(await wire.ask(["MSET", ...pairs]), OK);
    }
  };
  await Promise.all(times(WRITERS, write));

  using wire = await openAsAdmin(deployment, leader);
  await wire.ask("SELECT 1");
  const page = "x".repeat(8192);
  // Only a leader counts evictions, and another node may have taken over by now.
  const evicts = async (machine: Machine) => (await deployment.status(machine)).memory.evictedKeys;
  const isFull = async () => (await Promise.all(deployment.machines.map(evicts))).some(Boolean);
  for (let round = 0; !(await isFull()); round++) {
    const pairs = times(128, (index) => [`filler/{${round}}${index}`, page]);
    assert.equal(await wire.ask(["MSET", ...pairs.flat()]), OK);
  }
}

/** Counts the keys, and reads some of them. `kvnode check` compares the nodes with each other. */
export async function verifyBulkData(deployment: Deployment): Promise<void> {
  const leader = await deployment.leader();
  const usage = await deployment.kvnode(`usage --prefix bulk/ --json --node ${leader.url}`);
  const total = deployment.size.keys;
  assert.equal(JSON.parse(usage.stdout).keys, total);
  using wire = await openAsAdmin(deployment, leader);
  await verifyBulkValues(wire, total, SAMPLES);
}

/** Reads this many batches of keys, and by default all. */
export async function verifyBulkValues(wire: Wire, total: number, samples = total): Promise<void> {
  const batches = Math.ceil(total / BATCH);
  for (let batch = 0; batch < batches; batch += Math.ceil(batches / samples)) {
    const keys = keysOf(batch, total);
    const values = keys.map((key) => bulk(valueFor(key))).join("");
    assert.equal(await wire.ask(["MGET", ...keys]), `*${keys.length}\r\n${values}`);
  }
}
