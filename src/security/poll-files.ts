/**
 * Files that may change while a node runs. They are read again and again instead of watched: that
 * also sees a swapped symbolic link (Kubernetes, certbot) and works on every file system.
 */
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";

const POLL_INTERVAL_MS = 250;

/** A file's text, or the system's code for why there is none. */
export type FileText = string | { readonly unreadable: string };

/**
 * Calls `take` with their texts at once, and again after each change that has stood for two looks:
 * so a file that is being written, or one of two that belong together, is seldom taken.
 */
export function pollFiles(
  paths: readonly string[],
  load: (texts: readonly FileText[]) => void,
): Disposable {
  let loaded = paths.map(readNow);
  let seen = loaded;
  load(loaded);
  let stopped = false;
  const timer = setTimeout(async () => {
    const texts = await Promise.all(paths.map((path) => readFile(path, "utf8").catch(unreadable)));
    if (stopped) return;
    if (Bun.deepEquals(texts, seen) && !Bun.deepEquals(texts, loaded)) {
      loaded = texts;
      load(texts);
    }
    seen = texts;
    timer.refresh();
  }, POLL_INTERVAL_MS).unref();
  return {
    [Symbol.dispose]() {
      stopped = true;
      clearTimeout(timer);
    },
  };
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
