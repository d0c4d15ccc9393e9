/** The rescue of a single node: an RDB file, which the operator can put in place of Redis's. */
import { dirname } from "node:path";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import { shellWord } from "#base/text/words.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { savedOriginOf } from "#core/engine/wall-clock.ts";
import { SavedMoment } from "../../redis-files/saved-moment.ts";
import type { RescueFormat } from "../../serving/rescue.ts";
import type { FileSettings } from "../file-settings.ts";
import { stamped } from "./disk.ts";
import { NoRoomError, SaveError } from "./errors.ts";
import type { SaveParts } from "./save.ts";
import { writeRdb } from "./write-rdb.ts";

type Parts = Pick<SaveParts, "files" | "node" | "garbage" | "values" | "clocks" | "ledger">;

export function rescueAsRdb(parts: Parts): RescueFormat {
  return {
    suffix: ".rdb",
    write: (path) => write(path, parts),
    howToLoad: (path) =>
      "A start does not load that file. To serve its data, stop kvnode. If the file is then " +
      "gone, Redis's files have its data. Otherwise run " +
      `\`${commandToLoad(parts.files, path)}\`.`,
  };
}

async function write(path: string, parts: Parts): Promise<void> {
  using moment = new SavedMoment(parts.node.group.replica, savedOriginOf(parts.clocks));
  try {
    await writeRdb(moment, [path], {
      ...parts,
      ...parts.ledger.contents,
      files: { ...parts.files, directory: dirname(path) },
      auxiliary: {},
      signal: new AbortController().signal,
      isUrgent: true,
      // A node that stores no write needs no reserve.
      isRequired: true,
    });
  } catch (error) {
    if (!(error instanceof SaveError)) throw error;
    throw new StorageError(error instanceof NoRoomError ? "the disk is full" : error.message);
  }
}

/**
 * It sets aside whatever a start would prefer, which may be the only copy of a backup. Without the
 * rescued file, that would leave an empty node, so `ls` fails first.
 */
function commandToLoad(files: FileSettings, path: string): string {
  const { directory, dbFilename, appendDirname, appendFilename } = files;
  const names = [dbFilename, appendDirname, appendFilename, DATA_FOLDER];
  const tests = names.map((name) => `-name ${shellWord(name)}`).join(" -o ");
  // This name shows the start that kvnode has run here, so that it loads even on a tight disk.
  const aside = stamped(`${DATA_FOLDER}-aside-`);
  return (
    `ls ${shellWord(path)} && ` +
    `mkdir -p ${shellWord(directory)} && cd ${shellWord(directory)} && mkdir ${aside} && ` +
    `find . -maxdepth 1 '(' ${tests} ')' -exec mv {} ${aside} ';' && ` +
    `mv ${shellWord(path)} ${shellWord(dbFilename)}`
  );
}
