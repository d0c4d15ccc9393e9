/**
 * Recognizes a service that was written for Bitnami's or Redis Stack's image. The server checks
 * this, and not the entry point, which a service may replace or bypass with a shell.
 */

import { join } from "node:path";
import { isPresent } from "#base/tolerate.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { type Environment, SettingError } from "../config/setting.ts";
import type { RedisConfig } from "./config/read.ts";

const STACK_FILE = "/redis-stack.conf";
const BITNAMI_DATA = ["/bitnami/redis/data", "/bitnami/valkey/data"] as const;
const PASSWORD_VARIABLES = [
  "REDIS_PASSWORD",
  "REDIS_PASSWORD_FILE",
  "VALKEY_PASSWORD",
  "VALKEY_PASSWORD_FILE",
];

interface Service {
  readonly config: RedisConfig;
  readonly env: Environment;
  /** Whether other hosts can connect without a password. */
  readonly isOpen: boolean;
}

/**
 * Throws SettingError if the service relies on another image's paths or variables, and would lose
 * its data or password here. It may return a warning. kvnode's image has none of these paths, so
 * any that exists was added by the service.
 */
export function checkImage({ config, env, isOpen }: Service, root = "/"): string | undefined {
  if (!env.KVNODE_IN_IMAGE) return undefined;
  // A mount that can't be examined may hold data.
  const has = (path: string) => despiteFailingDisk(() => isPresent(join(root, path))) ?? true;
  // Match a substring, because the entry point may have copied a private file to a longer path.
  const reads = (path: string) => config.paths.some((each) => each.includes(path));
  const variable = isOpen ? PASSWORD_VARIABLES.find((name) => env[name]) : undefined;
  if (has(STACK_FILE) && !reads(STACK_FILE)) {
    throw new SettingError(
      `Only Redis Stack's image reads ${STACK_FILE} by itself: set the command to ` +
        `"redis-server ${STACK_FILE}", or remove that mount.`,
    );
  }
  const data = BITNAMI_DATA.find(has);
  if (has("/bitnami") && !config.values.dir.startsWith(join(root, data ?? "/bitnami"))) {
    throw new SettingError(
      "Only Bitnami's image uses a mount under /bitnami by itself: " +
        (data ? `add --dir ${data}` : "mount the volume at /data, and add") +
        ` --appendonly yes${variable ? " --requirepass PASSWORD" : ""} to the command, or ` +
        "remove that mount if it has no data.",
    );
  }
  const ignored = variable && `${variable} has no effect in this image`;
  if (ignored && (has("/bitnami") || has("/opt/bitnami"))) {
    throw new SettingError(`${ignored}: add --requirepass PASSWORD to the command.`);
  }
  if (isOpen && has("/opt/bitnami") && !reads("/opt/bitnami/")) {
    throw new SettingError(
      "Only Bitnami's image reads the files under /opt/bitnami by itself: name the configuration " +
        "file in the command, or remove that mount.",
    );
  }
  return ignored && `${ignored}: to require a password, add --requirepass PASSWORD to the command.`;
}
