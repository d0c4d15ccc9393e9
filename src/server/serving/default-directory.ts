/**
 * Explains the surprises of a data directory that the user has not chosen, and may not know about.
 */

import { join } from "node:path";
import { DATABASE_FILE, IN_MEMORY } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode, named } from "#base/text/terms.ts";
import { count } from "#base/text/words.ts";
import { DENIED, hasCode, isPresent } from "#base/tolerate.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { hasOnlyBeenAlone } from "#core/replication/node/lone-data.ts";
import type { Node } from "#core/replication/node/node.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { isDefaultDirectory } from "../config/data-directory.ts";
import type { GroupNodeSettings } from "../config/settings.ts";

const isVisible = (path: string) => despiteFailingDisk(() => isPresent(path));

/**
 * Adds the choice of memory to the error of a node that could not begin to store data. That applies
 * to a given directory too, because the image gives one.
 */
export function withBothChoices(error: unknown, directory: string | undefined): unknown {
  if (!(error instanceof StorageError) || directory === undefined) return error;
  const { cause, message } = error;
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  if (code === undefined || isVisible(join(directory, DATABASE_FILE))) return error;
  const orMemory = `or set ${named("DATA_DIR")}=${IN_MEMORY} to keep the data only in memory.`;
  if (isDefaultDirectory(directory) && !isVisible(directory)) {
    return new UsageError(
      `The default data directory ${directory} can't be created (${code}); set ` +
        `${named("DATA_DIR")} to a writable directory, ${orMemory}`,
    );
  }
  if (!hasCode(cause, DENIED)) return error;
  return new StorageError(message.replace(/\.$/, `, ${orMemory}`), { cause });
}

/**
 * Throws UsageError if a node is meant to create a group, but finds the data of an earlier run as a
 * single node. It would stay alone, and acknowledge writes that no follower has.
 */
export function refuseLeftoverOfSingleNode(node: Node, settings: GroupNodeSettings): void {
  const { dataDirectory: directory, followers, members, autoJoin } = settings;
  if (directory === undefined || !isDefaultDirectory(directory)) return;
  if (followers.length === 0 || autoJoin || !hasOnlyBeenAlone(node)) return;
  const list = named(members === undefined ? "FOLLOWERS" : "MEMBERS");
  throw new UsageError(
    `${directory} holds the data of a single node, which would not copy its writes to the nodes ` +
      `in ${list}; to create a new group, move that directory away, or to keep the data, start ` +
      `this node without ${list} and add the others with \`${kvnode("member add")}\`.`,
  );
}

/**
 * Throws UsageError if FOLLOWERS lists more nodes than the stored group has ever had. The group
 * would ignore the additional ones, and a write quorum that counts on them would never apply.
 */
export function refuseLeftoverOfSmallerGroup({ group }: Node, settings: GroupNodeSettings): void {
  const { dataDirectory: directory, followers, members, role } = settings;
  if (directory === undefined || !isDefaultDirectory(directory)) return;
  if (role !== "leader" || members !== undefined || group.empty) return;
  const stored = group.roster.unmoved;
  if (stored === undefined || followers.length < stored.nextSlot) return;
  const size = count(stored.members.length - 1, "follower");
  const list = named("FOLLOWERS");
  throw new UsageError(
    `${directory} holds the data of a group with ${size}, but ${list} lists ` +
      `${followers.length}; to create a new group, move the directories of all its nodes away, ` +
      `or to keep the data, start this node with its earlier ${list} and add the others ` +
      `with \`${kvnode("member add")}\`.`,
  );
}
