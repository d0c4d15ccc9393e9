/**
 * Preload this to run kvnode with a disk that can be slowed down. While the file that SLOW_FILE
 * names exists, every synced write and every fsync blocks for the number of milliseconds in it.
 */
import { existsSync, readFileSync } from "node:fs";
import { interceptSystemCalls } from "../../unit/core/storage/emulated-disk/system-calls.ts";

const file = process.env.SLOW_FILE ?? "";
const failure = interceptSystemCalls({
  wrote() {},
  sync() {
    if (existsSync(file)) Bun.sleepSync(Number(readFileSync(file, "utf8")));
    return true;
  },
});
if (typeof failure === "string") throw new Error(`the disk can't be slowed down: ${failure}`);
