/** Commands that describe the node. */

import { randomBytes } from "node:crypto";
import os from "node:os";
import { REDIS_POLICIES } from "#base/keyspace/eviction.ts";
import { REDIS_VERSION } from "#base/keyspace/redis-version.ts";
import { residentBytes } from "#base/net/open-files.ts";
import type { MemoryStatus } from "#core/contracts/api/memory.ts";
import type { NodeStatus } from "#core/contracts/api/status.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { isConfined } from "../../../security/scope.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulk, OK, type Reply, verbatim } from "../../resp/reply.ts";
import type { NodeSession } from "../../session/client.ts";
import type { Counts } from "../../session/counts.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { persistenceOf } from "./info-persistence.ts";
import { replicationInfo, roleInfo } from "./role.ts";

const EVERY_SECTION = ["all", "everything"];
const RUN_ID = randomBytes(20).toString("hex");

export const INFO = inGroup("server", {
  info: {
    summary: "Reports this node's state and counters.",
    syntax: "[section [section ...]]",
    since: "1.0.0",
    categories: ["dangerous"],
    ...atNode(-1, info, { inScript: info }),
  },
  time: {
    summary: "Reads this node's wall clock.",
    since: "2.6.0",
    fast: true,
    ...atNode(1, time, { inScript: time }),
  },
});

function info(args: Args, client: NodeSession): Reply {
  const asked = args.slice(1).map((arg) => arg.toLowerCase());
  const wantsAll = asked.some((name) => EVERY_SECTION.includes(name));
  const wantsDefault = asked.length === 0 || asked.includes("default");
  const isImplied = (name: string) => wantsAll || (wantsDefault && name !== "Commandstats");
  const sections = Object.entries(sectionsOf(client))
    .filter(([name]) => isImplied(name) || asked.includes(name.toLowerCase()))
    .map(([name, fields]) => {
      const lines = Object.entries(fields).map((field) => `${field.join(":")}\r\n`);
      return `# ${name}\r\n${lines.join("")}`;
    });
  return verbatim(client.protocol, sections.join("\r\n"));
}

/** The server's mode, as INFO and HELLO name it. */
export function modeOf({ discovery }: NodeSession["server"]): "cluster" | "standalone" {
  return discovery.mode === "cluster" ? "cluster" : "standalone";
}

function wallClockMs(): number {
  return Date.now();
}

/** The last reply to TIME, in microseconds. */
let lastTimeUs = 0;

/**
 * The wall clock has whole milliseconds, but rate limiters use the time as a unique member. So the
 * replies within one millisecond count its microseconds up.
 */
function time(): Reply {
  const nowMs = wallClockMs();
  const isSameMs = Math.floor(lastTimeUs / 1_000) === nowMs;
  lastTimeUs = isSameMs ? Math.min(lastTimeUs + 1, 1_000 * nowMs + 999) : 1_000 * nowMs;
  return array([Math.floor(lastTimeUs / 1e6), lastTimeUs % 1e6].map(String).map(bulk));
}

type Fields = Readonly<Record<string, string | number>>;

const SECONDS_A_DAY = 86_400;
const UNITS = ["B", "K", "M", "G", "T", "P"];

/**
 * The sections of INFO, by heading. Each field has the meaning that it has in Redis; one that
 * kvnode does not measure is left out. Nothing here depends on the number of keys. A token with a
 * prefix gets only what clients need to connect.
 */
function sectionsOf({ server, token, database }: NodeSession): Readonly<Record<string, Fields>> {
  const uptime = Math.floor(process.uptime());
  const { aof_enabled = Number(server.durable) } = server.persistence?.() ?? {};
  const ofHandshakes = {
    Server: {
      redis_version: REDIS_VERSION,
      redis_mode: modeOf(server),
      tcp_port: server.port,
      kvnode_version: server.version,
      uptime_in_seconds: uptime,
      uptime_in_days: Math.floor(uptime / SECONDS_A_DAY),
    },
    Persistence: { loading: 0, aof_enabled, ...server.loading?.info() },
    Replication: roleInfo(server),
    Cluster: { cluster_enabled: Number(modeOf(server) === "cluster") },
  };
  if (token && isConfined(token)) return ofHandshakes;
  const { service, clients, counts, channels, clientLimits, tracking } = server;
  const status = service.status();
  const stalls = server.stalls();
  const { refusedWrites, ...totals } = sinceReset(totalsOf(server, status), counts.atReset);
  // Use the leader's count of refused writes if it is higher, because it includes those of HTTP
  // clients and other nodes.
  const errors = new Map(counts.errors);
  if (refusedWrites > (errors.get("OOM") ?? 0)) errors.set("OOM", refusedWrites);
  return {
    Server: {
      ...ofHandshakes.Server,
      os: `${os.type()} ${os.release()} ${os.machine()}`,
      arch_bits: 64,
      process_id: process.pid,
      run_id: RUN_ID,
      server_time_usec: 1_000 * wallClockMs(),
      executable: process.execPath,
    },
    Clients: {
      connected_clients: clients.size,
      maxclients: clientLimits.connectionsMax,
      blocked_clients: counts.blocked,
      tracking_clients: tracking.trackers.size,
      pubsub_clients: [...clients.values()].filter((one) => one.subscriber?.count).length,
    },
    Memory: memory(status, server, database),
    Persistence: sinceReset(persistenceOf(server, status), counts.atReset),
    Stats: {
      ...totals,
      total_error_replies: errors.values().reduce((sum, count) => sum + count, 0),
      instantaneous_ops_per_sec: counts.perSecond.commands,
      instantaneous_input_kbps: (counts.perSecond.receivedBytes / 1_024).toFixed(2),
      instantaneous_output_kbps: (counts.perSecond.sentBytes / 1_024).toFixed(2),
      pubsub_channels: channels.local.channel.size,
      pubsub_patterns: channels.local.pattern.size,
      pubsubshard_channels: channels.local.shard.size,
      // A node saves without a child process, so it never forks.
      latest_fork_usec: 0,
      total_forks: 0,
      tracking_total_keys: tracking.table.keys.size,
      tracking_total_items: tracking.table.items,
      tracking_total_prefixes: tracking.table.prefixes.size,
      kvnode_dropped_subscribers: channels.deliveries.dropped,
      kvnode_stalls: stalls.count,
      kvnode_longest_stall_usec: 1_000 * stalls.longestMs,
    },
    Replication: replicationInfo(status, server),
    CPU: cpu(),
    Modules: {},
    Commandstats: commandStats(server),
    Errorstats: Object.fromEntries(
      errors.entries().map(([code, count]) => [`errorstat_${code}`, `count=${count}`]),
    ),
    Cluster: ofHandshakes.Cluster,
    Keyspace: keyspace(server),
  };
}

/** The figures of INFO stats that CONFIG RESETSTAT sets to zero. */
function totalsOf({ counts, transfers }: NodeSession["server"], { memory }: NodeStatus) {
  return {
    total_connections_received: counts.connections,
    total_commands_processed: counts.commands,
    total_net_input_bytes: counts.receivedBytes,
    total_net_output_bytes: counts.sentBytes,
    rejected_connections: counts.refused,
    sync_full: transfers.count,
    expired_keys: memory?.expiredKeys ?? 0,
    evicted_keys: memory?.evictedKeys ?? 0,
    keyspace_hits: counts.hits,
    keyspace_misses: counts.misses,
    refusedWrites: memory?.refusedWrites ?? 0,
  };
}

function sinceReset<All extends Fields>(fields: All, atReset: Counts["atReset"]): All {
  const since = Object.entries(atReset)
    .filter(([name]) => name in fields)
    .map(([name, total]) => [name, Number(fields[name]) - total]);
  return { ...fields, ...Object.fromEntries(since) };
}

export function resetStatistics(_: Args, { server }: NodeSession): Reply {
  const status = server.service.status();
  const { rdb_saves, aof_rewrites, aof_delayed_fsync } = persistenceOf(server, status);
  const totals = totalsOf(server, status);
  server.counts.atReset = { ...totals, rdb_saves, aof_rewrites, aof_delayed_fsync };
  server.counts.byCommand.clear();
  server.counts.errors.clear();
  return OK;
}

/** As in Redis, `used_memory` is the figure that is compared with `maxmemory`. */
function memory(node: NodeStatus, server: NodeSession["server"], database: number): Fields {
  const { memory: status, tombstones = 0, tombstoneBytes = 0 } = node;
  const resident = residentBytes();
  const used = status?.usedBytes ?? resident;
  const peak = Math.max(used, server.gauges.peakBytes());
  return {
    ...withHuman("used_memory", server.reportedBytes(used)),
    ...withHuman("used_memory_rss", resident),
    ...withHuman("used_memory_peak", server.reportedBytes(peak)),
    used_memory_dataset: server.gauges.dataBytes(),
    ...withHuman("total_system_memory", os.totalmem()),
    number_of_cached_scripts: server.scripts.cache.size,
    ...withHuman("maxmemory", server.reportedBytes(status?.limitBytes ?? 0)),
    maxmemory_policy: policyOf(status, database),
    mem_fragmentation_ratio: (resident / used).toFixed(2),
    kvnode_tombstones: tombstones,
    kvnode_tombstone_bytes: tombstoneBytes,
  };
}

function withHuman(name: string, bytes: number): Fields {
  const power = UNITS.findLastIndex((_, at) => at === 0 || bytes >= 1_024 ** at);
  const amount = (bytes / 1_024 ** power).toFixed(power === 0 ? 0 : 2);
  return { [name]: bytes, [`${name}_human`]: amount + UNITS[power] };
}

function cpu(): Fields {
  const { user, system } = process.cpuUsage();
  const seconds = (microseconds: number) => (microseconds / 1e6).toFixed(6);
  return {
    used_cpu_sys: seconds(system),
    used_cpu_user: seconds(user),
    used_cpu_sys_children: seconds(0),
    used_cpu_user_children: seconds(0),
  };
}

/**
 * Returns the eviction policy that applies to one database. A database that is exempt from eviction
 * reports `noeviction`, because queue libraries warn about any other policy.
 */
export function policyOf(status: MemoryStatus | undefined, database: number): string {
  const isSafe = status === undefined || status.evictionDatabases?.includes(database) === false;
  return REDIS_POLICIES[isSafe ? "none" : status.eviction];
}

function commandStats({ counts }: NodeSession["server"]): Fields {
  const fields = [...counts.byCommand].map(([typed, { calls, ms, rejected, failed }]) => [
    `cmdstat_${typed.toLowerCase().replace(" ", "|")}`,
    `calls=${calls},usec=${Math.round(1e3 * ms)},` +
      `usec_per_call=${((1e3 * ms) / (calls || 1)).toFixed(2)},` +
      `rejected_calls=${rejected},failed_calls=${failed}`,
  ]);
  return Object.fromEntries(fields);
}

function keyspace({ service }: NodeSession["server"]): Fields {
  const fields: Record<string, string> = {};
  for (const database of ALL_DATABASES) {
    const { keys, expiring, totalTtlMs } = service.databaseStats(database);
    const meanTtlMs = expiring === 0 ? 0 : Math.round(totalTtlMs / expiring);
    if (keys > 0) fields[`db${database}`] = `keys=${keys},expires=${expiring},avg_ttl=${meanTtlMs}`;
  }
  return fields;
}
