/** Reads a submission's Compose file through `compose config`, of Compose 1 or 2. */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { attempt } from "#base/attempt.ts";
import { list } from "#base/text/words.ts";
import { showKey } from "../../cli/io/output.ts";
import { execute } from "./docker.ts";
import { untestable } from "./system.ts";

const COMPOSE_FILE_NAME = /^(docker-)?compose\.ya?ml$/;
const TOOL_FOLDER_NAME = /^(\.git|node_modules|\.?venv)$/;
/** How many levels of subfolders are searched for a Compose file. */
const SEARCH_DEPTH = 4;
const CANDIDATES_SHOWN = 10;
/** A Compose file can read any variable, and the user's others may hold secrets. */
const NEEDED_BY_COMPOSE = /^(PATH|HOME|DOCKER_CONFIG|LANG|LC_ALL)$/;

export type Environment = Record<string, unknown>;
/** The variables that the grader sets. */
export type Settings = Readonly<Record<string, string>>;

/** Compose 1 prints ports and volumes as strings, and Compose 2 as objects. */
export type Port = string | { readonly target: number };
export type Volume = string | Mount;

export interface Mount {
  readonly type: string;
  readonly source?: string | undefined;
  readonly target: string;
}

export interface Build {
  /** An absolute path, or a URL. */
  readonly context: string;
  readonly dockerfile?: string;
  readonly args?: Environment;
}

/** The fields that the grader reads. */
export interface Service {
  readonly image?: string;
  readonly build?: Build;
  readonly container_name?: string;
  readonly hostname?: string;
  readonly network_mode?: string;
  readonly environment?: Environment;
  readonly ports?: Port[];
  readonly expose?: string[];
  readonly volumes?: Volume[];
  readonly networks?: Record<string, { aliases?: string[]; ipv4_address?: string } | null>;
  readonly depends_on?: Record<string, { condition?: string }>;
  readonly healthcheck?: object;
}

export type Services = Record<string, Service>;

export interface Config {
  readonly version?: string;
  readonly services: Services;
  readonly networks?: Record<string, { ipam?: { config?: unknown } } | null>;
  readonly volumes?: Record<string, unknown>;
}

export interface Submission {
  /**
   * The folder with all of the submission's files, also those that the Compose file reaches through
   * `..`.
   */
  readonly folder: string;
  /** The folder of the Compose file. */
  readonly composeFolder: string;
  /**
   * The Compose file, if the user has named it. Otherwise Compose itself finds the file and any
   * override file.
   */
  readonly file?: string;
}

/** `given` is a Compose file, its folder, or a folder above that. */
export function findSubmission(given: string): Submission {
  if (!existsSync(given)) throw untestable(`${showKey(given)} does not exist.`);
  const path = realpathSync(given);
  if (!statSync(path).isDirectory()) {
    return { folder: dirname(path), composeFolder: dirname(path), file: path };
  }
  // Compose itself would go on to search the parent folders.
  const candidates = composeFoldersIn(path, SEARCH_DEPTH).sort();
  const [composeFolder] = candidates;
  if (composeFolder === undefined) {
    throw untestable(
      `${showKey(basename(path))} has no Compose file. Name the file, or give --leader URL.`,
    );
  }
  if (candidates.length > 1) {
    const names = candidates.map((candidate) => showKey(relative(path, candidate)));
    throw untestable(
      `${showKey(basename(path))} has Compose files in ${list(names, CANDIDATES_SHOWN)}. ` +
        "Name the subfolder to grade.",
    );
  }
  return { folder: path, composeFolder };
}

/** The search ends at a folder with a Compose file, whose subfolders hold only parts or tests. */
function composeFoldersIn(folder: string, depth: number): string[] {
  const entries = attempt(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  if (entries.some(({ name }) => COMPOSE_FILE_NAME.test(name))) return [folder];
  if (depth === 0) return [];
  return entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith("."))
    .map(({ name }) => join(folder, name))
    .filter((subfolder) => !isToolFolder(subfolder))
    .flatMap((subfolder) => composeFoldersIn(subfolder, depth - 1));
}

/** Whether git, npm or Python has made the folder. A virtual environment may have any name. */
export function isToolFolder(path: string): boolean {
  return TOOL_FOLDER_NAME.test(basename(path)) || existsSync(join(path, "pyvenv.cfg"));
}

/** Compose resolves the variables, anchors and relative paths. `variables` override `.env`. */
export async function readConfig(
  compose: readonly string[],
  { composeFolder: cwd, file }: Submission,
  signal: AbortSignal,
  variables: Settings = {},
): Promise<Config> {
  const fileFlags = file === undefined ? [] : ["-f", file];
  const command = [...compose, ...fileFlags, "config"];
  const options = { cwd, signal, variables, inherits: NEEDED_BY_COMPOSE };
  const text = await execute("Reading the Compose file", command, options);
  return Bun.YAML.parse(text) as Config;
}
