/**
 * Divides the process's file descriptors between clients and the node itself. The system always
 * assigns the lowest free number, so a high one shows that few are left.
 */
import { closeSync, openSync, readFileSync, statSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { devNull } from "node:os";
import { attempt } from "../attempt.ts";

/** Infinite if the OS does not report the limit. */
export const FILES_MAX = readLimit();
/** For links between nodes, storage and monitoring. */
const OWN_FILES = Math.min(256, Math.floor(FILES_MAX / 2));
/** For the connections on both ports together. */
export const CLIENT_FILES = FILES_MAX - OWN_FILES;
/** No client may keep a descriptor from this number on. */
export const FIRST_RESERVED = FILES_MAX - Math.ceil(OWN_FILES / 2);

const SPARES = 8;
const spares: number[] = [];

/** Keeps some descriptors for `openFile`, because a burst of connections can take all others. */
export function holdSpareFiles(): void {
  try {
    while (spares.length < SPARES) spares.push(openSync(devNull, "r"));
  } catch {
    // The next call tries again.
  }
}

/** Like `openSync`, for a file without which a commit would fail. */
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

/** Undefined if the OS does not report it. */
export async function countOpenFiles(): Promise<number | undefined> {
  // Since Linux 6.2, the directory's size is its number of entries, which avoids listing it.
  // The asynchronous call would wake another thread.
  const size = attempt(() => statSync("/proc/self/fd").size) ?? 0;
  if (size > 0) return size;
  try {
    return (await readdir("/dev/fd")).length;
  } catch (error) {
    return isOutOfFiles(error) ? FILES_MAX : undefined;
  }
}

/** The runtime opens a file to measure memory. While it can't, these repeat the last figure. */
export const residentBytes = orLast(process.memoryUsage.rss);
export const heapBytes = orLast(() => process.memoryUsage().heapUsed);

function orLast(measure: () => number): () => number {
  let last = 0;
  return () => {
    // It fails if no descriptor is free.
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
