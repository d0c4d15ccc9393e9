/** A row of the table of settings, and the kinds of values that a setting can have. */

import { formatBytes } from "#base/text/bytes.ts";
import { formatDuration } from "#base/text/duration.ts";
import { parseAddressList, parseHostNames } from "./address.ts";
import { parseDataDirectory } from "./data-directory.ts";
import { parseFile, parseFileMode, parseSocketPath } from "./paths.ts";
import {
  type Environment,
  parseChoice,
  parseCommandNames,
  parseDelay,
  parsePort,
  parseRate,
  parseSize,
  parseSwitch,
  parseTimeout,
  parseWhole,
} from "./setting.ts";

export const ROLES = ["leader", "follower", "controller", "worker"] as const;

export type Role = (typeof ROLES)[number];

export const GROUP_ROLES = ["leader", "follower"] as const satisfies readonly Role[];

export const PARTITIONED_ROLES = ["controller", "worker"] as const satisfies readonly Role[];

/** How a value is read and shown. */
interface Kind<T> {
  /** The name of the flag's argument in the help, without brackets. */
  readonly placeholder: string;
  /** Throws NotAllowed. `env` is used to expand variables in paths. */
  parse(text: string, env: Environment): T;
  format(value: T): string;
  /** Whether an empty string is a valid value, such as an empty list. */
  readonly emptyAllowed?: boolean;
  /** Whether quotes and comments are left for `parse` to handle. */
  readonly asWritten?: boolean;
  /** Whether errors must omit the value, because it is a secret or may be one by mistake. */
  readonly unquotable?: boolean;
  /** Whether the setting has no flag, because flags are visible in the process list. */
  readonly secret?: boolean;
}

interface Row<T> {
  /**
   * The field's name in a node's settings. A setting without one is combined with others by
   * resolve.ts, as in `security`.
   */
  readonly field?: string;
  readonly default?: T;
  /** How the help and the docs describe the default, if the formatted value is not enough. */
  readonly defaultText?: string;
  /** What to show instead of `none` if the setting has no value. */
  readonly unset?: string;
  /** Alternative variable names. */
  readonly aliases?: readonly string[];
  /** One or two sentences for the help and the docs. */
  readonly meaning: string;
  /** The roles that the setting applies to. If omitted, it applies to all. */
  readonly roles?: readonly Role[];
}

export interface Setting<T = unknown> extends Kind<T>, Row<T> {
  readonly aliases: readonly string[];
  readonly defaultText: string;
}

export function setting<T, const R extends Row<NoInfer<T>>>(of: Kind<T>, row: R): Setting<T> & R {
  const defaultText = showValue({ ...of, ...row }, row.default);
  return { aliases: [], defaultText, ...of, ...row };
}

export function showValue<T>({ format, unset = "none" }: Kind<T> & Row<T>, value: T | undefined) {
  return (value !== undefined && format(value)) || unset;
}

export function kind<T>(
  placeholder: string,
  parse: Kind<T>["parse"],
  format: Kind<T>["format"] = String,
): Kind<T> {
  return { placeholder, parse, format };
}

export function choice<const T extends string>(placeholder: string, words: readonly T[]) {
  return kind(placeholder, parseChoice(words));
}

export function count(least: number, most: number) {
  return kind("count", parseWhole(least, most));
}

export function size(least: number, most: number) {
  return kind("size", parseSize(least, most), formatBytes);
}

export function rate(least: number, most: number) {
  return kind("size", parseRate(least, most), (bytes) => `${formatBytes(bytes)}/s`);
}

/** A bare number is seconds. */
export function timeout(leastMs: number, mostMs: number) {
  return kind("duration", parseTimeout(leastMs, mostMs), formatDuration);
}

/** A bare number is milliseconds. */
export function delay(mostMs: number, leastMs = 0) {
  return kind("duration", parseDelay(mostMs, leastMs), formatDuration);
}

export function addresses(most: number) {
  return { ...kind("list", parseAddressList(most)), emptyAllowed: true };
}

/**
 * A port that may be unset. A `tcp://` value counts as unset, because Kubernetes sets
 * REDIS_PORT=tcp://… in every container if a service is named redis.
 */
export const OPTIONAL_PORT = {
  ...kind("port", (text) => (/^$|^tcp:\/\//.test(text) ? undefined : parsePort(text) || undefined)),
  emptyAllowed: true,
};

export const SWITCH = kind("boolean", parseSwitch);
export const COMMAND_NAMES = { ...kind("list", parseCommandNames), emptyAllowed: true };
export const HOST_NAMES = { ...kind("list", parseHostNames), emptyAllowed: true };
export const DIRECTORY = { ...kind("directory", parseDataDirectory), asWritten: true };
export const FILE = { ...kind("file", parseFile), asWritten: true, unquotable: true };
export const SOCKET = { ...kind("file", parseSocketPath), asWritten: true, emptyAllowed: true };
export const FILE_MODE = kind("mode", parseFileMode, (mode) => mode.toString(8).padStart(3, "0"));

export function secret<T>(parse: Kind<T>["parse"]) {
  return { ...kind("secret", parse, () => "set"), asWritten: true, unquotable: true, secret: true };
}
