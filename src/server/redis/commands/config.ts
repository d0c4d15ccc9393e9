/** CONFIG. Only `notify-keyspace-events` can be set, and every partition stores its own copy. */

import { KvError } from "#base/errors.ts";
import { compileGlob } from "#base/glob.ts";
import { EVENT_FLAGS, parseEventFlags } from "#core/contracts/event-flags.ts";
import type { RedisCall } from "#core/contracts/operations.ts";
import { SLOW_REQUESTS_KEPT } from "#core/contracts/slow-log.ts";
import { transactionOf } from "#core/contracts/transaction.ts";
import { EVENT_FLAGS_KEY } from "#core/engine/key-events.ts";
import type { View } from "#core/engine/view.ts";
import { DATABASES } from "#core/entries/databases.ts";
import { syntaxError } from "../resp/errors.ts";
import type { Args } from "../resp/parser.ts";
import { bulk, map, OK, type Reply, ReplyError } from "../resp/reply.ts";
import type { Client, Commands, Server, Session } from "../session/client.ts";
import { auditOf } from "./flush.ts";
import { policyOf, resetStatistics } from "./info.ts";
import { atNode } from "./shapes.ts";

const NOTIFY = "notify-keyspace-events";
/** This partition is written last and answers reads, so an incomplete change never looks done. */
const FIRST = 0;

export const CONFIG: Commands = {
  "config|get": atNode(-3, get, { evaluate }),
  "config|set": atNode(-4, set, { needs: "admin", evaluate }),
  "config|resetstat": atNode(2, resetStatistics, { needs: "admin" }),
};

async function get(args: Args, { server, protocol, database }: Client): Promise<Reply> {
  const names = args.slice(2).map((arg) => arg.toLowerCase());
  // Dashboards send `CONFIG GET *`, which must work without a leader.
  const asksLeader = names.includes(NOTIFY);
  const { memory } = server.service.status();
  const settings = {
    save: "",
    appendonly: server.durable ? "yes" : "no",
    appendfsync: "always",
    databases: DATABASES,
    timeout: 0,
    maxmemory: memory?.limitBytes ?? 0,
    "maxmemory-policy": policyOf(memory, database),
    maxclients: server.maxConnections,
    "proto-max-bulk-len": server.maxValueBytes,
    port: server.port,
    "cluster-enabled": "no",
    [NOTIFY]: asksLeader ? await atLeader(server, FIRST) : server.notifier.localFlags,
    "slowlog-log-slower-than": Math.round(server.slowLog.thresholdMs * 1_000),
    "slowlog-max-len": SLOW_REQUESTS_KEPT,
  };
  const patterns = names.map((name) => compileGlob(name));
  const asked = Object.entries(settings).filter(([name]) => patterns.some((fits) => fits(name)));
  return map(protocol, Object.fromEntries(asked.map(([name, is]) => [name, bulk(String(is))])));
}

async function set(args: Args, client: Client): Promise<Reply> {
  const { server } = client;
  if (args.length % 2 === 1) throw syntaxError();
  if (args.length > 4 || args[2]?.toLowerCase() !== NOTIFY) {
    throw new ReplyError(`ERR CONFIG SET changes only ${NOTIFY}; use flags for other settings.`);
  }
  const flags = parseEventFlags(args[3] ?? "");
  if (flags === undefined) {
    throw new ReplyError(`ERR Invalid event class; use only the letters ${EVENT_FLAGS}.`);
  }
  const count = server.service.partitioned?.countPartitions() ?? 1;
  const others = Array.from({ length: count - 1 }, (_, at) => at + 1);
  const audit = auditOf("CONFIG SET", client, { [NOTIFY]: flags });
  try {
    await Promise.all(others.map((partition) => atLeader(server, partition, flags)));
    await atLeader(server, FIRST, flags);
  } catch (error) {
    audit(error);
    if (count === 1 || !(error instanceof KvError)) throw error;
    const message = "Only some partitions may have the new value; repeat the command.";
    throw new KvError({ code: error.code, message, outcome: "indeterminate" });
  }
  audit();
  return OK;
}

/** Runs `evaluate` at the partition's leader. */
async function atLeader({ service }: Server, partition: number, flags?: string): Promise<string> {
  const writes = flags !== undefined;
  const args = writes ? ["CONFIG", "SET", NOTIFY, flags] : ["CONFIG", "GET", NOTIFY];
  const session = { protocol: 2, database: 0, script: undefined, grant: undefined } as const;
  const call: RedisCall = { do: "call", key: "", keys: [], args, writes, ...session };
  return (await service.execute({ ...transactionOf(call), partition })).results[0]?.value ?? "";
}

/** Stores the flags if there are any. Its reply is not for the client: it is the bare value. */
function evaluate([, , , flags]: Args, _: Session, view: View): Reply {
  view.discover(EVENT_FLAGS_KEY);
  if (flags !== undefined) view.put(EVENT_FLAGS_KEY, { value: flags, type: "bytes" });
  return view.get(EVENT_FLAGS_KEY)?.value ?? view.interpreter.eventSink?.defaultFlags ?? "";
}
