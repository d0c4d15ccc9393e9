/**
 * Every directive of Redis 6 to 8 and Valkey 7 to 9, in four lists: honored, unsafe to ignore,
 * ignored with a warning (in ignored.ts), and harmless. Any other name is an error.
 */

import { LAST_DATABASE } from "#base/databases.ts";
import { nearestPolicy } from "#base/eviction.ts";
import { NotAllowed, parseEvents } from "../../config/setting.ts";
import { toText } from "./syntax.ts";
import {
  BYTES,
  choice,
  FILE_NAME,
  integer,
  listOf,
  MODE,
  NEW_PATH,
  ONE_OF,
  one,
  parseBind,
  parseOutputLimits,
  parseSaveRules,
  parseShutdownFlags,
  SIZE,
  TEXT,
  YES_OR_NO,
} from "./values.ts";

const SECONDS = integer(0, 2 ** 31 - 1);

/** The last occurrence counts, except for those that read.ts collects. */
export const HONORED = {
  include: TEXT,
  port: integer(0, 65_535),
  bind: parseBind,
  unixsocket: NEW_PATH,
  unixsocketperm: MODE,
  "protected-mode": YES_OR_NO,
  maxclients: integer(1, 2 ** 32 - 1),
  timeout: SECONDS,
  "tcp-keepalive": SECONDS,
  "client-output-buffer-limit": parseOutputLimits,

  requirepass: BYTES,
  user: (values: readonly string[]) => values,
  aclfile: TEXT,
  "acl-pubsub-default": choice("allchannels", "resetchannels"),
  "rename-command": parseRenaming,

  "tls-port": integer(0, 65_535),
  "tls-cert-file": TEXT,
  "tls-key-file": TEXT,
  "tls-ca-cert-file": TEXT,
  "tls-ca-cert-dir": TEXT,
  "tls-auth-clients": choice("yes", "no", "optional"),
  "tls-protocols": parseProtocols,
  "tls-ciphers": TEXT,
  "tls-ciphersuites": TEXT,
  "tls-prefer-server-ciphers": YES_OR_NO,
  "tls-session-caching": YES_OR_NO,

  dir: one(parseDirectory),
  dbfilename: FILE_NAME,
  save: parseSaveRules,
  appendonly: YES_OR_NO,
  appendfsync: choice("everysec", "always", "no"),
  appenddirname: FILE_NAME,
  appendfilename: FILE_NAME,
  "aof-load-truncated": YES_OR_NO,
  "shutdown-on-sigterm": parseShutdownFlags,
  "shutdown-on-sigint": parseShutdownFlags,

  maxmemory: SIZE,
  "maxmemory-policy": one(parsePolicy),
  "proto-max-bulk-len": SIZE,
  "notify-keyspace-events": one(parseEvents),
  "busy-reply-threshold": integer(0),
  "slowlog-log-slower-than": integer(-1),

  loglevel: choice("debug", "verbose", "notice", "warning", "nothing"),
  logfile: NEW_PATH,
  daemonize: YES_OR_NO,
  pidfile: NEW_PATH,
  supervised: choice("no", "auto", "systemd", "upstart"),
};

/** Other names of the honored and unsafe directives. */
export const ALIASES: ReadonlyMap<string, string> = new Map([
  ["lua-time-limit", "busy-reply-threshold"],
  ["commandlog-execution-slower-than", "slowlog-log-slower-than"],
  ["slaveof", "replicaof"],
  ["min-slaves-to-write", "min-replicas-to-write"],
]);

interface Unsafe {
  /** The values with which it has no effect in Redis, or only one that kvnode has too. */
  readonly unless?: RegExp;
  readonly advice: string;
}

const GROUP = "set KVNODE_MEMBERS and KVNODE_FAILOVER_TIMEOUT on every node of a group";

/** The last occurrence counts here too. */
export const UNSAFE: Readonly<Record<string, Unsafe>> = {
  replicaof: {
    unless: /^no one$/i,
    advice: `${GROUP}, or follow a Redis with kvnode import --follow`,
  },
  sentinel: { advice: `${GROUP}, whose nodes answer Sentinel clients themselves` },
  "min-replicas-to-write": { unless: /^0$/, advice: `${GROUP}, where each write has a quorum` },
  "cluster-enabled": {
    unless: /^no$/i,
    advice: "remove it, and connect with a client that is not in cluster mode",
  },
  loadmodule: { advice: "remove it if no client needs the module, or use scripts instead" },
  databases: {
    unless: /^([1-9]|1[0-6])$/,
    advice: `set it to ${LAST_DATABASE + 1}, and use only databases 0 to ${LAST_DATABASE}`,
  },
  unixsocketgroup: {
    unless: /^$/,
    advice: "give the socket's directory that group and the setgid bit",
  },
  "tls-key-file-pass": { unless: /^$/, advice: "remove the key's passphrase with openssl pkey" },
  "tls-auth-clients-user": { unless: /^off$/i, advice: "let the clients log in with AUTH" },
  "gopher-enabled": { unless: /^no$/i, advice: "remove it, and read the keys with a Redis client" },
  "socket-mark-id": {
    unless: /^0$/,
    advice: "remove it, and let the firewall match the port or the user instead",
  },
  "import-mode": { unless: /^no$/i, advice: "remove it, and copy the data with kvnode import" },
  "locale-collate": {
    unless: /^(C(\.[\w-]+)?|POSIX|)$/,
    advice: "remove it if SORT and scripts may compare strings by their bytes",
  },
  "rdma-port": { unless: /^0$/, advice: "connect to port or unixsocket instead" },
};

/**
 * Ignoring them changes no data, no access and no availability. They tune what kvnode does in its
 * own way, or apply only together with an unsafe directive.
 */
export const HARMLESS = namesIn(`
  {hash,zset}-max-{listpack,ziplist}-{entries,value} list-max-{listpack,ziplist}-size
  list-max-ziplist-{entries,value} list-compress-depth set-max-intset-entries
  set-max-listpack-{entries,value} stream-node-max-{bytes,entries} hll-sparse-max-bytes
  stream-idmp-{duration,maxsize} array-{slice-size,sparse-kmax,sparse-kmin} hash-seed
  vset-force-single-threaded-execution sanitize-dump-payload

  activedefrag active-defrag-{cycle-max,cycle-min,cycle-us,ignore-bytes,max-scan-fields}
  active-defrag-threshold-{lower,upper} active-expire-effort activerehashing jemalloc-bg-thread
  lazyfree-lazy-{eviction,expire,server-del,user-del,user-flush} lfu-{decay-time,log-factor}
  lazyexpire-nested-arbitrary-keys maxmemory-{eviction-tenacity,samples}
  tracking-table-max-keys key-memory-histograms

  hz dynamic-hz io-threads io-threads-{do-reads,always-active} events-per-io-thread lookahead
  prefetch-batch-max-size min-io-threads-avoid-copy-reply reply-copy-avoidance-enabled
  min-string-size-avoid-copy-reply{,-threaded} {aof-rewrite,bgsave,bio,server}-cpulist
  {aof_rewrite,bgsave,bio,server}_cpulist disable-thp oom-score-adj-values

  tcp-backlog max-new-{,tls-}connections-per-cycle mptcp rdma-{bind,completion-vector,rx-size}
  bind-source-addr shutdown-timeout availability-zone extended-redis-compatibility

  tls-{auto-reload-interval,cluster,replication,session-cache-size}
  tls-client-{cert-file,key-file,key-file-pass}

  no-appendfsync-on-rewrite auto-aof-rewrite-{min-size,percentage} rdbcompression
  aof-{disable-auto-gc,load-broken-max-size,rewrite-incremental-fsync,use-rdb-preamble}
  rdb-{del-sync-files,key-save-delay,save-incremental-fsync,version-check} key-load-delay
  loading-process-events-interval-bytes

  {master,primary}{auth,user} min-{replicas,slaves}-max-lag propagation-error-behavior
  repl-{backlog-size,backlog-ttl,disable-tcp-nodelay,mptcp,rdb-channel,timeout}
  repl-diskless-{load,sync,sync-delay,sync-max-replicas} repl-ping-{replica,slave}-period
  {replica,slave}-{announce-ip,announce-port,ignore-maxmemory,lazy-flush,priority,read-only}
  {replica,slave}-serve-stale-data dual-channel-replication-enabled
  replica-{announced,full-sync-buffer-limit,ignore-disk-write-errors}

  cluster-allow-{pubsubshard-when-down,reads-when-down,replica-migration}
  cluster-announce-{bus-port,hostname,human-nodename,ip,port,tls-port}
  cluster-announce-client-{ipv4,ipv6,port,tls-port} cluster-config-{file,save-behavior}
  cluster-{blacklist-ttl,compatibility-sample-ratio,databases,link-sendbuf-limit,node-timeout,port}
  cluster-{manual-failover-timeout,message-gossip-perc,migration-barrier,ping-interval}
  cluster-{preferred-endpoint-type,require-full-coverage,slot-stats-enabled}
  cluster-{replica,slave}-{no-failover,validity-factor} slot-migration-max-failover-repl-bytes
  cluster-slot-migration-{handoff-max-lag-bytes,log-max-len,max-archived-tasks}
  cluster-slot-migration-{sync-buffer-drain-timeout,write-pause-timeout}

  always-show-logo set-proc-title proc-title-template syslog-{facility,ident}
  log-{format,timestamp-format} ignore-warnings acllog-max-len
  crash-{log,memcheck}-enabled use-exit-on-panic watchdog-period debug-context
  latency-{monitor-threshold,tracking} slowlog-{max-len,entry-max-argc,entry-max-string-len}
  commandlog-{large-reply,large-request,slow-execution}-max-len
  commandlog-{reply,request}-larger-than latency-tracking-info-percentiles
  enable-debug-assert lua-replicate-commands
`);

/** A harmless directive and its aliases have the same result. */
export function usualNameOf(name: string): string {
  return name
    .replace("ziplist", "listpack")
    .replace("slave", "replica")
    .replace("primary", "master")
    .replaceAll("_", "-");
}

/** Expands braces as a shell does. */
function namesIn(text: string): ReadonlySet<string> {
  const expand = (word: string): string[] => {
    const [, before, choices, after] = /^(.*?)\{(.*?)\}(.*)$/.exec(word) ?? [];
    return choices?.split(",").flatMap((each) => expand(before + each + after)) ?? [word];
  };
  return new Set(text.trim().split(/\s+/).flatMap(expand));
}

/** Returns the command that is disabled. Compose passes the quotes of an empty name on. */
function parseRenaming([command, name, ...others]: readonly string[]): string {
  if (command === undefined || name === undefined || others.length > 0) {
    throw new NotAllowed('expected a command, and then ""');
  }
  if (/^(""|''|)$/.test(name)) return command.toLowerCase();
  throw new NotAllowed('commands have no other names here, so disable it with "" or remove this');
}

function parseDirectory(value: string): string {
  if (value === "") throw new NotAllowed("give it a directory, such as /data");
  return toText(value);
}

function parsePolicy(value: string) {
  const name = value.toLowerCase();
  const nearest = nearestPolicy(name);
  if (nearest !== undefined) return { name, nearest };
  throw new NotAllowed(
    "expected a policy such as noeviction, allkeys-lru or volatile-ttl",
    `${ONE_OF} volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, ` +
      "allkeys-lfu, allkeys-random, noeviction",
  );
}

/** Returns the names in lower case, or undefined for the default. */
function parseProtocols(values: readonly string[]): string[] | undefined {
  const names = listOf(values).map((name) => name.toLowerCase());
  if (names.length === 0) return undefined;
  const areKnown = names.every((name) => /^tlsv1(\.[123])?$/.test(name));
  if (areKnown && names.some((name) => name >= "tlsv1.2")) return names;
  throw new NotAllowed("expected TLSv1.2, TLSv1.3 or both");
}
