/** Reads a submission's Compose file through `compose config`, of Compose 1 or 2. */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { execute } from "./docker.ts";
import { untestable } from "./system.ts";

const COMPOSE_FILE_NAME = /^(docker-)?compose\.ya?ml$/;

export type Environment = Record<string, unknown>;

/** Compose 1 prints ports and volumes as strings, and Compose 2 as objects. */
export type Port = string | { readonly target: number };
export type Volume = string | Mount;

interface Mount {
  readonly type: string;
  readonly source?: string;
  readonly target: string;
}

/** The fields that the grader reads. All others are passed on to Compose. */
export interface Service {
  readonly image?: string;
  readonly build?: object;
  readonly container_name?: string;
  readonly hostname?: string;
  readonly network_mode?: string;
  readonly environment?: Environment;
  readonly ports?: Port[];
  readonly expose?: string[];
  readonly volumes?: Volume[];
  readonly networks?: Record<string, { aliases?: string[] } | null>;
  readonly depends_on?: Record<string, { condition?: string }>;
  readonly healthcheck?: object;
}

export type Services = Record<string, Service>;

export interface Config {
  readonly services: Services;
  readonly networks?: Record<string, { ipam?: object } | null>;
  readonly volumes?: Record<string, unknown>;
}

export interface Submission {
  readonly folder: string;
  /** The Compose file, if the user has named it. Otherwise Compose finds it in the folder. */
  readonly file?: string;
}

/** `given` is a Compose file or its folder. */
export function findSubmission(given: string): Submission {
  if (!existsSync(given)) throw untestable(`${given} does not exist.`);
  const path = realpathSync(given);
  if (!statSync(path).isDirectory()) return { folder: dirname(path), file: path };
  // Compose itself would go on to search the parent folders.
  if (!readdirSync(path).some((name) => COMPOSE_FILE_NAME.test(name))) {
    throw untestable(`${path} has no Compose file. Name the file, or give --leader URL.`);
  }
  return { folder: path };
}

/** Compose resolves the variables, anchors and relative paths. */
export async function readConfig(
  compose: readonly string[],
  { folder, file }: Submission,
  signal: AbortSignal,
): Promise<Config> {
  const fileFlags = file === undefined ? [] : ["-f", file];
  const command = [...compose, ...fileFlags, "config"];
  const text = await execute("Reading the Compose file", command, { cwd: folder, signal });
  return Bun.YAML.parse(text) as Config;
}
