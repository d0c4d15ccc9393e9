/** Reads the configuration from a file, standard input and the options, in that order. */

import { globSync, readFileSync, realpathSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { isPresent } from "#base/tolerate.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { NotAllowed, SettingError } from "../../config/setting.ts";
import { ALIASES, HARMLESS, HONORED, UNSAFE } from "./directives.ts";
import { checkIgnored, WARNED } from "./ignored.ts";
import { type Arguments, type Line, linesOfFile, quotePath, SECRET, splitWords } from "./syntax.ts";

const OUTPUT_LIMITS = "client-output-buffer-limit";

type Honored = typeof HONORED;

/** The values of the directives that were given. */
export type Values = { [Name in keyof Honored]?: ReturnType<Honored[Name]> };

export interface RedisConfig {
  /** `dir` is absolute, and the other paths are relative to it. */
  readonly values: Values & { dir: string };
  /** The configuration files that were read. */
  readonly paths: string[];
  readonly users: Line[];
  readonly disabledCommands: string[];
  /** The last value of each directive that has no effect. */
  readonly ignored: Map<string, string>;
}

/** Throws SettingError. `input` is what standard input holds, if the arguments ask for it. */
export function readConfig(args: Arguments, input?: Buffer, directory = "."): RedisConfig {
  const reader = new Reader(resolve(directory));
  if (args.file !== undefined) reader.addFile(resolve(directory, args.file));
  if (input !== undefined) reader.add(linesOfFile(input, "standard input"));
  reader.add(args.options);
  return reader.finish();
}

export function readLines(path: string, split = splitWords): Line[] {
  const content = reading(path, () => readFileSync(path));
  return linesOfFile(content, path, split);
}

/** Runs `read`, and turns its error into a SettingError that names `path`. */
export function reading<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Docker creates a directory if the source of a mount is missing.
    const advice = code === "EISDIR" ? "it is a directory, so check the mount" : "check its path";
    throw new SettingError(
      `${quotePath(path)} can't be read (${code}): ${advice} and its permissions.`,
    );
  }
}

/**
 * Runs `parse`, and turns its NotAllowed into a SettingError that names the directive and place.
 */
export function parseAt<T>(name: string, place: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw new SettingError(`${name} in ${place} is not allowed: ${error.message}.`);
  }
}

class Reader {
  readonly #config: RedisConfig;
  /** The files that are being read, to detect an `include` cycle. */
  readonly #open = new Set<string>();
  readonly #unsafe = new Map<string, string>();
  #previous = "";

  constructor(dir: string) {
    this.#config = {
      values: { dir },
      paths: [],
      users: [],
      disabledCommands: [],
      ignored: new Map(),
    };
  }

  addFile(path: string): void {
    // A pipe, as in `<(…)`, has no real path. `readLines` reports a file that can't be read.
    const real = despiteFailingDisk(() => realpathSync(path)) ?? path;
    if (this.#open.has(real)) throw new NotAllowed(`${path} includes itself, so remove this line`);
    this.#open.add(real);
    this.#config.paths.push(path);
    this.add(readLines(path));
    this.#open.delete(real);
  }

  add(lines: readonly Line[]): void {
    for (const line of lines) {
      const written = line.words[0]?.toLowerCase() ?? "";
      const name = ALIASES.get(written) ?? written;
      parseAt(written, line.place, () => this.#apply(name, line));
      this.#previous = name;
    }
  }

  finish(): RedisConfig {
    const [refusal] = this.#unsafe.values();
    if (refusal !== undefined) throw new SettingError(refusal);
    const { dir } = this.#config.values;
    const isDirectory = reading(dir, () => isPresent(dir) && statSync(dir).isDirectory());
    if (isDirectory) return this.#config;
    throw new SettingError(
      `dir is not allowed: there is no directory ${quotePath(dir)}; create it.`,
    );
  }

  #apply(name: string, line: Line): void {
    const values = line.words.slice(1);
    const text = values.join(" ");
    const unsafe = Object.hasOwn(UNSAFE, name) ? UNSAFE[name] : undefined;
    if (Object.hasOwn(HONORED, name)) {
      this.#honor({ [name]: HONORED[name as keyof Honored](values) }, line);
    } else if (unsafe && !(values.length > 0 && unsafe.unless?.test(text))) {
      const refusal = `${name} in ${line.place} is not supported: ${unsafe.advice}.`;
      // The error is normally deferred, because a later line may turn the directive off. But if
      // wrong quoting has put an `--option` into the value, that option is lost either way, so
      // throw now.
      if (/(^|\s)--\w/.test(text)) throw new SettingError(refusal);
      this.#unsafe.set(name, refusal);
    } else if (unsafe || HARMLESS.has(name) || Object.hasOwn(WARNED, name)) {
      if (!unsafe) checkIgnored(name, values);
      this.#unsafe.delete(name);
      this.#config.ignored.set(name, text);
    } else {
      throw this.#unknown(name, line.place);
    }
  }

  #honor(given: Values, line: Line): void {
    const { values, users, disabledCommands } = this.#config;
    const { include, dir, save, user, "rename-command": disabled, [OUTPUT_LIMITS]: limits } = given;
    if (include !== undefined) this.#include(include);
    else if (dir !== undefined) values.dir = resolve(values.dir, dir);
    else if (save?.length) values.save = [...(values.save ?? []), ...save];
    else if (user !== undefined) users.push(line);
    else if (disabled !== undefined) disabledCommands.push(disabled);
    else if (limits !== undefined) values[OUTPUT_LIMITS] = { ...values[OUTPUT_LIMITS], ...limits };
    else Object.assign(values, given);
  }

  /**
   * Reads the files of an `include`. As in Redis, the path is relative to the latest `dir`, and a
   * glob may match nothing.
   */
  #include(pattern: string): void {
    const cwd = this.#config.values.dir;
    const names = /[*?[]/.test(pattern) ? globSync(pattern, { cwd }).sort() : [pattern];
    for (const name of names) this.addFile(resolve(cwd, name));
  }

  #unknown(name: string, place: string): SettingError {
    const [, word = "", rest] = /^([a-z][a-z_.-]{0,60}(?==|$))?(=)?/.exec(name) ?? [];
    // Do not print a word that follows a password, because it may be a part of that password.
    const isShown = word !== "" && !SECRET.test(this.#previous);
    const advice = rest
      ? "separate the name and its value with a space"
      : "correct or remove it (kvnode's own settings are variables such as KVNODE_PORT)";
    return new SettingError(
      `The directive ${isShown ? `${word} ` : ""}in ${place} is unknown: ${advice}.`,
    );
  }
}
