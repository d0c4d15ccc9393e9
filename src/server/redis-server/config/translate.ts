/** Turns Redis's configuration and the KVNODE_ variables into the settings of an ordinary node. */

import { join } from "node:path";
import { DATA_FOLDER, IN_MEMORY } from "#base/process/data-names.ts";
import { availableMemory } from "../../config/max-memory.ts";
import { unquote } from "../../config/paths.ts";
import { type ReadSettings, readSettings } from "../../config/read-settings.ts";
import { type Environment, SettingError } from "../../config/setting.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { SettingName } from "../../config/table.ts";
import type { Parsed } from "../../config/values.ts";
import { DEFAULT_SAVE_RULES, type FileSettings, persists, stopModeOf } from "../file-settings.ts";
import { takeAnnounced } from "./announce.ts";
import { clientLimitsOf } from "./clients.ts";
import { notesOnIgnored } from "./ignored.ts";
import { limitsOf, processLimitsOf, SCRIPT_MS, valueLimitOf } from "./limits.ts";
import { accessOf, bindOf, DEFAULT_PORT, networkOf, placesOf } from "./network.ts";
import { parametersOf } from "./parameters.ts";
import type { RedisConfig } from "./read.ts";
import { DIRECTIVE_OF } from "./terms.ts";
import { tlsPolicyOf } from "./tls.ts";
import { usersOf } from "./users.ts";
import {
  appendFsyncOf,
  isProtectedByDefault,
  namesGroup,
  PREFIX,
  readVariables,
  type Variables,
} from "./variables.ts";

const LOG_LEVELS = {
  debug: "debug",
  verbose: "info",
  notice: "info",
  warning: "warn",
  nothing: "silent",
} as const;

const CAN_STILL_LEAD =
  "replica-priority 0 gives this node the lowest leader priority. Unlike a Redis replica, it can " +
  "still lead if no other node can: make it a read-only member to prevent that.";

export interface Translation extends ReadSettings {
  readonly settings: GroupNodeSettings;
  readonly files: FileSettings;
  readonly isMember: boolean;
  readonly values: RedisConfig["values"];
}

/** Returns the node's settings. Throws SettingError if the configuration is invalid. */
export function translate(config: RedisConfig, env: Environment, terminal = false): Translation {
  const { values } = config;
  const { own, misspelled } = readVariables(env);
  const isMember = namesGroup(own);
  const opensHttp = isMember || own.PORT !== undefined;
  const files = {
    ...filesOf(values),
    hasMaxMemory: Boolean(values.maxmemory || own.MAX_MEMORY),
    appendFsyncVariable: appendFsyncOf(env),
  };
  const ignored = new Map(config.ignored);
  const leadsLast = isMember && takePriorityZero(ignored);
  const notes = leadsLast ? [CAN_STILL_LEAD] : [];
  const limits = limitsOf(values, availableMemory(), notes);
  const preset = {
    ...networkOf(values, own, isMember),
    ...(isMember ? limits : processLimitsOf(limits, own)),
    ...othersOf(values, own, { files, isMember }),
  };
  const defaults = {
    ...defaultsOf(env, opensHttp),
    ...(!isMember && valueLimitOf(own)),
    ...(leadsLast && { LEADER_PRIORITY: "0" }),
  };
  const read = readSettings({ env: { ...defaults, ...own }, prefix: PREFIX, preset, terminal });
  const { settings: node } = read;
  if (node.role === "worker" || node.role === "controller") {
    throw new SettingError(`This command can't run a ${node.role}: use kvnode serve for that.`);
  }
  const bind = bindOf(values, own, node.host);
  const places = placesOf(values, bind, node.redisPort);
  if (places.length === 0 && node.redisSocket === undefined) {
    throw new SettingError("No client could connect: set port, tls-port or unixsocket.");
  }
  const redisAnnounced = takeAnnounced(ignored, node, places);
  const allNotes = () => [...notesOnIgnored(ignored), ...notes];
  const users = usersOf(config, node.security.users?.[0], notes);
  const protects = values["protected-mode"] ?? isProtectedByDefault(env);
  const http = { host: node.host, ...(node.security.tls.TLS_CERT && ({ tls: true } as const)) };
  const ports = opensHttp ? [...places, http] : places;
  const tlsPolicy = tlsPolicyOf(values, own, notes);
  const exposure = { users, protects, isMember, tlsPolicy, ports };
  const { isProtected, ...access } = accessOf(node, exposure);
  const effective = { node, files: isMember ? undefined : files, bind, protects };
  const disabledCommands = [...new Set([...node.disabledCommands, ...config.disabledCommands])];
  return {
    ...read,
    settings: {
      ...node,
      // List the node under its current address. The address that a single node has stored dates
      // from its first start, when it may have had no HTTP port.
      members: isMember || node.port === 0 ? node.members : [node.address],
      redisPort: places[0]?.port,
      disabledCommands: disabledCommands.sort(),
      security: {
        ...node.security,
        credentials: "password",
        users,
        ...access,
        tlsPolicy,
      },
      opensHttp,
      protectedMode: isProtected ? "redis" : undefined,
      ...clientLimitsOf(values, node, notes),
      redisPlaces: places,
      redisAnnounced,
      redisParameters: parametersOf(config, effective),
      dataMemoryBytes: limits.MAX_MEMORY ?? node.maxMemoryBytes,
      reportedMemory: "data",
      readsOnFailedDisk: !isMember,
    },
    described: {
      ...(opensHttp ? read.described : withoutHttp(read.described)),
      DISABLED_COMMANDS: disabledCommands.join() || "none",
    },
    ignored: [...allNotes(), ...notesOnOverridden(preset, own), ...read.ignored, ...misspelled],
    files,
    isMember,
    values,
  };
}

/**
 * Removes `replica-priority 0` from the ignored directives, and returns whether it was there. Other
 * values have no effect, because Redis's primary keeps its role whatever the priorities are.
 */
function takePriorityZero(ignored: Map<string, string>): boolean {
  const isZero = (name: string) => /^0+$/.test(ignored.get(name) ?? "");
  const names = ["replica-priority", "slave-priority"].filter(isZero);
  for (const name of names) ignored.delete(name);
  return names.length > 0;
}

function notesOnOverridden(preset: Parsed, own: Variables): string[] {
  const names = Object.keys(preset).filter((name) => name in own) as SettingName[];
  return names.map(
    (name) =>
      `KVNODE_${name} has no effect, because ${DIRECTIVE_OF[name]} is set: remove one of them.`,
  );
}

function filesOf(values: RedisConfig["values"]): FileSettings {
  return {
    directory: values.dir,
    dbFilename: values.dbfilename ?? "dump.rdb",
    saveRules: values.save ?? DEFAULT_SAVE_RULES,
    appendOnly: values.appendonly ?? false,
    appendFsync: values.appendfsync,
    appendDirname: values.appenddirname ?? "appendonlydir",
    appendFilename: values.appendfilename ?? "appendonly.aof",
    loadsTruncated: values["aof-load-truncated"] ?? true,
    stopModes: {
      SIGTERM: stopModeOf(values["shutdown-on-sigterm"]),
      SIGINT: stopModeOf(values["shutdown-on-sigint"]),
    },
  };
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
  if (unquote(own.DATA_DIR ?? "").toLowerCase() === IN_MEMORY) {
    throw new SettingError('KVNODE_DATA_DIR must name a directory: for memory, use save "".');
  }
  if (own.DATA_DIR === undefined) {
    others.DATA_DIR = persists(files) ? join(files.directory, DATA_FOLDER) : IN_MEMORY;
  }
  if (events !== undefined) others.NOTIFY_KEYSPACE_EVENTS = events;
  if (loglevel !== undefined) others.LOG_LEVEL = LOG_LEVELS[loglevel];
  if (logfile && own.LOG_FORMAT === undefined) others.LOG_FORMAT = "json";
  return others;
}

function withoutHttp({ HOST, PORT, ADDRESS, ...others }: ReadSettings["described"]) {
  return others;
}
