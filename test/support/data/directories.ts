/** Fills and copies directories. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Writes each text to its relative path, creating folders as needed. Returns `directory`. */
export function withFiles(directory: string, files: Record<string, string>): string {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

/** Returns `copy`. */
export function copyDirectory(directory: string, copy: string): string {
  cpSync(directory, copy, { recursive: true });
  return copy;
}
