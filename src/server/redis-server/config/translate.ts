/** Turns Redis's configuration and the KVNODE_ variables into the settings of an ordinary node. */

import { join, resolve } from "node:path";
import { isLoopbackHost } from "#base/loopback.ts";
import { dataLimitOf } from "#core/replication/resources/memory.ts";
import { availableMemory } from "../../config/max-memory.ts";
import { type ReadSettings, readSettings } from "../../config/read-settings.ts";
import { type Environment, SettingError } from "../../config/setting.ts";
import type { DropIn, GroupNodeSettings } from "../../config/settings.ts";
import type { Parsed, SettingName } from "../../config/table.ts";
import { DATA_FOLDER, type FileSettings, persists } from "../file-settings.ts";
import { limitsOf, SCRIPT_MS } from "./limits.ts";
import { bindOf, DEFAULT_PORT, networkOf, peerSecretsOf, placesOf } from "./network.ts";
import type { RedisConfig } from "./read.ts";
import { toBytes } from "./syntax.ts";
import { usersOf } from "./users.ts";
import { type BindAddress, parseSaveRules } from "./values.ts";
import { DIRECTIVE_OF, isProtectedByDefault, readVariables, type Variables } from "./variables.ts";

const DEFAULT_SAVE_RULES = parseSaveRules(["3600 1 300 100 60 10000"]);
const LOG_LEVELS = {
  debug: "debug",
  verbose: "info",
  notice: "info",
  warning: "warn",
  nothing: "silent",
} as const;

export interface Translation extends ReadSettings {
  readonly settings: GroupNodeSettings & { readonly dropIn: DropIn };
  readonly files: FileSettings;
  readonly isMember: boolean;
  /** Whether other hosts can connect without a password or a certificate. */
  readonly isOpen: boolean;
}

/** Throws SettingError. Its messages, and those in `ignored`, still need `inOwnTerms`. */
export function translate(config: RedisConfig, env: Environment, terminal = false): Translation {
  const { values } = config;
  const { own, misspelled } = readVariables(env);
  const isMember = Boolean(own.MEMBERS ?? own.FOLLOWERS) || /follower/i.test(own.ROLE ?? "");
  const opensHttp = isMember || own.PORT !== undefined;
  const files = filesOf(values);
  const notes = notesOn(config);
  const preset = {
    ...networkOf(values, own, isMember),
    ...limitsOf(values, availableMemory(), notes),
    ...othersOf(values, own, { files, isMember }),
  };
  for (const name of Object.keys(preset).filter((each) => each in own) as SettingName[]) {
    const directive = DIRECTIVE_OF[name] ?? "tls-ca-cert-file";
    notes.push(`KVNODE_${name} has no effect, because ${directive} is set: remove one of them.`);
  }
  const read = readSettings({ env: { ...defaultsOf(env, opensHttp), ...own }, preset, terminal });
  const { settings: node } = read;
  if (node.role === "worker" || node.role === "controller") {
    throw new SettingError(`This command can't run a ${node.role}: use kvnode serve for that.`);
  }
  const bind = bindOf(values, own, node.host);
  const places = placesOf(values, bind, node.redisPort);
  if (places.length === 0 && node.redisSocket === undefined) {
    throw new SettingError("No client could connect: set port, tls-port or unixsocket.");
  }
  const users = usersOf(config);
  const hasTokensFile = node.security.tokensFile !== undefined;
  if (users !== undefined && hasTokensFile) {
    throw new SettingError("TOKENS_FILE is set beside requirepass or users: keep only one kind.");
  }
  const admitsAll = users?.some(({ name, hashes }) => name === "default" && !hashes);
  const needsNoPassword = admitsAll ?? !hasTokensFile;
  const protects = values["protected-mode"] ?? isProtectedByDefault(env);
  const isProtected = protects && needsNoPassword;
  const hasPassword = users !== undefined || hasTokensFile;
  const peerSecrets = peerSecretsOf(node, { hasPassword, isProtected, isMember });
  const parameters = {
    ...fileParameters(files, isMember),
    ...otherParameters(values, node, { bind, protects }),
  };
  const needsCertificate = node.security.tls.TLS_CLIENT_CA !== undefined;
  const exposed = places.filter(
    ({ host, tls }) => !isLoopbackHost(host) && !(tls && needsCertificate),
  );
  return {
    ...read,
    settings: {
      ...node,
      redisPort: places[0]?.port,
      disabledCommands: [...node.disabledCommands, ...config.disabledCommands],
      security: { ...node.security, peerSecrets },
      dropIn: { opensHttp, places, isProtected, users, parameters, dataBytesOf: dataLimitOf },
    },
    described: opensHttp ? read.described : withoutHttp(read.described),
    ignored: [...notes, ...read.ignored, ...misspelled],
    files,
    isMember,
    isOpen: needsNoPassword && !isProtected && exposed.length > 0,
  };
}

function filesOf(values: RedisConfig["values"]): FileSettings {
  return {
    directory: values.dir,
    dbFilename: values.dbfilename ?? "dump.rdb",
    saveRules: values.save ?? DEFAULT_SAVE_RULES,
    appendOnly: values.appendonly ?? false,
    appendDirname: values.appenddirname ?? "appendonlydir",
    appendFilename: values.appendfilename ?? "appendonly.aof",
    loadsTruncated: values["aof-load-truncated"] ?? true,
  };
}

function notesOn({ ignored, values, users }: RedisConfig): string[] {
  const notes = [];
  if (ignored.size > 0) notes.push(`These directives have no effect: ${[...ignored].join(", ")}.`);
  if (values.requirepass && users.some(({ words }) => words[1] === "default")) {
    notes.push("requirepass has no effect, because a line defines the default user: remove it.");
  }
  return notes;
}

/** Redis's defaults, where kvnode's differ. */
function defaultsOf({ HOME }: Environment, opensHttp: boolean): Environment {
  return {
    HOME,
    ...(!opensHttp && { PORT: "0" }),
    REDIS_PORT: String(DEFAULT_PORT),
    REDIS_SOCKET_MODE: (0o777 & ~process.umask()).toString(8).padStart(3, "0"),
    MAX_CONNECTIONS: "10000",
    SCRIPT_TIMEOUT: `${SCRIPT_MS}ms`,
  };
}

function othersOf(
  values: RedisConfig["values"],
  own: Variables,
  { files, isMember }: Pick<Translation, "files" | "isMember">,
): Parsed {
  const { loglevel, logfile, "notify-keyspace-events": events } = values;
  const others: Parsed = {};
  if (own.DATA_DIR !== undefined && !isMember) {
    throw new SettingError("KVNODE_DATA_DIR is only for members of a group: use dir instead.");
  }
  if (own.DATA_DIR === undefined && persists(files)) {
    others.DATA_DIR = join(files.directory, DATA_FOLDER);
  }
  if (events !== undefined) others.NOTIFY_KEYSPACE_EVENTS = events;
  if (loglevel !== undefined) others.LOG_LEVEL = LOG_LEVELS[loglevel];
  if (logfile && own.LOG_FORMAT === undefined) others.LOG_FORMAT = "json";
  return others;
}

function withoutHttp({ HOST, PORT, ADDRESS, ...others }: ReadSettings["described"]) {
  return others;
}

/** A member writes none of Redis's files, so it reports what an ordinary node does. */
function fileParameters(files: FileSettings, isMember: boolean): Record<string, string> {
  if (isMember) return { dir: toBytes(files.directory) };
  return {
    dir: toBytes(files.directory),
    dbfilename: toBytes(files.dbFilename),
    save: files.saveRules.map(({ seconds, changes }) => `${seconds} ${changes}`).join(" "),
    appendonly: yesOrNo(files.appendOnly),
    appenddirname: toBytes(files.appendDirname),
    appendfilename: toBytes(files.appendFilename),
    "aof-load-truncated": yesOrNo(files.loadsTruncated),
  };
}

function otherParameters(
  values: RedisConfig["values"],
  node: GroupNodeSettings,
  { bind, protects }: { readonly bind: readonly BindAddress[]; readonly protects: boolean },
): Record<string, string> {
  const path = (name = "") => name && toBytes(resolve(values.dir, name));
  return {
    port: String(node.redisPort ?? 0),
    "tls-port": String(values["tls-port"] ?? 0),
    bind: bind.map(({ host, isOptional }) => (isOptional ? `-${host}` : host)).join(" "),
    unixsocket: path(node.redisSocket),
    "protected-mode": yesOrNo(protects),
    "busy-reply-threshold": String(node.scriptTimeoutMs),
    loglevel: values.loglevel ?? "notice",
    logfile: path(values.logfile),
    pidfile: path(values.pidfile),
    daemonize: yesOrNo(values.daemonize ?? false),
  };
}

function yesOrNo(is: boolean): string {
  return is ? "yes" : "no";
}
