/** Gathers the facts on disk from which a start decides what to load; see ../DESIGN.md. */

import { join } from "node:path";
import { crc32 } from "node:zlib";
import { DATA_FOLDER, DATABASE_FILE } from "#base/process/data-names.ts";
import { isPresent, tolerate, tolerating, UNREADABLE } from "#base/tolerate.ts";
import type { StorageError } from "#core/contracts/interfaces/storage.ts";
import { logPathsOf } from "#core/storage/database/data-directory.ts";
import { FLAG_FILES } from "../../serving/flag-files.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import type { Facts, FileState } from "./decide.ts";
import { type Format, type Found, find, formatOf, locate } from "./found.ts";
import { isEarlier } from "./label.ts";
import type { Ledger } from "./ledger.ts";

export const KEEP_PREFIX = "kvnode.keep-";
const DROP_PREFIX = "kvnode.drop-";
const TIGHT_PREFIX = "kvnode.tight-";

export interface Survey {
  readonly files: FileSettings;
  /** The path of the data directory, and its ledger. */
  readonly data: string;
  readonly ledger: Ledger;
  /**
   * Redis's files in `dir`. Another program's files may be left out if Redis would not load them.
   */
  readonly found: Readonly<Record<Format, Found | undefined>>;
  /**
   * The file that the operator creates to keep kvnode's data instead of loading Redis's files. It
   * applies only to exactly the files in `found`.
   */
  readonly keepPath: string;
  /** Whether the data directory was left by a killed node, or was copied from a running node. */
  readonly wasRunning: boolean;
  /** What is wrong with the data directory, as a sentence without a period. */
  readonly problem: string | undefined;
  readonly facts: Facts;
}

/** `failure` is the damage that an attempt to open the data directory has found. */
export async function takeSurvey(files: FileSettings, ledger: Ledger, failure?: StorageError) {
  const data = join(files.directory, DATA_FOLDER);
  const database = join(data, DATABASE_FILE);
  const found = await findBoth(files, ledger);
  const { rdb, aof } = found;
  const keepPath = join(data, KEEP_PREFIX + crc32(`${rdb?.checksum} ${aof?.checksum}`));
  const parts = { files, data, ledger, found, keepPath };
  const outdated = whyOlderThanSave(parts, ledger.contents.sequence ?? 0);
  const damage = failure?.damage ?? (outdated === undefined ? undefined : "mismatch");
  const nosave = isPresent(join(data, FLAG_FILES.nosave)) ? "nosave" : undefined;
  const factsOf = (format: Format) => ({
    state: stateOf(format, parts),
    covers: ledger.covers(format) || (ledger.isUnused && !ledger.owns(found[format])),
  });
  const facts: Facts = {
    persistence: persists(files) ? formatOf(files) : "none",
    data: isPresent(database) ? (damage ?? "intact") : "none",
    choice: isPresent(keepPath) ? "keep" : nosave,
    rdb: factsOf("rdb"),
    aof: factsOf("aof"),
    hasMarker: aof?.tail?.hasMarker ?? false,
    isRdbLatest: rdb?.label !== undefined && !isEarlier(rdb.label, aof?.label),
  };
  const wasRunning = [`${database}-wal`, ...logPathsOf(database)].some(isPresent);
  return { ...parts, wasRunning, problem: failure?.problem ?? outdated, facts } satisfies Survey;
}

/** The files that the operator creates to override the refusal of a load. */
export interface ConsentPaths {
  /** Lets the load drop keys, and leave any headroom. */
  readonly dropPath: string;
  /** Lets the load leave little headroom, but not drop keys. */
  readonly tightPath: string;
}

/** Each path applies to exactly these files. */
export function consentPathsOf({ directory }: FileSettings, { checksum }: Found): ConsentPaths {
  const pathOf = (prefix: string) => join(directory, prefix + crc32(checksum));
  return { dropPath: pathOf(DROP_PREFIX), tightPath: pathOf(TIGHT_PREFIX) };
}

export function isConsent(name: string): boolean {
  return name.startsWith(DROP_PREFIX) || name.startsWith(TIGHT_PREFIX);
}

type Parts = Pick<Survey, "files" | "data" | "ledger" | "found">;

/**
 * Describes the problem if the last run's save has a write after `sequence`, so that the data
 * directory is older than the save. Otherwise it returns undefined.
 */
export function whyOlderThanSave({ files, data, ledger, found }: Parts, sequence: number) {
  const { run, wasMember } = ledger.contents;
  const save = found[formatOf(files)];
  if (wasMember || save?.label === undefined || save.label.run !== run) return undefined;
  return save.label.sequence > sequence ? `${data} is older than ${save.path}` : undefined;
}

/**
 * Finds the files of both formats. Those that Redis would not read may be unreadable, and must not
 * slow a start.
 */
async function findBoth(files: FileSettings, ledger: Ledger): Promise<Survey["found"]> {
  const required = (format: Format) => find(files, format, ledger.contents.own);
  const optional = (format: Format) => required(format).catch(tolerate(UNREADABLE));
  if (!files.appendOnly) {
    const aof = ledger.records("aof") ? await optional("aof") : undefined;
    return { rdb: await required("rdb"), aof };
  }
  const aof = await required("aof");
  return { rdb: await (aof === undefined ? required("rdb") : optional("rdb")), aof };
}

function stateOf(format: Format, { files, ledger, found }: Parts): FileState {
  const { run, wasMember, ignoresAof = true } = ledger.contents;
  if (ledger.owns(found[format])) return "own";
  // Files that can't be reached were not removed, which would be a reason to replace the data.
  if (tolerating(UNREADABLE, () => locate(files, format) === undefined)) {
    // Only a single node that has recorded its run treats a removal as a choice.
    return ledger.records(format) && run !== undefined && !wasMember ? "removed" : "absent";
  }
  if (found[format] === undefined) return format === "aof" ? "ignored" : "absent";
  return format === "aof" && ignoresAof && !ledger.records("aof") ? "ignored" : "foreign";
}
