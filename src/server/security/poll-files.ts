/**
 * Reloads files that may change while a node runs. Polling, unlike watching, also detects a swapped
 * symbolic link (Kubernetes, certbot) and works on every file system.
 */

import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Owner } from "#base/scheduling/owner.ts";

const POLL_INTERVAL_MS = 250;

/** A file's contents, or the error code if it can't be read. */
export type FileText = string | { readonly unreadable: string };

/**
 * Calls `load` with the files' contents immediately, and again after each change that is stable for
 * two polls. This usually avoids loading a half-written file, or only one file of a pair.
 */
export function pollFiles(
  clock: Owner,
  paths: readonly string[],
  load: (texts: readonly FileText[]) => void,
): void {
  let loaded = paths.map(readNow);
  let seen = loaded;
  load(loaded);
  const check = async () => {
    const texts = await Promise.all(paths.map((path) => readFile(path, "utf8").catch(unreadable)));
    if (clock.hasEnded) return;
    // Running out of file descriptors says nothing about the files.
    const isKnown = texts.every((text) => typeof text === "string" || text.unreadable !== "EMFILE");
    if (isKnown && Bun.deepEquals(texts, seen) && !Bun.deepEquals(texts, loaded)) {
      loaded = texts;
      load(texts);
    }
    seen = texts;
    checkLater();
  };
  const checkLater = () => clock.after(POLL_INTERVAL_MS, () => void check());
  checkLater();
}

function readNow(path: string): FileText {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    return unreadable(error);
  }
}

function unreadable(error: unknown): FileText {
  return { unreadable: String((error as NodeJS.ErrnoException).code) };
}
