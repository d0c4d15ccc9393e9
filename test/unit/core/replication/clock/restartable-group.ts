import { KvError } from "#base/errors.ts";
import { silentLogger } from "#base/logging/log.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { type KeptStorages, keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { type Member, MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const YEAR_MS = 365 * 24 * HOUR_MS;

/** What a local read shows: the remaining TTL in whole minutes, or why there is none. */
type Shown = number | "absent" | "refused";

export class RestartableGroup extends MemoryCluster {
  readonly storages: KeptStorages;
  /** The events that the nodes have logged. */
  readonly events: string[];

  constructor(storages: KeptStorages, followers: number, writeQuorum: number) {
    const events: string[] = [];
    const log = (event: string) => void events.push(event);
    const logger = { ...silentLogger, info: log, warn: log };
    super({ followers, writeQuorum, createStorage: storages.create, logger });
    this.storages = storages;
    this.events = events;
  }

  get running(): Member[] {
    return this.members.filter((member) => member.running);
  }

  put(key: string, ttlMs: number, more: Partial<Transaction> = {}) {
    const operations = [{ do: "put", key, value: "1", ttlMs }] as const;
    return this.outcome(this.leader.service.execute({ conditions: [], operations, ...more }));
  }

  /** Stops these nodes, and lets time pass. */
  async switchOff(forMs: number, members = this.running): Promise<void> {
    for (const member of members) member.stop();
    await this.clock.advance(forMs);
  }

  /** Starts these nodes, and waits until `leader` accepts writes and all others follow it. */
  async switchOn(members = this.members, leader = this.leader): Promise<void> {
    for (const member of members) member.start();
    await this.untilHolds(() => {
      const synced = leader.service.status().followers.filter((it) => it.connected && it.synced);
      return leader.service.readiness().ready && synced.length === this.running.length - 1;
    });
  }

  /** What each running node shows, the first leader's first. */
  shown(key: string): Shown[] {
    return this.running.map((member) => shownAt(member, key));
  }
}

export function shownAt({ node }: Member, key: string): Shown {
  try {
    const ttlMs = node.group.reads.read(key)?.ttlMs;
    return ttlMs === undefined ? "absent" : Math.round(ttlMs / MINUTE_MS);
  } catch (error) {
    if (error instanceof KvError && error.code === "recovering") return "refused";
    throw error;
  }
}

/**
 * Returns a function that starts a group with the keys `short`, which has a TTL of a minute, and
 * `long`, which has one of 100 minutes. Call this once, outside any test.
 */
export function restartableGroups() {
  const newStorages = keptStorages();
  return async (followers: number, writeQuorum: number) => {
    const storages = newStorages();
    const group = new RestartableGroup(storages, followers, writeQuorum);
    await group.start();
    await group.clock.advance(200);
    await group.put("short", MINUTE_MS);
    await group.put("long", 100 * MINUTE_MS);
    await group.untilEqual();
    return group;
  };
}
