/** A member of a group neither loads nor updates Redis's files, but it must not hide their data. */

import { join } from "node:path";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode, named } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { DENIED, isPresent, NO_ROOM, tolerate, tolerating, UNREADABLE } from "#base/tolerate.ts";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import { withAdvice } from "#core/storage/disk/refused-access.ts";
import { whyNoGroup } from "../../config/redis-files.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { Extension } from "../../serving/extension.ts";
import { FLAG_FILES, removeFlagFiles } from "../../serving/flag-files.ts";
import type { NodeStorage } from "../../serving/load-storage.ts";
import type { ServeInput } from "../../serving/process.ts";
import type { FileSettings } from "../file-settings.ts";
import { disk } from "./disk.ts";
import { explain } from "./errors.ts";
import { FORMATS, find, formatOf, locate } from "./found.ts";
import { Ledger } from "./ledger.ts";
import { placeIn } from "./marker-writer.ts";

/**
 * Returns the hooks for a group member. They throw UsageError if Redis has changed its files since
 * this node last ran alone.
 */
export async function prepareMember(
  files: FileSettings,
  { configured, logger }: ServeInput<GroupNodeSettings>,
): Promise<Extension> {
  const { dataDirectory, members, role, address } = configured;
  const data = join(files.directory, DATA_FOLDER);
  const isOwnFolder = dataDirectory === data;
  const ledger = new Ledger(data);
  const setting = named(members ? "MEMBERS" : role === "leader" ? "FOLLOWERS" : "ROLE");
  const alone = `without ${setting}`;
  const nosave = join(data, FLAG_FILES.nosave);
  if (isOwnFolder && isPresent(nosave)) {
    throw new UsageError(
      `SHUTDOWN NOSAVE has discarded writes that are still in ${data}. To drop them, start this ` +
        `node once ${alone}; to keep them, run \`rm ${shellWord(nosave)}\`.`,
    );
  }
  if (isOwnFolder && ledger.contents.wasMember === false) {
    await ledger.updateIfRoom({ wasMember: true });
  }
  const formats = [formatOf(files), ...FORMATS];
  const format = formats.find((each) => locate(files, each));
  const found = format && (await find(files, format, ledger.contents.own));
  const origin = () => ledger.contents;
  if (found === undefined) return { origin };
  const command = kvnode("import", shellWord(found.path), "--node", shellWord(address));
  const advice = ledger.owns(found)
    ? "Remove the file: this node has its data, and Redis would load it without later writes"
    : `If the group lacks its data, run \`${command}\``;
  const reason = `A member of a group neither loads nor updates ${found.path}. ${advice}.`;
  logger.warn("redis.files_unused", { reason });
  if (dataDirectory === undefined) return { origin };
  // Detect whether Redis has changed the files since this node last ran alone. `covers` is true
  // only after such a run, because a group member removes the "has every write" flag files.
  const hasChanged = isOwnFolder && ledger.covers(found.format) && !ledger.owns(found);
  // If this node may not write the files, they do not belong to the Redis that it has replaced.
  await watchAppendOnly(files, ledger).catch(tolerate([...UNREADABLE, ...DENIED]));
  const beforeJoining = () => {
    ledger.markers?.appendToStale();
    removeFlagFiles(dataDirectory, false);
  };
  return {
    origin,
    unloadedData() {
      try {
        const path = formats
          .values()
          .map((each) => locate(files, each))
          .find(Boolean);
        return path && whyNoGroup(path, alone);
      } catch (error) {
        // Files that can't be examined may still have data.
        return explain(error, files);
      }
    },
    wrap(storage) {
      const groups = [...storage.load()];
      const loaded = { ...storage, load: () => groups.splice(0) };
      if (!groups.some(namesGroup)) return coveredUntilJoined(loaded, dataDirectory, beforeJoining);
      if (hasChanged) {
        storage.close();
        throw new UsageError(
          `${found.path} has changed since kvnode last ran here, and a member would not load it. ` +
            `To load it, start this node once ${alone}; to keep kvnode's data, move the file away.`,
        );
      }
      beforeJoining();
      return loaded;
    },
  };
}

/**
 * Prepares the append-only files to receive the "outdated" marker. If their last command is
 * incomplete, Redis would read the marker as part of it. A group member can't rewrite the files, so
 * it cuts that command off, as Redis would.
 */
async function watchAppendOnly(files: FileSettings, ledger: Ledger): Promise<void> {
  if (!files.appendOnly && !ledger.records("aof")) return;
  const found = await find(files, "aof", ledger.contents.own);
  const place = found && (await placeIn(found));
  if (place === undefined) return;
  const isTorn = place.end !== found?.tail?.end;
  if (isTorn && files.loadsTruncated) await disk.truncate(place.path, place.end);
  ledger.markers?.watch(place, true);
}

function namesGroup({ record }: Pick<GroupChange, "record">): boolean {
  return (record?.identity ?? record?.admittedTo) !== undefined;
}

/**
 * Wraps `storage` so that Redis's files stay flagged as having every write until the node joins a
 * group. The flag files let a later start as a single node load those files.
 */
function coveredUntilJoined(
  storage: NodeStorage,
  directory: string,
  beforeJoining: () => void,
): NodeStorage {
  for (const path of FORMATS.map((format) => join(directory, FLAG_FILES[format]))) {
    // If a full disk has no room for a flag file, a later start asks the operator what to load.
    const create = () => isPresent(path) || tolerating(NO_ROOM, () => disk.createEmpty(path));
    withAdvice(create, { directory, what: `${path} can't be created` });
  }
  let hasFlagFiles = true;
  return {
    ...storage,
    commit(changes) {
      if (hasFlagFiles && changes.some(namesGroup)) {
        beforeJoining();
        hasFlagFiles = false;
      }
      storage.commit(changes);
    },
  };
}
