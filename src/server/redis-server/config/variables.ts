/**
 * kvnode's own settings under this command. The environment is often the application's, so they
 * count only with a prefix. A directive wins over its variable, as a flag does.
 */

import { cleanValue } from "../../config/clean-value.ts";
import { misspelledVariables } from "../../config/misspelled.ts";
import { type Environment, SettingError } from "../../config/setting.ts";
import { SETTINGS, type SettingName, settingNames } from "../../config/table.ts";

export const PREFIX = "KVNODE_";
/** The commands that are clients read these, and may run in the same container. */
const OF_CLIENTS =
  /^KVNODE_(URL|TOKEN|TOKEN_FILE|CA|CERT|CERT_KEY|DB|KEY|EVENT|VERSION|LOCK_TOKEN)$/;

export const DIRECTIVE_OF: Readonly<Partial<Record<SettingName, string>>> = {
  HOST: "bind",
  REDIS_PORT: "port",
  REDIS_SOCKET: "unixsocket",
  REDIS_SOCKET_MODE: "unixsocketperm",
  DATA_DIR: "dir",
  TLS_CERT: "tls-cert-file",
  TLS_KEY: "tls-key-file",
  TLS_CLIENT_CA: "tls-ca-cert-file",
  MAX_MEMORY: "maxmemory",
  EVICTION: "maxmemory-policy",
  MAX_VALUE_BYTES: "proto-max-bulk-len",
  MAX_CONNECTIONS: "maxclients",
  SLOWLOG_THRESHOLD: "slowlog-log-slower-than",
  SCRIPT_TIMEOUT: "busy-reply-threshold",
  NOTIFY_KEYSPACE_EVENTS: "notify-keyspace-events",
  DISABLED_COMMANDS: "rename-command",
  LOG_LEVEL: "loglevel",
};

export type Variables = Partial<Record<SettingName, string>>;

/** Returns the settings without their prefix, and a warning for each misspelled one. */
export function readVariables(env: Environment): { own: Variables; misspelled: readonly string[] } {
  // Compose turns an unset `${NAME}` into an empty value, and Kubernetes injects tcp:// values.
  const others = new Map(
    Object.entries(env).filter(
      ([name, text]) =>
        name.startsWith(PREFIX) && !OF_CLIENTS.test(name) && !/^$|^tcp:\/\//.test(text ?? ""),
    ),
  );
  const own: Variables = {};
  for (const name of settingNames()) {
    for (const variable of [...SETTINGS[name].aliases, name].map((each) => PREFIX + each)) {
      const text = others.get(variable);
      if (text !== undefined) own[name] = text;
      others.delete(variable);
    }
  }
  return { own, misspelled: misspelledVariables(Object.fromEntries(others)) };
}

/** The default of `protected-mode`, which an image turns off. */
export function isProtectedByDefault(env: Environment): boolean {
  const word = cleanValue(env.KVNODE_PROTECTED_MODE ?? "").toLowerCase();
  if (/^(yes|no|)$/.test(word)) return word !== "no";
  throw new SettingError("KVNODE_PROTECTED_MODE is not allowed: expected yes or no.");
}

/** Renames the settings in a node's advice to what the user of this command has to write. */
export function inOwnTerms(text: string, own: Variables): string {
  return text.replace(/(raise )?(?<![\w/.-])([A-Z_]{4,})(?![\w/])/g, (whole, verb = "", word) => {
    if (!Object.hasOwn(SETTINGS, word)) return whole;
    // A size that follows MAX_MEMORY is that of the process, so it is not `maxmemory`.
    const keepsName = word in own || (word === "MAX_MEMORY" && verb === "");
    return verb + ((!keepsName && DIRECTIVE_OF[word as SettingName]) || PREFIX + word);
  });
}
