/** Names the equivalent of what people pass to `redis-server` and to its container images. */
import type { Environment } from "./setting.ts";
import type { SettingName } from "./table.ts";

interface Habit {
  /** Flags of `redis-server`, and variables without their `REDIS_` or `VALKEY_`. */
  readonly names: RegExp;
  /** Whoever has set this needs no warning about the variables. */
  readonly setting?: SettingName;
  readonly advice: string;
}

const PASSWORD: Habit = {
  names: /^(--(requirepass|user|aclfile)|PASS(WORD)?(_FILE)?|REQUIREPASS|ACLFILE)$/,
  setting: "TOKENS_FILE",
  advice:
    "set TOKENS_FILE, and pipe the password to kvnode token create default --role admin " +
    "--password-stdin",
};

const SETTINGS_HELP = "use the flags or variables that kvnode serve --help lists";

const HABITS: readonly Habit[] = [
  PASSWORD,
  {
    names: /^(--(append\w+|save|dir|dbfilename)|AOF_ENABLED|RDB_POLICY|DATA_DIR)$/,
    setting: "DATA_DIR",
    advice: "set DATA_DIR or --data-dir to store every write on disk, or neither to stay in memory",
  },
  {
    names: /^(--(bind|protected-mode)|ALLOW_REMOTE_CONNECTIONS)$/,
    setting: "HOST",
    advice: "use --host 127.0.0.1 for this machine only, or --host 0.0.0.0 for all interfaces",
  },
  { names: /^PORT_NUMBER$/, setting: "REDIS_PORT", advice: "set REDIS_PORT" },
  { names: /^--(daemonize|logfile)$/, advice: "run nohup kvnode > kvnode.log &, or use systemd" },
  { names: /^--maxmemory$/, advice: "set MAX_MEMORY, which limits the whole process" },
  {
    names: /^--maxmemory-policy$/,
    advice:
      "set EVICTION to none (like noeviction), lru (allkeys-lru), expiring-lru (volatile-lru) or " +
      "expiring (volatile-ttl), and EVICTION_DATABASES to protect queues and locks",
  },
  {
    names: /^(--(replicaof|slaveof|sentinel)|REPLICATION_MODE|MASTER_HOST)$/,
    setting: "MEMBERS",
    advice: "set MEMBERS and FAILOVER_TIMEOUT on every node, or run kvnode cluster --auto-failover",
  },
  { names: /^(--masterauth|MASTER_PASSWORD)$/, setting: "PEER_SECRET", advice: "set PEER_SECRET" },
  {
    names: /^(--tls-(port|\S+-file)|TLS_ENABLED)$/,
    setting: "TLS_CERT",
    advice: "set TLS_CERT and TLS_KEY, which apply to both ports",
  },
  { names: /^(--loadmodule|[A-Z]+_ARGS)$/, advice: "remove it, because kvnode has no modules" },
  {
    names: /^ALLOW_EMPTY_PASSWORD$/,
    advice: "remove it, because a node needs no password unless TOKENS_FILE is set",
  },
];

/** For arguments that a node or cluster has refused. The sentence never repeats a flag's value. */
export function adviceForArguments(args: readonly string[]): string | undefined {
  for (const arg of args) {
    const [flag = ""] = arg.split("=");
    const habit = flag.startsWith("--") ? habitOf(flag) : undefined;
    if (habit !== undefined) return `${flag} is an option of Redis: ${habit.advice}.`;
    if (/^(redis|valkey)(-stack)?-server$/.test(arg)) {
      return `This program replaces ${arg}: remove that word, and pass --redis-port 6379.`;
    }
    if (/^[^-].*\.conf$/.test(arg)) {
      return `There is no configuration file: ${SETTINGS_HELP}, such as --redis-port 6379.`;
    }
  }
  return undefined;
}

/** These only warn, because the environment may be shared with an application that uses them. */
export function redisVariables(env: Environment, given: ReadonlySet<SettingName>): string[] {
  return Object.entries(env).flatMap(([variable, text]) => {
    const name = /^(?:(?:REDIS|VALKEY)_?|(?=ALLOW_EMPTY))(\w+)$/.exec(variable)?.[1];
    if (name === undefined || !text?.trim()) return [];
    const hasFlags = name === "ARGS" || name === "EXTRA_FLAGS";
    const names = hasFlags ? (text.match(/--[\w-]+/g) ?? []) : [name];
    const habits = new Set(names.flatMap((each) => habitOf(each) ?? []));
    if (hasFlags && habits.size === 0) return `${variable} has no effect: ${SETTINGS_HELP}.`;
    return [...habits].flatMap((habit) => {
      if (habit.setting !== undefined && given.has(habit.setting)) return [];
      const effect = habit === PASSWORD ? "does not protect this node" : "has no effect";
      return `${variable} ${effect}: ${habit.advice}.`;
    });
  });
}

/** The HTTP server rejects a Redis command before any handler sees it, so only this can warn. */
export function httpOnRedisPort(port: number, redisPort: number | undefined): string[] {
  if (port !== 6379 || redisPort !== undefined) return [];
  return ["Port 6379 serves HTTP, not Redis clients: use --redis-port 6379 instead of --port."];
}

function habitOf(name: string): Habit | undefined {
  return HABITS.find(({ names }) => names.test(name));
}
