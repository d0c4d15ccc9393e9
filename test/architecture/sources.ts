/** Finds lines in the project's files. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "../..");

export function filesIn(folder: string, pattern = "**/*.{ts,tsx,mjs,cjs}"): string[] {
  return [...new Bun.Glob(pattern).scanSync(join(ROOT, folder))].map((name) => join(folder, name));
}

export function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** Returns `file:line: text` for each line that matches, optionally ignoring comments. */
export function linesWhere(files: string[], picks: (line: string) => boolean, withComments = true) {
  return files.flatMap((file) => {
    const text = withComments ? read(file) : withoutComments(read(file));
    return text.split("\n").flatMap((line, index) => {
      return picks(line) ? [`${file}:${index + 1}: ${line.trim()}`] : [];
    });
  });
}

export function withoutComments(text: string): string {
  const blank = (comment: string) => comment.replace(/[^\n]/g, " ");
  return text.replace(/\/\*[\s\S]*?\*\//g, blank).replace(/(^|\s)\/\/.*/g, blank);
}
