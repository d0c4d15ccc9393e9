/** What disturbs the clients. To add a scene, add a row. */
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { newKeyAmong, type OpenLoopSpec, VALUE } from "../load/open-loop.ts";
import type { Stage } from "./stage.ts";

export interface Disturbance
  extends Pick<OpenLoopSpec, "inserts" | "ttlSeconds" | "leadInSeconds"> {
  /** Resolves when the background work has ended. Without it, the load itself causes the work. */
  readonly task?: () => Promise<unknown>;
  readonly cleanUp?: () => Promise<unknown>;
}

export interface Scene {
  readonly needs?: "disk" | "followers";
  readonly onlyKvnode?: boolean;
  /** The load starts as soon as this resolves. */
  readonly prepare: (stage: Stage) => Promise<Disturbance>;
}

/** They run in this order. Eviction is last, because it leaves the memory full. */
export const SCENES = {
  undisturbed: { prepare: async () => ({}) },
  backup: { prepare: backup },
  "steady-expiry": { prepare: steadyExpiry },
  "mass-expiry": { prepare: massExpiry },
  unlink: { prepare: unlink },
  check: { needs: "followers", onlyKvnode: true, prepare: check },
  "fill-follower": { needs: "followers", prepare: fillFollower },
  compaction: { needs: "disk", prepare: compaction },
  inserts: { needs: "disk", prepare: inserts },
  eviction: { prepare: eviction },
} satisfies Record<string, Scene>;

export type SceneName = keyof typeof SCENES;

/** The share of the keys that expire at once, and the relative size of the large collection. */
const BULK_SHARE = 0.1;
const MEMBERS_PER_COMMAND = 10;
/** Large values fill the memory or the disk quickly. */
const BALLAST = "b".repeat(8_000);
const BALLAST_AT_ONCE = 250;
/** A quiet node checkpoints its log if that is larger. */
const KEPT_LOG_BYTES = 2 ** 20;
/** The time that the load needs to connect. */
const CONNECT_MS = 50;
const EMPTIED_SLOT = 2;

async function backup(stage: Stage): Promise<Disturbance> {
  if (stage.group) return { task: () => stage.kvnode("backup -") };
  return { task: () => inChild(stage, "BGSAVE", "rdb_bgsave_in_progress") };
}

async function inChild(stage: Stage, command: string, flag: string): Promise<void> {
  await stage.call(command);
  await stage.until(command, async () => (await stage.info("persistence", flag)) === 0);
}

async function steadyExpiry(stage: Stage): Promise<Disturbance> {
  const cleanUp = async () => untilExpired(stage, await expiring(stage));
  return { inserts: true, ttlSeconds: 1, leadInSeconds: 1, cleanUp };
}

async function massExpiry(stage: Stage): Promise<Disturbance> {
  const count = Math.ceil(stage.keys * BULK_SHARE);
  // The keys must all be written before they expire, so a guess that was too short is repeated.
  for (let aheadMs = 500 + (2_000 * count) / stage.loadedPerSecond; ; aheadMs *= 2) {
    const atMs = Math.round(Date.now() + aheadMs);
    await stage.send(count, (number) => ["SET", `session:${number}`, VALUE, "PXAT", `${atMs}`]);
    if (Date.now() > atMs - CONNECT_MS) continue;
    await Bun.sleep(atMs - CONNECT_MS - Date.now());
    return { task: () => untilExpired(stage, count) };
  }
}

function expiring(stage: Stage): Promise<number> {
  return stage.info("keyspace", "expires");
}

/** Redis samples its keys, and takes a minute to find the last tenth. */
function untilExpired(stage: Stage, count: number): Promise<void> {
  return stage.until("keys to expire", async () => (await expiring(stage)) <= count / 10);
}

async function unlink(stage: Stage): Promise<Disturbance> {
  const usedBytes = () => stage.info("memory", "used_memory");
  const without = await usedBytes();
  await stage.send(Math.ceil((stage.keys * BULK_SHARE) / MEMBERS_PER_COMMAND), (number) => {
    const member = (_: unknown, at: number) => [`${Math.random()}`, `player:${number}:${at}`];
    return ["ZADD", "ranking", ...Array.from({ length: MEMBERS_PER_COMMAND }, member).flat()];
  });
  await stage.settle();
  // kvnode does not report its cleanup, but counts the members' memory until they are removed.
  const nearlyWithout = without + 0.02 * ((await usedBytes()) - without);
  const isFreed = async () =>
    stage.group
      ? (await usedBytes()) <= nearlyWithout
      : (await stage.info("memory", "lazyfree_pending_objects")) === 0;
  return {
    async task() {
      await stage.call("UNLINK ranking");
      await stage.until("the members to be freed", isFreed);
    },
  };
}

async function check(stage: Stage): Promise<Disturbance> {
  return { task: () => stage.kvnode("check") };
}

async function fillFollower({ deployment, group }: Stage): Promise<Disturbance> {
  await deployment.takeDown([EMPTIED_SLOT], "lost disk");
  return {
    async task() {
      await deployment.bringBack([EMPTIED_SLOT]);
      if (group?.directoryOf(EMPTIED_SLOT)) await group.rowsWritten(EMPTIED_SLOT);
    },
  };
}

async function compaction(stage: Stage): Promise<Disturbance> {
  if (!stage.group) {
    return { task: () => inChild(stage, "BGREWRITEAOF", "aof_rewrite_in_progress") };
  }
  const path = join(stage.group.directoryOf(0) as string, "kvnode.db");
  const logBytes = (span: number) => statSync(join(path, `../kvnode.log-${span}`)).size;
  const untilCheckpointed = () =>
    stage.until("the log to be emptied", () => logBytes(0) + logBytes(1) <= KEPT_LOG_BYTES);
  await untilCheckpointed();
  // A node rewrites its database once a third of it is free.
  const count = Math.ceil((0.6 * statSync(path).size) / BALLAST.length) + 2 * BALLAST_AT_ONCE;
  await stage.send(count, (number) => ["SET", `ballast:${number}`, BALLAST]);
  await untilCheckpointed();
  const { ino } = statSync(path);
  await stage.send(count, (number) => ["DEL", `ballast:${number}`]);
  // The deletes free no page while a short log holds them.
  await stage.send(BALLAST_AT_ONCE, () => ["SET", "ballast", BALLAST]);
  const isReplaced = () => statSync(path).ino !== ino;
  await stage.until("a compaction to begin", () => existsSync(`${path}.new`) || isReplaced());
  return { task: () => stage.until("the compaction to end", isReplaced) };
}

/** Rows are written one span behind the log, so that span must hold random keys too. */
async function inserts(stage: Stage): Promise<Disturbance> {
  const count = Math.ceil((stage.keys * BULK_SHARE) / 2);
  await stage.send(count, () => ["SET", newKeyAmong(stage.keys), VALUE]);
  return { inserts: true };
}

async function eviction(stage: Stage): Promise<Disturbance> {
  const evicted = () => stage.info("stats", "evicted_keys");
  const fillWith = async (value: string) => {
    const before = await evicted();
    while ((await evicted()) === before) {
      await stage.send(BALLAST_AT_ONCE, () => ["SET", newKeyAmong(stage.keys), value]);
    }
  };
  if (stage.group) {
    // kvnode's limit is fixed at its start.
    await fillWith(BALLAST);
  } else {
    // Redis counts its buffers too, and refuses writes if they outweigh the keys.
    await stage.send(4 * BALLAST_AT_ONCE, (number) => ["SET", `ballast:${number}`, BALLAST]);
    const uncounted = await stage.info("memory", "mem_not_counted_for_evict");
    const limit = (await stage.info("memory", "used_memory")) - uncounted;
    await stage.call(`CONFIG SET maxmemory-policy allkeys-lru maxmemory ${limit}`);
  }
  await stage.settle();
  // Buffers and tombstones that were freed meanwhile have left some room.
  await fillWith(VALUE);
  return { inserts: true };
}
