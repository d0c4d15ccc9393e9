/**
 * Reads the settings of one node from flags and environment by the table in table.ts, and
 * checks what no setting can check alone. Flags win over the environment.
 */
import { defaultAddress, whyMisleading } from "./address.ts";
import { asMeant, oddSign, trimAll } from "./as-meant.ts";
import { concerns, type Described, describeSettings } from "./describe.ts";
import { misspeltVariables } from "./misspelt.ts";
import { resolveSettings } from "./resolve.ts";
import { type Environment, NotAllowed, quoteGiven, SettingError } from "./setting.ts";
import type { CommonSettings, Settings } from "./settings.ts";
import {
  flagOf,
  type Parsed,
  SETTINGS,
  type Setting,
  type SettingName,
  settingNames,
} from "./table.ts";

export interface SettingSources {
  readonly env: Environment;
  /** By the variable's name or an alias of it, as `--write-quorum` gives WRITE_QUORUM. */
  readonly flags?: Environment;
  /** Whether a person looks at the log; decides LOG_FORMAT's default. */
  readonly terminal?: boolean;
}

export interface ReadSettings {
  readonly settings: Settings;
  /** Every setting as it was understood, by variable, for the start line of the log. */
  readonly described: Described;
  /** The settings that a person has given; the others are as they are by default. */
  readonly given: ReadonlySet<SettingName>;
  /**
   * A sentence for each setting that was given and means nothing to a node of this role, and for
   * each variable that is none and looks like a misspelt one.
   */
  readonly ignored: readonly string[];
  /** A sentence where ADDRESS leads others astray. */
  readonly misleading: string | undefined;
}

/** Reads and checks every setting; throws SettingError for the first wrong one. */
export function readSettings(sources: SettingSources): ReadSettings {
  const parsed: Parsed = {};
  const given = new Map<SettingName, Given>();
  for (const name of settingNames()) {
    const found = parseOne(name, sources, parsed);
    if (found !== undefined) given.set(name, found);
  }
  if (parsed.TLS_CERT === undefined) refuseHttps(given);
  const resolved = resolveSettings(parsed, sources.terminal ?? false);
  const { role } = resolved.settings;
  const ignored = [...given]
    .filter(([name]) => !concerns(name, role))
    .map(([, each]) => `${showGiven(each)} means nothing to a ${role}: leave it out.`);
  return {
    settings: resolved.settings,
    described: describeSettings(resolved),
    given: new Set(given.keys()),
    ignored: [...ignored, ...misspeltVariables(sources.env)],
    misleading: whyMisleading(resolved.settings, toldOf(resolved.settings)),
  };
}

/** Addresses lose their scheme when they are read: who wrote https must not get plain HTTP. */
function refuseHttps(given: ReadonlyMap<SettingName, Given>): void {
  for (const name of ["ADDRESS", "FOLLOWERS", "MEMBERS", "CONTROLLER", "WORKERS"] as const) {
    const one = given.get(name);
    if (one === undefined || !/https:\/\//i.test(asMeant(one.text))) continue;
    throw new SettingError(
      `${showGiven(one)} is not allowed: for https set TLS_CERT and TLS_KEY, or write http.`,
    );
  }
}

/** URLs of the nodes that this one is told to work with. */
function toldOf(settings: Settings): readonly string[] {
  if (settings.role === "worker") return [settings.controller];
  return settings.role === "controller" ? settings.workers : settings.followers;
}

/** The directory that DATA_DIR names, for a command that puts several nodes into it. */
export function readDirectory(text: string, env: Environment): string {
  return parseGiven("DATA_DIR", { label: "DATA_DIR", text }, env) as string;
}

/** The settings once the port is known that PORT=0 has found; others are given back as they are. */
export function withListeningPort<S extends CommonSettings>(settings: S, port: number): S {
  if (settings.port === port) return settings;
  const byDefault = settings.address === defaultAddress(settings.host, settings.port);
  const address = byDefault ? defaultAddress(settings.host, port) : settings.address;
  return { ...settings, port, address };
}

interface Given {
  /** As the person wrote it: `NODE_TYPE`, `--role`. */
  readonly label: string;
  readonly text: string;
}

/** Reads one setting into `parsed`, and gives back what was given; undefined where nothing was. */
function parseOne(name: SettingName, sources: SettingSources, parsed: Parsed): Given | undefined {
  const { aliases } = SETTINGS[name];
  const [first, ...others] = findGiven([name, ...aliases], sources);
  if (first === undefined) return undefined;
  const value = parseGiven(name, first, sources.env);
  for (const other of others) {
    // Two ways to write one value agree: `2` and `2s`.
    if (JSON.stringify(parseGiven(name, other, sources.env)) === JSON.stringify(value)) continue;
    throw new SettingError(
      `${showGiven(first)} and ${showGiven(other)} mean the same setting and differ: give one.`,
    );
  }
  (parsed as Record<string, unknown>)[name] = value;
  return first;
}

function parseGiven(name: SettingName, given: Given, env: Environment): unknown {
  const row = SETTINGS[name] as Setting<unknown>;
  const text = row.asWritten ? trimAll(given.text) : asMeant(given.text);
  try {
    if (text.includes("\ufffd")) throw new NotAllowed(NOT_UTF8);
    if (text === "" && !row.emptyAllowed) {
      throw new NotAllowed(
        `it is empty: give it a value or leave it out (default ${row.defaultText})`,
      );
    }
    return row.parse(text, env);
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    const sign = row.asWritten ? "" : oddSign(text);
    const shown = row.unquotable ? given.label : showGiven(given);
    throw new SettingError(`${shown} is not allowed: ${error.message}${sign}.`);
  }
}

/** What the runtime puts in place of bytes that are no UTF-8. */
const NOT_UTF8 = "it is not UTF-8 text: save the file that it comes from as UTF-8";

/** What was given for this setting, by flags or, where no flag names it, by the environment. */
function findGiven(names: readonly string[], { flags = {}, env }: SettingSources): Given[] {
  for (const [values, label] of [[flags, flagOf] as const, [env, String] as const]) {
    const given = names.flatMap((name) => {
      const text = values[name];
      return text === undefined ? [] : [{ label: label(name), text }];
    });
    if (given.length > 0) return given;
  }
  return [];
}

/** As it would be typed: `PORT="x"`, `--port "x"`. */
function showGiven({ label, text }: Given): string {
  return label.startsWith("--") ? `${label} ${quoteGiven(text)}` : `${label}=${quoteGiven(text)}`;
}
