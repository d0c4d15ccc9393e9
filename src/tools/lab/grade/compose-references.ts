/**
 * Checks the files that Compose would read for a submission. `compose config` merges them into its
 * output, which then no longer shows where a value came from.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { showKey } from "../../cli/io/output.ts";
import type { Submission } from "./compose-file.ts";
import { isFile, isInside, realPath } from "./paths.ts";
import { untestable } from "./system.ts";

/** The files that Compose finds by itself. */
const DEFAULT_FILE_NAME = /^(docker-)?compose(\.override)?\.ya?ml$/;
/** The settings that name files of variables. */
const VARIABLE_FILES = ["env_file", "label_file"];
/** A path that Compose would expand or download. */
const NOT_LITERAL = /^~|[$:]/;
/** Compose would decode a value with such a tag, which this check would take as it is written. */
const ENCODING_TAG = /^%TAG|(^|[\s[{,:?])!(<|!(?!(str|int|float|bool|null|seq|map|merge)\s))/m;

/** Throws if Compose would read a file outside the submission's folder. */
export function checkReferences({ folder, composeFolder, file }: Submission): void {
  function resolveInside(path: string, base: string): string {
    const resolved = resolve(base, path);
    if (!NOT_LITERAL.test(path) && isInside(realPath(resolved), folder)) return resolved;
    throw untestable(
      `Compose would read ${showKey(path)}, which may lie outside the folder. ` +
        "Put that file into the folder, and refer to it by a relative path.",
    );
  }

  const dotEnv = resolveInside(".env", composeFolder);
  if (!file && isFile(dotEnv) && /^[^#\n]*COMPOSE_FILE/m.test(readFileSync(dotEnv, "utf8"))) {
    throw untestable("The file .env sets COMPOSE_FILE. Name the Compose file to grade.");
  }
  const defaults = readdirSync(composeFolder).filter((name) => DEFAULT_FILE_NAME.test(name));
  const files = new Set(file ? [file] : defaults.map((name) => resolveInside(name, composeFolder)));
  // The loop also visits the files that it adds.
  for (const path of files) {
    const base = dirname(path);
    for (const [name, value] of settingsIn(parse(path))) {
      if (VARIABLE_FILES.includes(name)) {
        for (const each of pathsIn(value)) resolveInside(each, base);
      }
      if (name !== "extends" && name !== "include") continue;
      // A string after `extends` names a service, not a file.
      if (typeof value === "string") continue;
      for (const each of pathsIn(value)) {
        const other = resolveInside(each, base);
        resolveInside(join(dirname(each), ".env"), base);
        if (isFile(other)) files.add(other);
      }
    }
  }
}

function parse(path: string): unknown {
  try {
    const text = readFileSync(path, "utf8");
    if (ENCODING_TAG.test(text)) throw new Error("it has a YAML tag such as !!binary");
    return Bun.YAML.parse(text);
  } catch (error) {
    throw untestable(`${showKey(basename(path))} can't be read (${error}). Correct the file.`);
  }
}

/** The settings at every depth, because an anchor can move one anywhere. */
function* settingsIn(document: unknown): Generator<[string, unknown]> {
  const nodes = new Set([document]);
  for (const node of nodes) {
    for (const [name, value] of Object.entries(node ?? {})) {
      yield [name, value];
      if (typeof value === "object") nodes.add(value);
    }
  }
}

/** The paths in any of the forms that these settings take. */
function pathsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  if (Array.isArray(value)) return value.flatMap(pathsIn);
  const { path, file, project_directory } = (value ?? {}) as Record<string, unknown>;
  // Relative paths would then start at a folder that this check does not know.
  if (project_directory !== undefined) {
    throw untestable("An include sets project_directory. Remove that setting.");
  }
  const paths = [path ?? [], file ?? []].flat().map(String);
  if (new Set(paths.map(dirname)).size > 1) {
    throw untestable("An include merges files of several folders. Move them into one.");
  }
  return paths;
}
