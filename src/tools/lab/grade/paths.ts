/** Compares and resolves the paths of submissions. */
import { realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { attempt } from "#base/attempt.ts";

/** A folder counts as inside itself. Links are not followed. */
export function isInside(path: string, folder: string): boolean {
  const way = relative(folder, path);
  return way.split(sep)[0] !== ".." && !isAbsolute(way);
}

/** The folder itself, or that of a Compose file, without symbolic links. */
export function folderOf(path: string): string {
  return isFile(path) ? dirname(realPath(path)) : realPath(path);
}

export function realPath(path: string): string {
  return attempt(() => realpathSync(path)) ?? resolve(path);
}

export function isFile(path: string): boolean {
  return attempt(() => !statSync(path).isDirectory()) ?? false;
}
