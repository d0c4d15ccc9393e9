/** What Ctrl-C, SIGTERM and SIGHUP do. */
import { rmSync } from "node:fs";

/** 128 and the number of SIGINT, as shells have it. */
export const EXIT_INTERRUPTED = 130;

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** A node that was killed just now may still have a file open. */
const REMOVE_TRIES = 5;

/** Aborted by them; the measurement then ends by itself, and what it has is written. */
export function endOnSignals(): AbortSignal {
  const ending = new AbortController();
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (!ending.signal.aborted) console.error("\nStopping and saving the results so far…");
      ending.abort();
    });
  }
  return ending.signal;
}

/** They end this process at once; its nodes end with it, and then these directories. */
export function exitOnSignals(directories: readonly string[]): void {
  const remove = () => {
    for (const directory of directories) {
      rmSync(directory, { recursive: true, force: true, maxRetries: REMOVE_TRIES });
    }
  };
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      // Behind the listeners that kill the nodes.
      process.on("exit", remove);
      process.exit(EXIT_INTERRUPTED);
    });
  }
}
