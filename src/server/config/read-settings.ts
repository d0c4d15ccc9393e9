/**
 * Reads a node's settings from flags and the environment, as defined in table.ts, and validates
 * their combination. Flags take precedence over the environment.
 */

import { IN_MEMORY } from "#base/process/data-names.ts";
import { named } from "#base/text/terms.ts";
import { defaultAddress, whyMisleading } from "./address.ts";
import { cleanValue, suspiciousCharacterHint, trimAll } from "./clean-value.ts";
import { flagOf } from "./flags.ts";
import { misspelledVariables } from "./misspelled.ts";
import { httpOnRedisPort, redisVariables } from "./redis-habits.ts";
import { resolveSettings } from "./resolve.ts";
import { type Setting, showValue } from "./row.ts";
import { type Environment, NotAllowed, quoteGiven, SettingError } from "./setting.ts";
import type { CommonSettings, GroupNodeSettings, Resolved, Settings } from "./settings.ts";
import { concerns, SETTINGS, type SettingName, settingNames } from "./table.ts";
import type { Parsed } from "./values.ts";

export interface SettingSources {
  readonly env: Environment;
  /** The prefix that the user wrote before each variable name in `env`. Messages show it. */
  readonly prefix?: string;
  /** Keyed by variable name or alias: `--write-quorum` becomes WRITE_QUORUM. */
  readonly flags?: Environment;
  /** Values that are already validated. They take precedence over `flags` and `env`. */
  readonly preset?: Parsed;
  /** Whether the log goes to a terminal. This determines the default of LOG_FORMAT. */
  readonly terminal?: boolean;
}

export interface ReadSettings {
  readonly settings: Settings;
  /** The effective value of each setting, for the startup log line. */
  readonly described: Readonly<Partial<Record<SettingName, string>>>;
  /** The settings that were set explicitly. The others have their defaults. */
  readonly given: ReadonlySet<SettingName>;
  /**
   * One warning for each setting that does not apply to this role, and for each variable that looks
   * like a misspelled setting or is meant for Redis.
   */
  readonly ignored: readonly string[];
  /** A warning if other nodes can't reach this one at its ADDRESS. */
  readonly misleading: string | undefined;
}

/** Reads and validates every setting. Throws SettingError for the first invalid one. */
export function readSettings(sources: SettingSources): ReadSettings {
  const parsed: Parsed = {};
  const given = new Map<SettingName, Given>();
  for (const name of settingNames()) {
    const found = parseOne(name, sources, parsed);
    if (found !== undefined) given.set(name, found);
  }
  Object.assign(parsed, sources.preset);
  if (parsed.TLS_CERT === undefined) refuseHttps(given);
  const resolved = resolveSettings(parsed, sources.terminal ?? false);
  const { role } = resolved.settings;
  const ignored = [...given]
    .filter(([name]) => !concerns(name, role))
    .map(([name, each]) => `${showGiven(name, each)} has no effect on a ${role}: remove it.`);
  const names = new Set(given.keys());
  const { port } = resolved.settings;
  const habits = [
    ...redisVariables(sources.env, names),
    ...httpOnRedisPort(port, parsed.REDIS_PORT),
  ];
  return {
    settings: resolved.settings,
    described: describeSettings(resolved, parsed),
    given: names,
    ignored: [...ignored, ...misspelledVariables(sources.env), ...habits],
    misleading: whyMisleading(resolved.settings, configuredPeers(resolved.settings)),
  };
}

/** Formats the settings that apply to the node's role, in table order. */
function describeSettings({ settings, notes }: Resolved<Settings>, parsed: Parsed) {
  const { requiresTls } = settings.security;
  const PEER_SECRET = parsed.PEER_SECRET ?? parsed.PEER_SECRET_FILE;
  const grouped = { ...parsed, TLS_LINKS: requiresTls ? "required" : "optional", PEER_SECRET };
  const names = settingNames().filter((name) => concerns(name, settings.role));
  const described = names.map((name) => {
    const row: Setting = SETTINGS[name];
    const value = row.field ? settings[row.field as keyof Settings] : grouped[name];
    return [name, showValue(row, value) + (notes[name] ?? "")];
  });
  return Object.fromEntries(described);
}

/** The settings shown at every startup: what the node is, its address and its data directory. */
const SHOWN_AT_START: readonly string[] = [
  "ROLE",
  "NODE_ID",
  "ADDRESS",
  "WRITE_QUORUM",
  "DATA_DIR",
];

/** Whether a log field is a setting that the pretty format shows only at the `debug` level. */
export function isSettingOfDetail(field: string): boolean {
  return field in SETTINGS && !SHOWN_AT_START.includes(field);
}

/** Parsing drops the scheme, so without this check an https address would silently use HTTP. */
function refuseHttps(given: ReadonlyMap<SettingName, Given>): void {
  for (const name of ["ADDRESS", "FOLLOWERS", "MEMBERS", "CONTROLLER", "WORKERS"] as const) {
    const one = given.get(name);
    if (one === undefined || !/https:\/\//i.test(cleanValue(one.text))) continue;
    throw new SettingError(
      `${showGiven(name, one)} is not allowed: set ${named("TLS_CERT")} and ${named("TLS_KEY")} ` +
        "to use https, or use http.",
    );
  }
}

/** The URLs of the other nodes that this node is configured to contact. */
export function configuredPeers(settings: Settings): readonly string[] {
  if (settings.role === "worker") return settings.controllers;
  return settings.role === "controller" ? settings.workers : settings.followers;
}

/** Parses the DATA_DIR of a command that runs several nodes in it. Undefined means memory. */
export function readDirectory(text: string, env: Environment): string | undefined {
  const directory = parseGiven("DATA_DIR", { label: "DATA_DIR", text }, env) as string;
  return directory === IN_MEMORY ? undefined : directory;
}

/** Returns the settings with the port that the OS picked for PORT=0, also in a default ADDRESS. */
export function withListeningPort<S extends CommonSettings>(settings: S, port: number): S {
  if (settings.port === port) return settings;
  const byDefault = settings.address === defaultAddress(settings.host, settings.port);
  const address = byDefault ? defaultAddress(settings.host, port) : settings.address;
  return { ...settings, port, address };
}

type RedisSettings = Partial<
  Pick<GroupNodeSettings, "redisPort" | "redisAddress" | "redisSocket" | "redisPlaces">
>;

export function servesRedis({ redisPort, redisSocket }: RedisSettings): boolean {
  return (redisPort ?? redisSocket) !== undefined;
}

/** The URL for a node's Redis clients, if it has a Redis port or socket. */
export function redisUrlOf(node: CommonSettings & RedisSettings): string | undefined {
  if (node.redisPort === undefined) return node.redisSocket && `unix://${node.redisSocket}`;
  const place = node.redisAddress ?? `${new URL(node.address).hostname}:${node.redisPort}`;
  const tls = node.redisPlaces ? node.redisPlaces[0]?.tls : node.security.tls.TLS_CERT;
  return `${tls === undefined ? "redis" : "rediss"}://${place}`;
}

interface Given {
  /** The name as the user wrote it: `NODE_TYPE`, `--role`. */
  readonly label: string;
  readonly text: string;
}

/** Parses one setting into `parsed` and returns its raw form, or undefined if it is not set. */
function parseOne(name: SettingName, sources: SettingSources, parsed: Parsed): Given | undefined {
  const { aliases } = SETTINGS[name];
  const [first, ...others] = findGiven([name, ...aliases], sources);
  if (first === undefined) return undefined;
  const value = parseGiven(name, first, sources.env);
  for (const other of others) {
    // Different spellings of one value, such as `2` and `2s`, do not conflict.
    if (JSON.stringify(parseGiven(name, other, sources.env)) === JSON.stringify(value)) continue;
    throw new SettingError(
      `${showGiven(name, first)} and ${showGiven(name, other)} are the same setting with ` +
        "different values: set only one.",
    );
  }
  (parsed as Record<string, unknown>)[name] = value;
  return first;
}

function parseGiven(name: SettingName, given: Given, env: Environment): unknown {
  const row: Setting = SETTINGS[name];
  const text = row.asWritten ? trimAll(given.text) : cleanValue(given.text);
  try {
    if (text.includes("\ufffd")) throw new NotAllowed(NOT_UTF8);
    if (text === "" && !row.emptyAllowed) {
      throw new NotAllowed(
        `it is empty: give it a value or leave it unset (default ${row.defaultText})`,
      );
    }
    return row.parse(text, env);
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    const character = row.asWritten ? "" : suspiciousCharacterHint(text);
    throw new SettingError(
      `${showGiven(name, given)} is not allowed: ${error.message}${character}.`,
    );
  }
}

/** The error for U+FFFD, which the runtime substitutes for invalid UTF-8. */
const NOT_UTF8 = "it is not valid UTF-8: save the file it comes from as UTF-8";

/** Finds this setting's values in the flags or, if no flag sets it, in the environment. */
function findGiven(names: readonly string[], sources: SettingSources): Given[] {
  const { flags = {}, env, prefix = "" } = sources;
  const variableOf = (name: string) => prefix + name;
  for (const [values, label] of [[flags, flagOf] as const, [env, variableOf] as const]) {
    const given = names.flatMap((name) => {
      const text = values[name];
      return text === undefined ? [] : [{ label: label(name), text }];
    });
    if (given.length > 0) return given;
  }
  return [];
}

/** Formats a setting as it would be typed: `PORT="x"`, `--port "x"`. */
function showGiven(name: SettingName, { label, text }: Given): string {
  if (SETTINGS[name].unquotable) return label;
  return label.startsWith("--") ? `${label} ${quoteGiven(text)}` : `${label}=${quoteGiven(text)}`;
}
