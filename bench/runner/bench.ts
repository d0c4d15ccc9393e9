/** The context of a running benchmark: its abort signal, directories and progress display. */
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { type Extent, Progress } from "./progress.ts";
import { abortOnSignals, exitOnSignals } from "./signals.ts";

export class Bench {
  /** Aborted by Ctrl-C, SIGTERM and SIGHUP. */
  readonly signal: AbortSignal;
  readonly #command: string;
  readonly #directories: string[] = [];
  #progress: Progress | undefined;

  constructor(command: string, exitsOnSignal: boolean) {
    this.#command = command;
    if (exitsOnSignal) exitOnSignals(this.#directories);
    this.signal = exitsOnSignal ? new AbortController().signal : abortOnSignals();
  }

  /** Separate from the results, which may be committed. */
  get logDirectory(): string {
    return `bench/out/${this.#command.replace("bench:", "")}/logs`;
  }

  /** Creates a directory in `parent` that is removed when the benchmark ends. */
  async makeDirectory(parent: string): Promise<string> {
    await mkdir(parent, { recursive: true });
    const name = `kvnode-${this.#command.replace("bench:", "")}-`;
    const directory = await mkdtemp(join(parent, name));
    this.#directories.push(directory);
    return directory;
  }

  /** Starts a progress display. */
  follow(extent: Extent): Progress {
    this.#progress?.stop();
    this.#progress = new Progress(extent);
    return this.#progress;
  }

  async end(): Promise<void> {
    this.#progress?.stop();
    for (const directory of this.#directories) {
      await rm(directory, { recursive: true, force: true });
    }
  }
}
