/**
 * Reads the process's count and limit of open file descriptors from the OS, because the runtime's
 * server does not report how many connections it has.
 */
import { readFileSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";

/** Counts this process's open files and sockets. Undefined if the OS does not report them. */
export async function countOpenFiles(): Promise<number | undefined> {
  try {
    // Since Linux 6.2, the directory's size is its number of entries, which avoids listing it.
    const { size } = await stat("/proc/self/fd");
    if (size > 0) return size;
  } catch {
    // Not Linux.
  }
  try {
    return (await readdir("/dev/fd")).length;
  } catch (error) {
    // Listing a directory needs a file descriptor, and none is left.
    return (error as { code?: string }).code === "EMFILE" ? Number.POSITIVE_INFINITY : undefined;
  }
}

/** Returns the limit on open files. Undefined if the OS does not report it. */
export function openFilesMax(): number | undefined {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    const max = Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1]);
    return Number.isSafeInteger(max) ? max : undefined;
  } catch {
    return undefined;
  }
}
