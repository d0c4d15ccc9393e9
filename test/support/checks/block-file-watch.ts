/** Notices block files in a data directory, however briefly they exist. */
import { mkdirSync, watch } from "node:fs";

export function watchBlockFiles(directory: string) {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const files = { appeared: false, [Symbol.dispose]: () => watcher.close() };
  const watcher = watch(directory, (_, name) => {
    if (!/^kvnode\.snapshot-\d+$/.test(name ?? "")) return;
    files.appeared = true;
    watcher.close();
  });
  return files;
}
