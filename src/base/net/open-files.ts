/**
 * Divides the process's file descriptors between clients and the node itself. The system always
 * assigns the lowest free number, so a high one shows that few are left.
 */
import { closeSync, openSync, readFileSync, statSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { devNull } from "node:os";
import { attempt } from "../attempt.ts";

/** The process's limit on file descriptors. Infinite if the OS does not report it. */
export const FILES_MAX = readLimit();
/** The descriptors that are kept for links between nodes, storage and monitoring. */
const OWN_FILES = Math.min(256, Math.floor(FILES_MAX / 2));
/** The descriptors for client connections, on the HTTP and Redis ports together. */
export const CLIENT_FILES = FILES_MAX - OWN_FILES;
/** No client connection may keep a descriptor with this number or a higher one. */
export const FIRST_RESERVED = FILES_MAX - Math.ceil(OWN_FILES / 2);

const SPARES = 8;
const spares: number[] = [];

/**
 * Opens a few spare file descriptors, because a burst of connections can use up all others.
 * `openFile` closes a spare when it needs a descriptor.
 */
export function holdSpareFiles(): void {
  try {
    while (spares.length < SPARES) spares.push(openSync(devNull, "r"));
  } catch {
    // No descriptor is free now. The next call tries again.
  }
}

/**
 * Like `openSync`, but uses a spare descriptor if the process has run out. It is for files without
 * which a commit would fail.
 */
export function openFile(path: string, flags: string | number, mode?: number): number {
  try {
    return openSync(path, flags, mode);
  } catch (error) {
    const spare = isOutOfFiles(error) ? spares.pop() : undefined;
    if (spare === undefined) throw error;
    closeSync(spare);
    return openFile(path, flags, mode);
  }
}

/** Returns the number of open file descriptors, or undefined if the OS does not report it. */
export async function countOpenFiles(): Promise<number | undefined> {
  // Since Linux 6.2, the directory's size is its number of entries, which avoids listing it. The
  // call is synchronous, because the asynchronous one would wake another thread.
  const size = attempt(() => statSync("/proc/self/fd").size) ?? 0;
  if (size > 0) return size;
  try {
    return (await readdir("/dev/fd")).length;
  } catch (error) {
    return isOutOfFiles(error) ? FILES_MAX : undefined;
  }
}

/**
 * The resident memory and the heap's size. The runtime opens a file to measure memory, so while no
 * descriptor is free, these functions return their last result.
 */
export const residentBytes = orLast(process.memoryUsage.rss);
export const heapBytes = orLast(() => process.memoryUsage().heapUsed);

function orLast(measure: () => number): () => number {
  let last = 0;
  return () => {
    // Measuring fails if no file descriptor is free.
    last = attempt(measure) ?? last;
    return last;
  };
}

function isOutOfFiles(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "EMFILE";
}

function readLimit(): number {
  const limits = attempt(() => readFileSync("/proc/self/limits", "utf8")) ?? "";
  return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
}
