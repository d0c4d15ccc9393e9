/** What CONFIG GET reports under this command. Backup scripts find Redis's files with it. */

import { resolve } from "node:path";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { FileSettings } from "../file-settings.ts";
import type { RedisConfig } from "./read.ts";
import { toBytes } from "./syntax.ts";
import type { BindAddress } from "./values.ts";

interface Effective {
  readonly node: GroupNodeSettings;
  /** Undefined for a member, which writes none of them. */
  readonly files: FileSettings | undefined;
  readonly bind: readonly BindAddress[];
  readonly protects: boolean;
}

export function parametersOf({ values }: RedisConfig, { node, files, bind, protects }: Effective) {
  const path = (name = "") => name && resolve(values.dir, name);
  const all = {
    dir: values.dir,
    ...(files && {
      dbfilename: files.dbFilename,
      save: files.saveRules.map(({ seconds, changes }) => `${seconds} ${changes}`).join(" "),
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
    "busy-reply-threshold": node.scriptTimeoutMs,
    loglevel: values.loglevel ?? "notice",
    logfile: path(values.logfile),
    pidfile: path(values.pidfile),
    daemonize: values.daemonize ?? false,
  };
  const show = (is: unknown) => (typeof is === "boolean" ? (is ? "yes" : "no") : toBytes(`${is}`));
  return Object.fromEntries(Object.entries(all).map(([name, is]) => [name, show(is)]));
}
