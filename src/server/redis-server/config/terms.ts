/**
 * Makes messages under `kvnode redis-server` name Redis's directives instead of kvnode's settings.
 */

import { DATA_FOLDER } from "#base/process/data-names.ts";
import { RESTORE_BACKUP, type Terms } from "#base/text/terms.ts";
import { toDataBytes } from "#core/replication/resources/memory-units.ts";
import { availableMemory, defaultOf, hostOf } from "../../config/max-memory.ts";
import type { Environment } from "../../config/setting.ts";
import type { SettingName } from "../../config/table.ts";
import type { Values } from "./read.ts";
import { namesGroup, PREFIX, readVariables, type Variables } from "./variables.ts";

export const DIRECTIVE_OF: Readonly<Partial<Record<SettingName, keyof Values>>> = {
  HOST: "bind",
  REDIS_PORT: "port",
  REDIS_SOCKET: "unixsocket",
  REDIS_SOCKET_MODE: "unixsocketperm",
  TLS_CERT: "tls-cert-file",
  TLS_KEY: "tls-key-file",
  TLS_CA: "tls-ca-cert-file",
  TLS_CLIENT_CA: "tls-ca-cert-file",
  REQUIREPASS: "requirepass",
  MAX_MEMORY: "maxmemory",
  EVICTION: "maxmemory-policy",
  MAX_VALUE_BYTES: "proto-max-bulk-len",
  MAX_CONNECTIONS: "maxclients",
  SLOWLOG_THRESHOLD: "slowlog-log-slower-than",
  SCRIPT_TIMEOUT: "busy-reply-threshold",
  NOTIFY_KEYSPACE_EVENTS: "notify-keyspace-events",
  LOG_LEVEL: "loglevel",
};

/**
 * Returns the setting names and advice for messages. They read `values` on each use, so they
 * reflect CONFIG SET.
 */
export function termsOf(values: Values, env: Environment, available = availableMemory()): Terms {
  const { own } = readVariables(env);
  const nameOf = (setting: string) =>
    directiveFor(setting as SettingName, values, own) ?? PREFIX + setting;
  const countsData = () => nameOf("MAX_MEMORY") === "maxmemory";
  const host = hostOf(available);
  const ofProcess = own.MAX_MEMORY ? `raise ${PREFIX}MAX_MEMORY` : `give the ${host} more memory`;
  function moreMemory(): string {
    if (!values.maxmemory) return ofProcess;
    // `maxmemory` is capped at a share of the available memory, so raising it may not help.
    const canGrow = values.maxmemory < toDataBytes(defaultOf(available).bytes);
    return canGrow ? "raise maxmemory" : `give the ${host} more memory`;
  }
  return {
    nameOf,
    countedBytes: (bytes) => (countsData() ? toDataBytes(bytes) : bytes),
    moreMemory,
    moreProcessMemory: namesGroup(own) ? moreMemory : () => ofProcess,
    wayBack: () => (namesGroup(own) ? RESTORE_BACKUP : throughRedisFiles(own)),
  };
}

function throughRedisFiles({ DATA_DIR = DATA_FOLDER }: Variables): string {
  return `stop the newer kvnode with SHUTDOWN SAVE, and move the folder ${DATA_DIR} away`;
}

/** Returns the directive that controls a setting, or undefined if its KVNODE_ variable does. */
function directiveFor(setting: SettingName, values: Values, own: Variables): string | undefined {
  // Without backticks, a reader could take `dir` for an abbreviation of "directory".
  if (setting === "DATA_DIR") return setting in own ? undefined : "`dir`";
  if (setting === "DISABLED_COMMANDS") return setting in own ? undefined : "rename-command";
  const directive = DIRECTIVE_OF[setting];
  if (directive?.startsWith("tls-") && !values["tls-port"]) return undefined;
  if (directive === undefined || !(setting in own)) return directive;
  // A directive wins over its variable, except that KVNODE_HOST remains the address for HTTP.
  return values[directive] && setting !== "HOST" ? directive : undefined;
}
