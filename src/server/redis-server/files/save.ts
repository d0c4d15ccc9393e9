/** One save: the order of its writes, syncs and renames. ../DESIGN.md has each crash point. */

import { basename, dirname, join, relative } from "node:path";
import { unlessAborted } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { isPresent } from "#base/tolerate.ts";
import { type Clocks, savedOriginOf } from "#core/engine/wall-clock.ts";
import { throwIfBug } from "#core/storage/disk/disk-error.ts";
import { formatManifest } from "../../redis-aof/manifest.ts";
import { SavedMoment } from "../../redis-files/saved-moment.ts";
import { KEPT_SHARE } from "../../serving/rdb/encode-rdb.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { COPY_DRAFT } from "./copies.ts";
import { disk, namesIn } from "./disk.ts";
import { checksumOf, FORMATS, type Format, find, listedIn, locate, manifestOf } from "./found.ts";
import { toFields } from "./label.ts";
import type { Ledger } from "./ledger.ts";
import type { Place } from "./marker-writer.ts";
import { preserveForeign } from "./overwriting.ts";
import type { OwnFiles } from "./own-files.ts";
import type { Syncs } from "./syncs.ts";
import { type WritingParts, writeRdb } from "./write-rdb.ts";

export interface SaveParts extends WritingParts {
  readonly clocks: Clocks;
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly ownFiles: OwnFiles;
  readonly logger: Logger;
  readonly syncs: Pick<Syncs, "all">;
  readonly formats: readonly Format[];
  /** Whether a client has written since the save began. */
  isStale(): boolean;
}

/** The files of one format, in the order of their renames. */
interface Target {
  readonly format: Format;
  /** The file with the data. */
  readonly path: string;
  /** An empty incremental file and the manifest, with their contents. */
  readonly texts: ReadonlyMap<string, string>;
}

/**
 * Saves the data as of this call in each format, and resolves to the size of one data file. Throws
 * RestoreInPlace if the data directory is lost, and `dir` has files that are not this process's.
 */
export async function save(parts: SaveParts): Promise<number> {
  const { files, ledger, ownFiles, clocks, formats, signal } = parts;
  signal.throwIfAborted();
  const { replica, watermarks } = parts.node.group;
  using moment = new SavedMoment(replica, savedOriginOf(clocks));
  moment.holdReclaimingAbove(KEPT_SHARE.hurrying * parts.node.memory.limitBytes);
  // Label the save with its newest committed write. Uncommitted background writes, such as
  // expiries, are dropped at a stop. If the label included them, the next start would conclude that
  // the data directory is older than the save.
  const committed = Math.min(replica.newest, watermarks.commitWatermark);
  // Once files in use are lost, the next start must conclude exactly that, and load this save.
  const sequence = ledger.isDetached
    ? 1 + Math.max(committed, ledger.contents.sequence ?? 0)
    : committed;
  const auxiliary = toFields({ run: ledger.contents.run ?? "0", sequence, unixMs: Date.now() });
  const draftOf = (path: string) => draftPathOf(files, path);
  const pathsOf = ({ path, texts }: Target) => [path, ...texts.keys()];
  if (ledger.isDetached) {
    await ownFiles.verify();
    await disk.makeDirectory(files.directory);
  }
  await settle(files, ledger);
  try {
    const targets = formats.map((format) => targetOf(files, format));
    for (const { path, texts } of targets) {
      if (texts.size > 0) await disk.makeDirectory(dirname(path));
      for (const [to, text] of texts) await disk.write(draftOf(to), text);
    }
    const drafts = targets.map(({ path }) => draftOf(path));
    const bytes = await writeRdb(moment, drafts, {
      ...parts,
      ...ledger.contents,
      auxiliary,
    });
    const added: string[] = [];
    for (const target of targets) {
      for (const path of pathsOf(target)) await disk.sync(draftOf(path));
      added.push(await checksumOf(target.format, pathsOf(target).map(draftOf)));
    }
    // Sync the commit log first. The next start prefers the data directory, which therefore must
    // not be older than this save. While commits are refused, the save is the safer choice.
    if (!ledger.refusesCommits) await unlessAborted(signal, parts.syncs.all());
    const appendOnly = targets.find(({ format }) => format === "aof");
    const place = appendOnly && (await watchDraft(appendOnly, bytes, parts));
    const manifest = manifestOf(files);
    const next = targets.find(({ texts }) => texts.size > 0);
    const paths = next ? [...(listedIn(manifest) ?? []), ...pathsOf(next).slice(0, -1)] : [];
    const inside = (path: string) => relative(files.directory, path);
    const saving = { formats, added, manifest: inside(manifest), paths: paths.map(inside) };
    const own = [...ledger.contents.own, ...added];
    const complete = FORMATS.filter((it) => formats.includes(it) || ledger.covers(it));
    await ledger.update({ own, complete, saving, sequence });
    await (ledger.isDetached ? ownFiles.verify() : preserveForeign(parts));
    for (const path of targets.flatMap(pathsOf)) {
      if (path === manifest) await disk.sync(dirname(manifest));
      await disk.rename(draftOf(path), path);
    }
    ownFiles.note(formats);
    await settle(files, ledger);
    if (place !== undefined) ledger.markers?.watchOnly(place);
    return bytes;
  } catch (error) {
    // Remove the temporary files now, because they may have filled the disk. If this cleanup fails,
    // the next save or start repeats it.
    await settle(files, ledger).catch(throwIfBug);
    throw error;
  }
}

/**
 * Cleans up after a finished or interrupted save: removes its temporary and obsolete files, and
 * records in the ledger which files are in place.
 */
export async function settle(files: FileSettings, ledger: Ledger): Promise<void> {
  const { directory } = files;
  for (const draft of draftsIn(files)) await disk.remove(draft);
  const { saving, own } = ledger.contents;
  if (saving === undefined) return;
  const manifest = join(directory, saving.manifest);
  // Make the renames durable first, so that a power failure can't undo them once the old files and
  // checksums are dropped.
  if (isPresent(dirname(manifest))) await disk.sync(dirname(manifest));
  await disk.sync(directory);
  const listed = saving.paths.length > 0 ? listedIn(manifest) : undefined;
  for (const path of saving.paths.map((each) => join(directory, each))) {
    if (listed?.includes(path) === false) await disk.remove(path);
  }
  let kept = own;
  for (const format of saving.formats) {
    const found = await find(files, format, own);
    // If the files in place are kvnode's, keep only their checksum, so that an older save is loaded
    // if someone restores it. If they were removed or replaced, keep the checksums from before this
    // save, so that the next start notices the change.
    const stays = (checksum: string) =>
      ledger.owns(found) ? checksum === found?.checksum : !saving.added.includes(checksum);
    kept = kept.filter((checksum) => !checksum.startsWith(format) || stays(checksum));
  }
  await ledger.updateIfRoom({ own: kept, saving: undefined });
}

/**
 * Tracks the save's new append-only file, which still has a temporary name, so that it gets the
 * "outdated" marker before any write that it lacks is stored.
 */
async function watchDraft(target: Target, bytes: number, parts: SaveParts): Promise<Place> {
  const { markers } = parts.ledger;
  const [path = target.path] = target.texts.keys();
  const end = path === target.path ? bytes : 0;
  const place = { path, draft: draftPathOf(parts.files, path), end };
  if (!parts.ledger.detachIfLost()) await markers?.reserve();
  markers?.watch(place, parts.isStale());
  markers?.appendToStale();
  return place;
}

export function draftsIn(files: FileSettings): string[] {
  const prefixes = [draftPrefix(files), ...(persists(files) ? [COPY_DRAFT] : [])];
  return [files.directory, dirname(manifestOf(files))].flatMap((folder) =>
    namesIn(folder)
      .filter((name) => prefixes.some((prefix) => name.startsWith(prefix)))
      .map((name) => join(folder, name)),
  );
}

function draftPathOf(files: FileSettings, path: string): string {
  return join(dirname(path), draftPrefix(files) + basename(path));
}

/**
 * The prefix of a save's temporary files. A node in memory does not lock `dir`, so its prefix has
 * the PID, which keeps it from touching the files of another process.
 */
function draftPrefix(files: FileSettings): string {
  return persists(files) ? "temp-kvnode-draft-" : `temp-kvnode-${process.pid}-`;
}

function targetOf(files: FileSettings, format: Format): Target {
  const { directory, dbFilename, appendFilename } = files;
  if (format === "rdb") return { format, path: join(directory, dbFilename), texts: new Map() };
  const manifest = manifestOf(files);
  const found = locate(files, format) ?? manifest;
  if (found !== manifest) return { format, path: found, texts: new Map() };
  const folder = dirname(manifest);
  const used = namesIn(folder).map((name) => /\.(\d+)\.(base|incr)\.\w+$/.exec(name)?.[1] ?? 0);
  const sequence = 1 + maxOf(used.map(Number), 0);
  const base = `${appendFilename}.${sequence}.base.rdb`;
  const incremental = `${appendFilename}.${sequence}.incr.aof`;
  const text = formatManifest([
    { name: base, sequence, type: "base" },
    { name: incremental, sequence, type: "incremental" },
  ]);
  const texts = new Map([[join(folder, incremental), ""]]).set(manifest, text);
  return { format, path: join(folder, base), texts };
}
