/** Schedules in which a block file has the data of a follower, or is about to. */
import type { DiskWithFiles } from "../bulk/disk-with-files.ts";
import type { LogHost, LogPace } from "../bulk/log.ts";
import { filled } from "./flushes.ts";
import type { Stage } from "./stage.ts";

/** Node 2 is rebuilt, and has k0 only in its file. */
function fillFile(stage: Stage): DiskWithFiles {
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.wipe(2);
  const disk = stage.at(2).disk as DiskWithFiles;
  disk.refusesRows = true;
  stage.until("2 has a file", () => disk.hasAdoptedFile);
  return disk;
}

export function powerFails(stage: Stage): void {
  fillFile(stage);
  stage.at(2).kill("machine");
}

export function purgedFromFile(stage: Stage): void {
  const disk = fillFile(stage);
  stage.until("the key is deleted", stage.ask(0, "delete", "k0"));
  stage.until("2 has purged the tombstone", () => disk.read("k0") === undefined);
  stage.kill(2);
}

/** Each commit ends its span, if it can, and completes the files of that span. */
const PACE = { spanCommits: 1, stepBytesMax: 1e9, syncMs: 1, calmMs: 60_000, troubleShare: 0 };

/** Lets a node checkpoint into files, until it restarts. */
function useFiles(stage: Stage, slot: number, pace: Partial<LogPace> = {}): DiskWithFiles {
  const disk = stage.at(slot).disk as DiskWithFiles;
  (disk.logHost as LogHost).pace = { ...PACE, ...pace };
  return disk;
}

function write(stage: Stage, key: string): void {
  stage.until("the write is acknowledged", stage.ask(0, "write", key));
}

function writeUntil(stage: Stage, holds: () => boolean, key = "k1"): void {
  for (let writes = 0; writes < 100 && !holds(); writes++) write(stage, key);
}

/** Keys that were deleted leave enough low record numbers free for compaction to use. */
export function renumberedInWalk(stage: Stage): void {
  const keys = Array.from({ length: 32 }, (_, at) => `k${at}`);
  for (const key of keys) write(stage, key);
  for (const key of keys.slice(0, 26)) {
    stage.until("the key is deleted", stage.ask(0, "delete", key));
  }
  const disk = useFiles(stage, 2, { stepBytesMax: 200 });
  stage.until("2 has purged the tombstones", () => disk.read("k25") === undefined);
  writeUntil(stage, () => disk.hasAdoptedFile, "k26");
  stage.kill(2);
}

/** A single node replaces its state with the survivors of the flush, as if by a snapshot. */
export function flushInCheckpoint(stage: Stage): void {
  const { run } = filled(stage);
  const disk = useFiles(stage, 0, { syncMs: 500 });
  writeUntil(stage, () => disk.isCheckpointing);
  run(0, "sweep");
  stage.pass(1_000);
  write(stage, "k1");
  stage.kill(0);
}

export function rowsInCheckpoint(stage: Stage): void {
  write(stage, "k0");
  const disk = useFiles(stage, 2);
  writeUntil(stage, () => disk.hasAdoptedFile);
  useFiles(stage, 2, { syncMs: 500 });
  // The first of these may still adopt files whose sync was quick.
  for (const key of ["k1", "k2"]) write(stage, key);
  writeUntil(stage, () => disk.isCheckpointing);
  stage.pass(1_000);
  write(stage, "k1");
  stage.kill(2);
}
