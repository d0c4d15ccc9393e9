/** Finds the append-only files that Redis would load: one file, or those that a manifest lists. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isPresent } from "#base/tolerate.ts";
import { RedisFileError } from "../redis-files/records.ts";
import { type ManifestEntry, parseManifest } from "./manifest.ts";

export const MANIFEST_BYTES_MAX = 1024 * 1024;

export interface AppendOnlyFiles {
  /** The files to load, in order. */
  readonly paths: readonly string[];
  /** The manifest, including its history files. Undefined for the single file of Redis 6. */
  readonly manifest: { readonly path: string; readonly entries: ManifestEntry[] } | undefined;
}

/**
 * `path` is a single file, a file whose name ends with `.manifest`, or a directory with one
 * manifest. Throws RedisFileError, and the errors of the file system.
 */
export function findAppendOnly(path: string): AppendOnlyFiles {
  if (statSync(path).isDirectory()) {
    const manifest = join(path, manifestIn(path));
    try {
      return listedIn(manifest);
    } catch (error) {
      throw inFile(manifest, error);
    }
  }
  return path.endsWith(".manifest") ? listedIn(path) : { paths: [path], manifest: undefined };
}

/** Adds the file's name to a RedisFileError that is reported for its directory or manifest. */
export function inFile(path: string, error: unknown): unknown {
  if (!(error instanceof RedisFileError)) return error;
  return new RedisFileError(`has a file, ${basename(path)}, that ${error.problem}`, error.advice);
}

/** The files that Redis loads, in that order. */
export function pathsIn(manifest: string, entries: readonly ManifestEntry[]): string[] {
  return ["base", "incremental"].flatMap((wanted) =>
    entries.filter(({ type }) => type === wanted).map(({ name }) => join(dirname(manifest), name)),
  );
}

function manifestIn(directory: string): string {
  // Redis writes a new manifest under a temporary name first.
  const names = readdirSync(directory).filter((name) => /^(?!temp-).*\.manifest$/s.test(name));
  if (names.length === 1) return names[0] as string;
  if (names.length > 1) {
    throw new RedisFileError(`has ${names.length} manifests`, "name the one to read");
  }
  const advice = "name Redis's appendonlydir, or a single RDB or append-only file";
  throw new RedisFileError("has no manifest", advice);
}

function listedIn(path: string): AppendOnlyFiles {
  if (statSync(path).size > MANIFEST_BYTES_MAX) {
    throw new RedisFileError("is too large for a manifest", "restore it from a backup");
  }
  const entries = parseManifest(readFileSync(path));
  const paths = pathsIn(path, entries);
  const missing = paths.find((each) => !isPresent(each));
  if (missing === undefined) return { paths, manifest: { path, entries } };
  throw new RedisFileError(
    `lists ${basename(missing)}, which is missing`,
    "copy the whole directory while Redis is stopped",
  );
}
