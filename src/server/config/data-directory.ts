/** Decides where a node keeps its data: in DATA_DIR, in a default directory, or only in memory. */
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { DATA_FOLDER, DATABASE_FILE, IN_MEMORY, NODES_FOLDER } from "#base/process/data-names.ts";
import { named } from "#base/text/terms.ts";
import { parseDirectory, unquote } from "./paths.ts";
import { type Environment, NotAllowed, SettingError } from "./setting.ts";

interface Given {
  readonly DATA_DIR?: string;
  readonly NODE_ID?: string;
}

/** Returns IN_MEMORY or an absolute path. */
export function parseDataDirectory(text: string, env: Environment): string {
  const word = unquote(text);
  if (word.toLowerCase() !== IN_MEMORY) return parseDirectory(text, env);
  if (!existsSync(join(word, DATABASE_FILE))) return IN_MEMORY;
  throw new NotAllowed(
    `it means memory, but a directory of that name holds data: write ./${word} to use the data, ` +
      "or rename the directory",
  );
}

/** The directory of a node that stores keys. Undefined if the node runs in memory. */
export function nodeDirectory({ DATA_DIR, NODE_ID }: Given, port: number): string | undefined {
  if (DATA_DIR !== undefined) return DATA_DIR === IN_MEMORY ? undefined : DATA_DIR;
  // The next start gets another port, so it could not find its directory again.
  if (port === 0) return undefined;
  // The names `.` and `..` would lead out of the node's own folder. No name contains a `%`.
  const folder = NODE_ID?.replace(/^\.+$/, (dots) => "%2E".repeat(dots.length));
  return resolve(NODES_FOLDER, folder ?? `node-${port}`);
}

export function isDefaultDirectory(directory: string): boolean {
  return dirname(directory) === resolve(NODES_FOLDER);
}

export function controllerDirectory({ DATA_DIR }: Given, nodeId: string): string {
  if (DATA_DIR !== IN_MEMORY) return DATA_DIR ?? resolve(DATA_FOLDER, nodeId);
  throw new SettingError(
    `${named("DATA_DIR")}="${IN_MEMORY}" is not allowed: a controller always stores its state, ` +
      "so name a directory or leave it unset.",
  );
}
