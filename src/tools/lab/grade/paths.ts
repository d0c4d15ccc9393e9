/** Compares paths as they are written, without following links. */
import { isAbsolute, relative, sep } from "node:path";

/** A folder counts as inside itself. */
export function isInside(path: string, folder: string): boolean {
  const way = relative(folder, path);
  return way.split(sep)[0] !== ".." && !isAbsolute(way);
}
