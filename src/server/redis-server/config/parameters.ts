/** What CONFIG GET reports under `kvnode redis-server`. Backup scripts use it to find the files. */

import { resolve } from "node:path";
import { toByteString } from "#base/encoding/utf8.ts";
import { readRedisBytes } from "#base/text/bytes.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { FileSettings, SaveRule } from "../file-settings.ts";
import { ALIASES, UNSAFE } from "./directives.ts";
import { HARMLESS_DEFAULTS, usualNameOf } from "./harmless.ts";
import { TEXTS, WARNED } from "./ignored.ts";
import type { RedisConfig, Values } from "./read.ts";
import { SECRET } from "./syntax.ts";
import { type BindAddress, listOf } from "./values.ts";

type Parameters = Record<string, string>;

/**
 * The default of each directive that has no effect, but that CONFIG SET accepts with some value.
 */
const IGNORED_DEFAULTS = new Map(HARMLESS_DEFAULTS);
for (const [name, { byDefault }] of Object.entries({ ...UNSAFE, ...WARNED })) {
  if (byDefault !== undefined) IGNORED_DEFAULTS.set(name, byDefault);
}
const NAMES = Map.groupBy(IGNORED_DEFAULTS.keys(), usualNameOf);
/**
 * The directives for which CONFIG GET reports the real state (no primary, 16 databases) instead of
 * the configured value, because clients act on them.
 */
const FIXED = ["replicaof", "databases"];

interface Effective {
  readonly node: GroupNodeSettings;
  /**
   * The settings of Redis's files. Undefined for a group member, which does not write those files.
   */
  readonly files: FileSettings | undefined;
  readonly bind: readonly BindAddress[];
  readonly protects: boolean;
}

export function parametersOf(
  { values, ignored }: RedisConfig,
  { node, files, bind, protects }: Effective,
): Parameters {
  const path = (name = "") => name && resolve(values.dir, name);
  const honored = showAll({
    dir: values.dir,
    ...(files && fileParameters(files, values)),
    rdbcompression: values.rdbcompression ?? true,
    port: node.redisPort ?? 0,
    bind: bind.map(({ written }) => written).join(" "),
    unixsocket: path(node.redisSocket),
    unixsocketperm: (values.unixsocketperm ?? 0).toString(8),
    "tcp-keepalive": values["tcp-keepalive"] ?? node.redisKeepAliveSeconds,
    "protected-mode": protects,
    aclfile: showText(values.aclfile),
    "acl-pubsub-default": values["acl-pubsub-default"] ?? "resetchannels",
    ...tlsParameters(values),
    "busy-reply-threshold": node.scriptTimeoutMs,
    "slowlog-log-slower-than":
      values["slowlog-log-slower-than"] ?? Math.round(1_000 * node.slowlogThresholdMs),
    loglevel: values.loglevel ?? "notice",
    logfile: path(values.logfile),
    pidfile: path(values.pidfile),
    daemonize: values.daemonize ?? false,
    supervised: values.supervised ?? "no",
  });
  return {
    ...ignoredParameters(IGNORED_DEFAULTS),
    ...ignoredParameters(ignored),
    ...honored,
    ...approximatedParameters(values),
  };
}

function fileParameters(files: FileSettings, values: Values) {
  return {
    dbfilename: files.dbFilename,
    save: showSaveRules(files.saveRules),
    appendfsync: files.appendFsync ?? "everysec",
    appendonly: files.appendOnly,
    appenddirname: files.appendDirname,
    appendfilename: files.appendFilename,
    "aof-load-truncated": files.loadsTruncated,
    "shutdown-on-sigterm": values["shutdown-on-sigterm"]?.join(" ") ?? "default",
    "shutdown-on-sigint": values["shutdown-on-sigint"]?.join(" ") ?? "default",
  };
}

function tlsParameters(values: Values) {
  return {
    "tls-port": values["tls-port"] ?? 0,
    "tls-cert-file": showText(values["tls-cert-file"]),
    "tls-key-file": showText(values["tls-key-file"]),
    "tls-ca-cert-file": showText(values["tls-ca-cert-file"]),
    "tls-ca-cert-dir": showText(values["tls-ca-cert-dir"]),
    "tls-auth-clients": values["tls-auth-clients"] ?? "yes",
    "tls-protocols": values["tls-protocols"]?.join(" ").replaceAll("tls", "TLS") ?? "",
    "tls-ciphers": showText(values["tls-ciphers"]),
    "tls-ciphersuites": showText(values["tls-ciphersuites"]),
    "tls-prefer-server-ciphers": values["tls-prefer-server-ciphers"] ?? false,
    "tls-session-caching": values["tls-session-caching"] ?? true,
  };
}

export function showSaveRules(rules: readonly SaveRule[]): string {
  return rules.map(({ seconds, changes }) => `${seconds} ${changes}`).join(" ");
}

/**
 * Returns the configured values of the directives that the node only approximates. CONFIG GET must
 * report these as given, or a tool that sets a value until it reads it back would never finish.
 */
export function approximatedParameters(values: Values): Parameters {
  const { maxmemory, "maxmemory-policy": policy, "busy-reply-threshold": scriptMs } = values;
  return showAll({
    ...(maxmemory === 0 && { maxmemory }),
    ...(policy && { "maxmemory-policy": policy.name }),
    ...(scriptMs !== undefined && { "busy-reply-threshold": scriptMs }),
  });
}

/** The values of directives that have no effect, under each of their names, without passwords. */
export function ignoredParameters(given: Iterable<readonly [name: string, value: string]>) {
  const parameters: Parameters = {};
  for (const [written, value] of given) {
    const name = ALIASES.get(written) ?? written;
    if (SECRET.test(name)) continue;
    const shown = FIXED.includes(name) ? IGNORED_DEFAULTS.get(name) : showIgnored(name, value);
    for (const each of NAMES.get(usualNameOf(name)) ?? []) parameters[each] = shown ?? "";
  }
  return withAliases(parameters);
}

/** Whether the directive is ignored and its value is free text, which is not normalized. */
export function isIgnoredText(name: string): boolean {
  const byDefault = IGNORED_DEFAULTS.get(name);
  return byDefault === "" || (byDefault !== undefined && TEXTS.test(name));
}

/** Formats a value as Redis does: sizes in bytes, shortest numbers and lowercase keywords. */
function showIgnored(name: string, value: string): string {
  if (isIgnoredText(name)) return showText(value);
  const showWord = (word: string) =>
    /^[+-]?\d{1,15}(\.\d*)?$/.test(word) ? Number(word) : (readRedisBytes(word) ?? word);
  return listOf([value.toLowerCase()]).map(showWord).join(" ");
}

/** Cuts a text value off at an embedded `--option`, which after wrong quoting may be a password. */
function showText(text = ""): string {
  return text.replace(/\s*--\S*[\s=].*/s, "");
}

function showAll(values: Readonly<Record<string, string | number | boolean>>): Parameters {
  const parameters: Parameters = {};
  for (const [name, value] of Object.entries(values)) {
    parameters[name] =
      typeof value === "boolean" ? (value ? "yes" : "no") : toByteString(`${value}`);
  }
  return withAliases(parameters);
}

function withAliases(parameters: Parameters): Parameters {
  for (const [alias, name] of ALIASES) {
    const value = parameters[name];
    if (value !== undefined) parameters[alias] = value;
  }
  return parameters;
}
