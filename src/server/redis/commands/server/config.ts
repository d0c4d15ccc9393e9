/**
 * CONFIG. Every node can change `notify-keyspace-events`, of which each partition stores a copy.
 * Other parameters change only on a node that has a Configuration.
 */

import { KvError } from "#base/errors.ts";
import { REDIS_POLICIES } from "#base/keyspace/eviction.ts";
import { compileGlob } from "#base/keyspace/glob.ts";
import { readRedisBytes } from "#base/text/bytes.ts";
import { EVENT_FLAGS, parseEventFlags } from "#core/contracts/requests/event-flags.ts";
import { keylessCall } from "#core/contracts/requests/operations.ts";
import { SLOW_REQUESTS_KEPT } from "#core/contracts/requests/slow-log.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { EVENT_FLAGS_KEY } from "#core/engine/key-events.ts";
import type { View } from "#core/engine/view.ts";
import { DATABASES } from "#core/entries/keys/databases.ts";
import { IMMUTABLE, syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { bulk, fail, map, OK, type Reply } from "../../resp/reply.ts";
import type { Client, Session } from "../../session/client.ts";
import type { Configuration } from "../../session/parts.ts";
import { auditOf } from "../keys/flush.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { policyOf, resetStatistics } from "./info.ts";

const NOTIFY = "notify-keyspace-events";
const POLICY = "maxmemory-policy";
const SIZES = /^maxmemory(-clients)?$|-(size|bytes|len|limit|value)$/;
const PATHS = /^(unixsocket|.*(dir|file|name))$/;
/**
 * CONFIG SET writes the event flags to this partition last, and CONFIG GET reads them from it. So a
 * change that has reached only some partitions never looks complete.
 */
const FIRST = 0;

export const CONFIG = inGroup("server", {
  config: {
    summary: "Reads and changes settings.",
    since: "2.0.0",
    helpSince: "5.0.0",
  },
  "config|get": {
    summary: "Returns the settings that match a glob.",
    syntax: "parameter [parameter ...]",
    since: "2.0.0",
    categories: ["admin", "dangerous"],
    ...atNode(-3, get, { evaluate }),
  },
  "config|set": {
    summary: "Changes settings. In a group, it changes only notify-keyspace-events.",
    syntax: "parameter value [parameter value ...]",
    since: "2.0.0",
    ...atNode(-4, set, { needs: "admin", evaluate }),
  },
  "config|resetstat": {
    summary: "Sets the counters in this node's INFO to zero.",
    since: "2.0.0",
    ...atNode(2, resetStatistics, { needs: "admin" }),
  },
});

type Settings = Record<string, string | number>;

/** Returns the parameters that every node reports, with the values that are in effect. */
function effectiveOf({ server, database }: Client): Settings {
  const { memory } = server.service.status();
  return {
    save: "",
    appendonly: server.durable ? "yes" : "no",
    appendfsync: "always",
    databases: DATABASES,
    timeout: server.clientLimits.idleSeconds,
    maxmemory: server.reportedBytes(memory?.limitBytes ?? 0),
    [POLICY]: policyOf(memory, database),
    maxclients: server.clientLimits.connectionsMax,
    "proto-max-bulk-len": server.maxValueBytes,
    port: server.port,
    "cluster-enabled": "no",
    [NOTIFY]: server.notifier.localFlags,
    "slowlog-log-slower-than": Math.round(server.slowLog.thresholdMs * 1_000),
    "slowlog-max-len": SLOW_REQUESTS_KEPT,
  };
}

function settingsOf(client: Client): Settings {
  const { redisParameters, configuration } = client.server;
  const effective = effectiveOf(client);
  const settings = { ...effective, ...redisParameters, ...configuration?.()?.parameters };
  // Report `noeviction` if the connection's database is exempt from the configured policy.
  if (effective[POLICY] === REDIS_POLICIES.none) settings[POLICY] = REDIS_POLICIES.none;
  if (client.server.discovery.mode === "cluster") settings["cluster-enabled"] = "yes";
  return settings;
}

/** Whether Redis would read `value` as the current one. */
function isCurrent(name: string, value: string, current: string | number | undefined): boolean {
  if (current === undefined) return false;
  if (value === current) return true;
  if (SIZES.test(name) && readRedisBytes(value) === Number(current)) return true;
  if (PATHS.test(name)) return value.replace(/(?<=.)\/$/, "") === current;
  const words = value.toLowerCase().trim().split(/\s+/);
  const plain = words.map((word) => word.replace(/^0+(?=\d+$)/, "")).join(" ");
  return plain === String(current).toLowerCase();
}

async function get(args: Args, client: Client): Promise<Reply> {
  const asked = args.slice(2);
  const names = asked.map((arg) => arg.toLowerCase());
  const settings = settingsOf(client);
  // Ask the leader only for the exact name. Dashboards send `CONFIG GET *`, which must work without
  // a leader.
  if (names.includes(NOTIFY)) settings[NOTIFY] = await atLeader(client, FIRST);
  const patterns = names.map((name) => compileGlob(name));
  const found: Record<string, Reply> = {};
  for (const [name, value] of Object.entries(settings)) {
    const at = patterns.findIndex((fits) => fits(name));
    // As in Redis, a name that is no glob comes back as the client wrote it.
    if (at >= 0) found[names[at] === name ? (asked[at] as string) : name] = bulk(String(value));
  }
  return map(client.protocol, found);
}

/** CONFIG SET. A read-only parameter accepts its current value, which setup scripts often set. */
async function set(args: Args, client: Client): Promise<Reply> {
  const configuration = client.server.configuration?.();
  const wanted = pairsOf(args, configuration);
  const changed = changesIn(wanted, client);
  const changes = changed.map(([name, value]) => prepare(name, value, client));
  const letters = wanted.get(NOTIFY);
  // Only the change of the event flags can still fail, so it comes first.
  if (letters !== undefined) await setEventFlags(letters, client);
  if (changes.length === 0) return OK;
  for (const apply of changes) apply();
  // The audit log gets the values as CONFIG GET shows them, so that it has no password.
  const shown = settingsOf(client);
  const asked = Object.fromEntries(changed.map(([name]) => [name, shown[name] ?? "(not shown)"]));
  auditOf("CONFIG SET", client, asked)();
  return OK;
}

function changesIn(wanted: Map<string, string>, client: Client): [string, string][] {
  const configuration = client.server.configuration?.();
  const settings = new Map(Object.entries(settingsOf(client)));
  // CONFIG GET may show the configured eviction policy while another policy is in effect. Setting
  // either of the two counts as no change.
  const isPolicy = (value: string) => isCurrent(POLICY, value, effectiveOf(client)[POLICY]);
  return [...wanted].filter(([name, value]) => {
    if (name === NOTIFY || (name === POLICY && !configuration && isPolicy(value))) return false;
    if (configuration?.isImplied(name)) return true;
    const current = settings.get(name);
    return configuration?.isText(name) ? value !== current : !isCurrent(name, value, current);
  });
}

/** Parses the names and values. As in Redis, all names are checked before any value. */
function pairsOf(args: Args, configuration: Configuration | undefined): Map<string, string> {
  if (args.length % 2 === 1) throw syntaxError();
  const pairs = new Map<string, string>();
  for (let at = 2; at < args.length; at += 2) {
    const [written = "", value = ""] = [args[at], args[at + 1]];
    const name = written.toLowerCase();
    if (configuration?.has(name) === false) fail(unknownOption(written));
    if (pairs.has(name)) refuse(written, "duplicate parameter");
    pairs.set(name, value);
  }
  return pairs;
}

function prepare(name: string, value: string, client: Client) {
  const configuration = client.server.configuration?.();
  if (configuration !== undefined) {
    return configuration.prepare(name, value, (reason) => refuse(name, reason));
  }
  const advice = `CONFIG SET changes only ${NOTIFY} here; set the others when the node starts.`;
  if (Object.hasOwn(settingsOf(client), name)) refuse(name, `${IMMUTABLE}. ${advice}`);
  fail(`${unknownOption(name)}. ${advice}`);
}

function unknownOption(name: string): string {
  return `Unknown option or number of arguments for CONFIG SET - '${name}'`;
}

function refuse(name: string, reason: string): never {
  fail(`CONFIG SET failed (possibly related to argument '${name}') - ${reason}`);
}

async function setEventFlags(letters: string, client: Client): Promise<void> {
  const { server } = client;
  const flags = parseEventFlags(letters);
  if (flags === undefined) refuse(NOTIFY, `Invalid event class character. Use '${EVENT_FLAGS}'.`);
  const count = server.service.partitioned?.countPartitions() ?? 1;
  const others = Array.from({ length: count - 1 }, (_, at) => at + 1);
  const audit = auditOf("CONFIG SET", client, { [NOTIFY]: flags });
  try {
    await Promise.all(others.map((partition) => atLeader(client, partition, flags)));
    await atLeader(client, FIRST, flags);
  } catch (error) {
    audit(error);
    if (count === 1 || !(error instanceof KvError)) throw client.keyspace.writes.failed(error);
    const message = "Only some partitions may have the new value; repeat the command.";
    const partly = new KvError({ code: error.code, message, outcome: "indeterminate" });
    throw client.keyspace.writes.failed(partly);
  }
  audit();
}

async function atLeader(client: Client, partition: number, flags?: string): Promise<string> {
  const writes = flags !== undefined;
  const call = keylessCall(["CONFIG", writes ? "SET" : "GET", NOTIFY].concat(flags ?? []), writes);
  const answer = await client.server.service.execute({ ...transactionOf(call), partition });
  if (answer.version) client.keyspace.writes.add(partition, answer.version);
  return answer.results[0]?.value ?? "";
}

/**
 * Runs at the leader: stores the event flags if given, and returns the current ones, not as RESP.
 */
function evaluate([, , , flags]: Args, _: Session, view: View): Reply {
  view.discover(EVENT_FLAGS_KEY);
  if (flags !== undefined) view.put(EVENT_FLAGS_KEY, { value: flags, type: "bytes" });
  return view.get(EVENT_FLAGS_KEY)?.value ?? view.interpreter.eventSink?.defaultFlags ?? "";
}
