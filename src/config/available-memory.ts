/** Finds out how much memory this process may use, for the default of MAX_MEMORY. */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";

export interface AvailableMemory {
  readonly bytes: number;
  readonly source: "the cgroup limit" | "physical memory";
}

/** Returns the lowest limit of this process's cgroup and its ancestors, or else physical memory. */
export function availableMemory(root = "/", physicalBytes = totalmem()): AvailableMemory {
  const limits = limitFiles(root).map((file) => Number.parseInt(read(root, file), 10));
  // Without a limit, version 2 says "max" and version 1 has a huge number.
  const bytes = limits.reduce(
    (low, limit) => (limit > 0 ? Math.min(low, limit) : low),
    physicalBytes,
  );
  return { bytes, source: bytes < physicalBytes ? "the cgroup limit" : "physical memory" };
}

/**
 * The files that may hold a limit, from the process's own cgroup up to the mount point. In a
 * container, the mount point is often the cgroup itself, and the deeper paths do not exist.
 */
function limitFiles(root: string): string[] {
  return read(root, "/proc/self/cgroup")
    .split("\n")
    .flatMap((line) => {
      const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
      if (controllers === undefined || path === undefined) return [];
      if (controllers === "") return ancestors(path).map((at) => `/sys/fs/cgroup${at}/memory.max`);
      if (!controllers.split(",").includes("memory")) return [];
      return ancestors(path).map((at) => `/sys/fs/cgroup/memory${at}/memory.limit_in_bytes`);
    });
}

function ancestors(path: string): string[] {
  return path === "/" ? [path] : [path, ...ancestors(posix.dirname(path))];
}

/** Returns "" for a file that is missing, as all of them are on other systems than Linux. */
function read(root: string, file: string): string {
  try {
    return readFileSync(posix.join(root, file), "utf8");
  } catch {
    return "";
  }
}
