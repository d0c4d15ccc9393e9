/** How the guard starts commands and keeps track of them, on any system. */
import { closeSync, openSync, readSync } from "node:fs";
import { resolve } from "node:path";
import type { Launch } from "./messages.ts";
import { listProcesses, type ProcessEntry, treesOf } from "./process-tree.ts";

export interface Started {
  readonly pid: number;
  /** Its exit code, or 128 plus the number of the signal that ended it. */
  readonly exited: Promise<number>;
}

export interface Launcher {
  /**
   * Starts a command: at a terminal in kvnode's process group, otherwise in its own. Throws an
   * error with an errno name as its `code` on failure.
   */
  start(launch: Launch): Started;
  /** The processes that the commands have started and that still run, parents first. */
  processes(): readonly ProcessEntry[];
  /** Whether none of them is left. */
  isEmpty(): boolean;
}

/** `stdio` for `Bun.spawn` after the standard streams: each descriptor keeps its number. */
export function extraStdio(descriptors: readonly number[]): (number | "ignore")[] {
  const length = descriptors.reduce((highest, fd) => Math.max(highest, fd), 2) - 2;
  return Array.from({ length }, (_, index) =>
    descriptors.includes(index + 3) ? index + 3 : "ignore",
  );
}

/**
 * Uses the runtime alone. Orphans go to init, so it finds only the command's descendants, the
 * members of its own process group, and the processes that it has seen before.
 */
export class PortableLauncher implements Launcher {
  readonly #list: () => ProcessEntry[];
  #command: Bun.Subprocess | undefined;
  #seen = new Set<number>();

  constructor(list = listProcesses) {
    this.#list = list;
  }

  start({ file, words, environment, input, inherited }: Launch): Started {
    const [argv0 = file, ...args] = words;
    const isScript = lacksInterpreter(file);
    const stdin = input === undefined ? "inherit" : new Blob([input]);
    this.#command = Bun.spawn([...(isScript ? ["/bin/sh", file] : [resolve(file)]), ...args], {
      ...(isScript || process.platform === "win32" ? {} : { argv0 }),
      env: Object.fromEntries(environment.map(toVariable)),
      stdio: [stdin, "inherit", "inherit", ...extraStdio(inherited.descriptors)],
      detached: !inherited.hasTerminal,
    });
    return this.#command;
  }

  processes(): readonly ProcessEntry[] {
    const command = this.#command;
    if (command === undefined) return [];
    if (process.platform === "win32") {
      const runs = command.exitCode === null && command.signalCode === null;
      return runs ? [{ pid: command.pid, parent: process.pid, group: 0 }] : [];
    }
    const found = treesOf(
      this.#list(),
      ({ pid, parent, group }) =>
        parent === process.pid || group === command.pid || this.#seen.has(pid),
    );
    this.#seen = new Set(found.map(({ pid }) => pid));
    return found;
  }

  isEmpty(): boolean {
    return this.processes().length === 0;
  }
}

function toVariable(entry: string): [string, string] {
  const text = Buffer.from(entry, "latin1").toString();
  // Windows has names that begin with "=".
  const at = text.indexOf("=", 1);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** Whether it is a text file without `#!`, which shells run with /bin/sh. */
function lacksInterpreter(file: string): boolean {
  if (process.platform === "win32") return false;
  try {
    const fd = openSync(file, "r");
    using _ = { [Symbol.dispose]: () => closeSync(fd) };
    const buffer = Buffer.alloc(80);
    const start = buffer.toString("latin1", 0, readSync(fd, buffer));
    return !start.startsWith("#!") && !start.includes("\0");
  } catch {
    return false;
  }
}
