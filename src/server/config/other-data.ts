/**
 * `kvnode serve`, `redis-server` and `cluster` keep their data in different subfolders, so none
 * sees the data of another. A user who starts an empty store beside such data may have meant
 * another command.
 */

import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { DATA_FOLDER, DATABASE_FILE, GROUP_DIRECTORY } from "#base/process/data-names.ts";
import { kvnode, named } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { isDefaultDirectory } from "./data-directory.ts";
import type { Settings } from "./settings.ts";

/** Each way to run kvnode, with a folder in which only it keeps a database. */
const LAYOUTS = {
  node: { folder: ".", owner: "a single node", command: "--data-dir" },
  "redis-server": {
    folder: DATA_FOLDER,
    owner: "a node that replaces Redis",
    command: "redis-server --dir",
  },
  group: {
    folder: "leader",
    owner: "a group with manual failover",
    command: "cluster --data-dir",
  },
  "auto-failover": {
    folder: join(GROUP_DIRECTORY, "worker1"),
    owner: "a group with automatic failover",
    command: "cluster --auto-failover --data-dir",
  },
  partitioned: {
    folder: "worker1",
    owner: "a partitioned cluster",
    command: "cluster --partitioned --data-dir",
  },
};

/**
 * Says how to use the data that another way of running kvnode has left in the directory. Undefined
 * if there is no such data, or if the directory also has data of this `kind`.
 */
export function adviceForOtherData(
  directory: string,
  kind: keyof typeof LAYOUTS,
): string | undefined {
  const found = Object.values(LAYOUTS).filter(({ folder }) =>
    existsSync(join(directory, folder, DATABASE_FILE)),
  );
  if (found.length === 0 || found.includes(LAYOUTS[kind])) return undefined;
  const uses = found.map(
    ({ owner, command }) =>
      `To use the data of ${owner}, run \`${kvnode(command, shellWord(directory))}\`.`,
  );
  return (
    `A new store starts in ${directory}, without the other data there. ${uses.join(" ")} ` +
    `To copy such data, run \`${kvnode("backup FILE")}\` against its store, and then ` +
    `\`${kvnode("restore FILE")}\` against the new store while that is empty.`
  );
}

/** Like `adviceForOtherData`, for the node that `kvnode serve` is about to start. */
export function adviceForNewNode(settings: Settings): string | undefined {
  const { dataDirectory: directory } = settings;
  if (directory === undefined) return undefined;
  // The nodes of a group expect each other's directories beside their own.
  const isSingle = settings.role === "leader" && settings.followers.length === 0;
  const isNew = isSingle && isDefaultDirectory(directory) && !existsSync(directory);
  return isNew ? adviceForSiblings(directory) : adviceForOtherData(directory, "node");
}

/** Another PORT or NODE_ID means another default directory, so the data seems to be gone. */
function adviceForSiblings(directory: string): string | undefined {
  const parent = dirname(directory);
  const names = (attempt(() => readdirSync(parent)) ?? []).sort();
  const others = names.filter((name) => existsSync(join(parent, name, DATABASE_FILE)));
  if (others.length === 0) return undefined;
  return (
    `A new store starts in ${directory}; if this node ran with another ${named("PORT")} or ` +
    `${named("NODE_ID")} before, set ${named("DATA_DIR")} to its directory in ${parent}: ` +
    `${others.join(", ")}.`
  );
}
