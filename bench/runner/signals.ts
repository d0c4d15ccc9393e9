/** Handles Ctrl-C, SIGTERM and SIGHUP. */
import { rmSync } from "node:fs";

/** 128 + SIGINT, as in shells. */
export const EXIT_INTERRUPTED = 130;

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** A node that was killed just now may still have a file open. */
const REMOVE_TRIES = 5;

/** The signals abort the benchmark, which then writes the results that it has. */
export function abortOnSignals(): AbortSignal {
  const ending = new AbortController();
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (!ending.signal.aborted) console.error("\nStopping and saving the results so far…");
      ending.abort();
    });
  }
  return ending.signal;
}

/** The signals exit this process immediately, kill its nodes and remove these directories. */
export function exitOnSignals(directories: readonly string[]): void {
  const remove = () => {
    for (const directory of directories) {
      rmSync(directory, { recursive: true, force: true, maxRetries: REMOVE_TRIES });
    }
  };
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      // Registered late, so that it runs after the listeners that kill the nodes.
      process.on("exit", remove);
      process.exit(EXIT_INTERRUPTED);
    });
  }
}
