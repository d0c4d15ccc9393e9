/** Directories that are removed when the test file ends. */
import { afterAll } from "bun:test";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A tmpfs if the system has one, so that tests with many fsyncs do not wait for a disk. */
export const FAST_ROOT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

/** Returns a function that creates empty directories. Call it once, outside of a test. */
export function temporaryDirectories(root = tmpdir()): () => string {
  const made: string[] = [];
  afterAll(() => {
    for (const directory of made) rmSync(directory, { recursive: true, force: true });
  });
  return () => {
    const directory = mkdtempSync(join(root, "kvnode-test-"));
    made.push(directory);
    return directory;
  };
}
