/**
 * The file descriptors that this process inherited, as with `3>file` or `<(sort a)`.
 *
 * The runtime marks them close-on-exec like its own, and duplicates stdout and stderr on first use.
 * They can only be told apart before that, so `main.ts` imports this file first.
 */
import { constants, fstatSync, readdirSync } from "node:fs";

const atStart = new Map(listDescriptors().map((fd) => [fd, identify(fd)]));

/** The inherited descriptors above 2. */
export function inheritedDescriptors(): number[] {
  return [...atStart]
    .filter(([fd, file]) => fd > 2 && file !== undefined && file === identify(fd))
    .map(([fd]) => fd);
}

function listDescriptors(): number[] {
  try {
    return readdirSync(process.platform === "linux" ? "/proc/self/fd" : "/dev/fd").map(Number);
  } catch {
    return [];
  }
}

/** Device and inode; undefined if the descriptor is closed or belongs to the event loop. */
function identify(fd: number): string | undefined {
  try {
    const { mode, dev, ino } = fstatSync(fd);
    // epoll and eventfd have no file type, and a kqueue is a FIFO without permissions.
    if ((mode & constants.S_IFMT) === 0 || mode === constants.S_IFIFO) return undefined;
    return `${dev}:${ino}`;
  } catch {
    return undefined;
  }
}
