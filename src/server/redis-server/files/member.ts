/** A member of a group neither loads nor updates Redis's files, but it must not hide their data. */
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { DATA_FOLDER } from "#base/data-names.ts";
import { UsageError } from "#base/exit-code.ts";
import { named } from "#base/terms.ts";
import { shellWord } from "#base/words.ts";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import { MARKS, removeMarks } from "#core/storage/data-directory.ts";
import { whyNoGroup } from "../../config/redis-files.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import type { Extension } from "../../serving/extension.ts";
import type { NodeStorage } from "../../serving/load-storage.ts";
import type { ServeInput } from "../../serving/process.ts";
import type { FileSettings } from "../file-settings.ts";
import { disk } from "./disk.ts";
import { FORMATS, find, formatOf, locate } from "./found.ts";
import { Ledger } from "./ledger.ts";

/** The extension throws UsageError if Redis has written since this node last ran alone. */
export async function prepareMember(
  files: FileSettings,
  { configured, logger }: ServeInput<GroupNodeSettings>,
): Promise<Extension> {
  const { dataDirectory, members, role, address } = configured;
  const formats = [formatOf(files), ...FORMATS];
  const format = formats.find((each) => locate(files, each));
  const found = format && (await find(files, format));
  if (found === undefined) return {};
  const ledger = new Ledger(join(files.directory, DATA_FOLDER));
  const command = `kvnode import ${shellWord(found.path)} --node ${shellWord(address)}`;
  const advice = ledger.owns(found)
    ? "Remove the file: this node has its data, and Redis would load it without later writes"
    : `If the group lacks its data, run \`${command}\``;
  const reason = `A member of a group neither loads nor updates ${found.path}. ${advice}.`;
  logger.warn("redis.files_unused", { reason });
  const setting = named(members ? "MEMBERS" : role === "leader" ? "FOLLOWERS" : "ROLE");
  const alone = `without ${setting}`;
  if (dataDirectory === undefined) return {};
  return {
    unloadedData() {
      const path = formats.map((each) => attempt(() => locate(files, each))).find(Boolean);
      return path && whyNoGroup(path, alone);
    },
    wrap(storage) {
      const groups = [...storage.load()];
      const loaded = { ...storage, load: () => groups.splice(0) };
      if (!groups.some(namesGroup)) return coveredUntilJoined(loaded, dataDirectory);
      const isOwnFolder = dataDirectory === join(files.directory, DATA_FOLDER);
      // Only a node that last ran alone still has its marks.
      if (isOwnFolder && ledger.covers(found.format) && !ledger.owns(found)) {
        storage.close();
        throw new UsageError(
          `${found.path} has changed since kvnode last ran here, and a member would not load it. ` +
            `To load it, start this node once ${alone}; to keep kvnode's data, move the file away.`,
        );
      }
      removeMarks(dataDirectory);
      return loaded;
    },
  };
}

function namesGroup({ record }: Pick<GroupChange, "record">): boolean {
  return (record?.identity ?? record?.admittedTo) !== undefined;
}

/**
 * A node that has joined no group has no write that Redis's files lack. The marks say so, which
 * lets a later start as a single node load those files.
 */
function coveredUntilJoined(storage: NodeStorage, directory: string): NodeStorage {
  // Without a mark, as on a full disk, that start asks the operator instead.
  for (const format of FORMATS) attempt(() => disk.mark(join(directory, MARKS[format])));
  let isMarked = true;
  return {
    ...storage,
    commit(changes) {
      if (isMarked && changes.some(namesGroup)) {
        removeMarks(directory, false);
        isMarked = false;
      }
      storage.commit(changes);
    },
  };
}
