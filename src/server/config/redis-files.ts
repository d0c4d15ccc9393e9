/** Finds the data that Redis has left in a directory. An ordinary node does not load it. */

import { resolve } from "node:path";
import { attempt } from "#base/attempt.ts";
import { kvnode, named } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { isPresent } from "#base/tolerate.ts";
import type { GroupNodeSettings } from "./settings.ts";

/** The append-only files come first, because they are more recent than an RDB file. */
const NAMES = ["appendonlydir", "appendonly.aof", "dump.rdb"];

/**
 * Says how to load the directory's Redis files into the node at `url`. Undefined if it has none.
 */
export function adviceForRedisFiles(directory: string, url: string): string | undefined {
  // This is only a hint, and the working directory may be another user's.
  const path = pathsIn(directory).find((each) => isVisible(each) === true);
  if (path === undefined) return undefined;
  return (
    `${path} holds Redis data, which is not loaded. Load it with \`${kvnode("import")} ` +
    `${shellWord(path)} --node ${shellWord(url)}\`, or run ${kvnode("redis-server")} instead.`
  );
}

/**
 * Explains why an empty node with MEMBERS creates no group while its data directory has Redis
 * files. Undefined if it has none.
 */
export function unloadedInDataDirectory(settings: GroupNodeSettings): string | undefined {
  const { dataDirectory, members } = settings;
  // Files that can't be examined may still have data.
  const mayExist = (path: string) => isVisible(path) !== false;
  const path = members && dataDirectory && pathsIn(dataDirectory).find(mayExist);
  if (!path) return undefined;
  return whyNoGroup(
    path,
    `without ${named("MEMBERS")}, and run \`${kvnode("import")} ${shellWord(path)}\``,
  );
}

/**
 * The message for an empty node that finds Redis files at `path`. It does not just load them: it
 * may be a member that has lost its data, and the files may be months old.
 */
export function whyNoGroup(path: string, howToStart: string): string {
  return (
    `This node is empty and creates no group, because that group would lack the data in ${path}. ` +
    "If this node's group already exists, start its other members. Otherwise, to keep the data, " +
    `start this node once ${howToStart}; to restore a backup or begin without the data, move ` +
    "Redis's files elsewhere."
  );
}

function pathsIn(directory: string): string[] {
  return NAMES.map((name) => resolve(directory, name));
}

/** Undefined if the disk gives no answer. */
function isVisible(path: string): boolean | undefined {
  return attempt(() => isPresent(path));
}
