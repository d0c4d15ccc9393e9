/** Under `kvnode redis-server`, advice names the directive or variable that would take effect. */
import { expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { RecentEvents } from "#base/logging/recent-events.ts";
import { moreProcessMemory, named, useTerms, wayBack } from "#base/text/terms.ts";
import { checkValueBytes } from "#core/contracts/requests/transaction.ts";
import { Memory } from "#core/replication/resources/memory.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import type { Environment } from "#server/config/setting.ts";
import { readConfig } from "#server/redis-server/config/read.ts";
import { parseArguments } from "#server/redis-server/config/syntax.ts";
import { termsOf } from "#server/redis-server/config/terms.ts";

const MIB = 1024 ** 2;
const CONTAINER = { bytes: 1024 * MIB, source: "the cgroup limit" } as const;

function configured(args: string, env: Environment = {}): Disposable {
  const { values } = readConfig(parseArguments(args.match(/\S+/g) ?? []), undefined);
  return useTerms(termsOf(values, env, CONTAINER));
}

test.each([
  ["MAX_CONNECTIONS", "maxclients", "", { MAX_CONNECTIONS: "9" }],
  ["MAX_CONNECTIONS", "KVNODE_MAX_CONNECTIONS", "", { KVNODE_MAX_CONNECTIONS: "9" }],
  ["MAX_CONNECTIONS", "maxclients", "--maxclients 8", { KVNODE_MAX_CONNECTIONS: "9" }],
  ["PENDING_BYTES", "KVNODE_PENDING_BYTES", "", {}],
  ["HOST", "KVNODE_HOST", "--bind ::1", { KVNODE_HOST: "127.0.0.1" }],
  ["DATA_DIR", "`dir`", "", {}],
  ["DATA_DIR", "KVNODE_DATA_DIR", "", { KVNODE_DATA_DIR: "data" }],
  ["TLS_CA", "KVNODE_TLS_CA", "", {}],
  ["TLS_CA", "tls-ca-cert-file", "--tls-port 1", {}],
] as const)("%s is called %s, given %j and %j", (setting, name, args, env) => {
  using _terms = configured(args, env);
  expect(named(setting)).toBe(name);
});

test.each([
  ["--maxmemory 100mb", {}, "maxmemory of 100MiB; delete keys or raise maxmemory."],
  ["--maxmemory 1gb", {}, "or give the container more memory."],
  ["", {}, "or give the container more memory."],
  ["", { KVNODE_MAX_MEMORY: "252MiB" }, "of 252MiB; delete keys or raise KVNODE_MAX_MEMORY."],
])("a full node with %j and %j advises what would make room", (args, env, advice) => {
  using _terms = configured(args, env);
  const maxMemoryBytes = toProcessBytes(100 * MIB);
  const settings = { maxMemoryBytes, eviction: "none", evictionDatabases: undefined } as const;
  expect(new Memory(settings, silentLogger).refuse("a").message).toEndWith(advice);
});

test.each([
  [{}, "give the container more memory"],
  [{ KVNODE_MAX_MEMORY: "512MiB" }, "raise KVNODE_MAX_MEMORY"],
  [{ KVNODE_MEMBERS: "a,b,c" }, "raise maxmemory"],
])("with maxmemory and %j, the advice for a large request is to %s", (env, advice) => {
  using _terms = configured("--maxmemory 100mb", env);
  expect(moreProcessMemory()).toBe(advice);
});

test.each([
  [{}, "SHUTDOWN SAVE, and move the folder kvnode-data away"],
  [{ KVNODE_DATA_DIR: "/own" }, "SHUTDOWN SAVE, and move the folder /own away"],
  [{ KVNODE_MEMBERS: "a,b,c" }, "restore a backup"],
])("with %j, the way back from a newer release is %p", (env, advice) => {
  using _terms = configured("", env);
  expect(wayBack()).toContain(advice);
});

test("the refusal of a value names the directive only if raising it would help", () => {
  using _terms = configured("");
  expect(() => checkValueBytes(64 * MIB, MIB)).toThrow("or raise proto-max-bulk-len.");
  expect(() => checkValueBytes(64 * MIB + 1, MIB)).toThrow("or split it.");
});

test("an event renames its setting, and leaves its data alone", () => {
  using _terms = configured("");
  const events = new RecentEvents();
  events.add({ level: "warn", event: "follower.paused", fields: { follower: "HOST" } });
  expect(events.after(0)[0]?.message).toMatch(/^HOST .* its maxmemory\.$/);
});
