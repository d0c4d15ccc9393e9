/** What CONFIG GET reports under this command. Backup scripts find Redis's files with it. */

import { resolve } from "node:path";
import { readRedisBytes } from "#base/bytes.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { FileSettings, SaveRule } from "../file-settings.ts";
import { HARMLESS, UNSAFE, usualNameOf } from "./directives.ts";
import type { RedisConfig } from "./read.ts";
import { SECRET, toBytes } from "./syntax.ts";
import type { BindAddress } from "./values.ts";

interface Effective {
  readonly node: GroupNodeSettings;
  /** Undefined for a member, which writes none of them. */
  readonly files: FileSettings | undefined;
  readonly bind: readonly BindAddress[];
  readonly protects: boolean;
}

export function parametersOf(
  config: RedisConfig,
  { node, files, bind, protects }: Effective,
): Record<string, string> {
  const { values } = config;
  const path = (name = "") => name && resolve(values.dir, name);
  const all = {
    dir: values.dir,
    ...(files && {
      dbfilename: files.dbFilename,
      save: showSaveRules(files.saveRules),
      appendfsync: files.appendFsync ?? "everysec",
      appendonly: files.appendOnly,
      appenddirname: files.appendDirname,
      appendfilename: files.appendFilename,
      "aof-load-truncated": files.loadsTruncated,
      "shutdown-on-sigterm": values["shutdown-on-sigterm"]?.join(" ") ?? "default",
      "shutdown-on-sigint": values["shutdown-on-sigint"]?.join(" ") ?? "default",
    }),
    port: node.redisPort ?? 0,
    "tls-port": values["tls-port"] ?? 0,
    bind: bind.map(({ written }) => written).join(" "),
    unixsocket: path(node.redisSocket),
    "tcp-keepalive": values["tcp-keepalive"] ?? node.redisKeepAliveSeconds,
    "protected-mode": protects,
    ...scriptParameters(node.scriptTimeoutMs),
    loglevel: values.loglevel ?? "notice",
    logfile: path(values.logfile),
    pidfile: path(values.pidfile),
    daemonize: values.daemonize ?? false,
  };
  const show = (is: unknown) => (typeof is === "boolean" ? (is ? "yes" : "no") : toBytes(`${is}`));
  const honored = Object.entries(all).map(([name, is]) => [name, show(is)]);
  return { ...ignoredParameters(config.ignored), ...Object.fromEntries(honored) };
}

export function showSaveRules(rules: readonly SaveRule[]): string {
  return rules.map(({ seconds, changes }) => `${seconds} ${changes}`).join(" ");
}

export function scriptParameters(timeoutMs: number) {
  return { "busy-reply-threshold": timeoutMs, "lua-time-limit": timeoutMs };
}

/** The values of directives that have no effect, under each of their names, without passwords. */
export function ignoredParameters(given: Iterable<readonly [name: string, value: string]>) {
  const parameters: Record<string, string> = {};
  for (const [name, value] of given) {
    // Wrong quoting can move an option with a password into a text.
    if (name in UNSAFE || SECRET.test(name) || value.includes("--")) continue;
    const usual = usualNameOf(name);
    const aliases = HARMLESS.values().filter((each) => usualNameOf(each) === usual);
    const shown = /^(yes|no)$/i.test(value) ? value.toLowerCase() : readRedisBytes(value);
    for (const each of [name, ...aliases]) parameters[each] = String(shown ?? value);
  }
  return parameters;
}
