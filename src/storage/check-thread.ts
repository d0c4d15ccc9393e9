/**
 * Runs SQLite's integrity check in another thread. The check is one call that takes about two
 * seconds per million keys, and the node must answer health checks meanwhile.
 */
import { rewriteWal } from "./wal.ts";

/** It is text, so that it needs no entry point of its own in the executable or the npm package. */
const PROGRAM = `
import { Database } from "bun:sqlite";
self.onmessage = ({ data: path }) => {
  const database = new Database(path, { readwrite: true, create: false });
  let verdict;
  try {
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    verdict = database.query("PRAGMA integrity_check(1)").values()[0][0];
  } finally {
    database.close(true);
  }
  postMessage(verdict === "ok");
};`;

/**
 * Resolves to false if the file is damaged or could not be checked; `openDatabase` then finds the
 * reason. No other connection to the file may be open. Rejects as soon as `signal` aborts.
 */
export async function passesCheck(path: string, signal: AbortSignal): Promise<boolean> {
  // Closing a connection copies the WAL into the database.
  rewriteWal(path);
  const url = URL.createObjectURL(new Blob([PROGRAM], { type: "text/javascript" }));
  const thread = new Worker(url);
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const abort = () => {
    // The check can't be interrupted, and the runtime waits for its thread unless told to exit.
    thread.unref();
    process.once("beforeExit", (code) => process.exit(code));
    reject(signal.reason);
  };
  signal.addEventListener("abort", abort);
  thread.addEventListener("message", ({ data }) => resolve(data === true));
  thread.addEventListener("error", () => resolve(false));
  thread.postMessage(path);
  try {
    return await promise;
  } finally {
    signal.removeEventListener("abort", abort);
    if (!signal.aborted) thread.terminate();
    URL.revokeObjectURL(url);
  }
}
