/**
 * A wall clock that a test moves while real processes run, or between their starts. It uses
 * libfaketime, and leaves their monotonic clock alone.
 */
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { has, hasLinux } from "../runner/needs.ts";
import { FAST_ROOT } from "../runner/temporary-directory.ts";

const SHARED_MEMORY = "/dev/shm";

export function hasMovableClock(): boolean {
  return hasLinux("LD_PRELOAD") && has("faketime");
}

/** The path of the library for programs with threads, which differs between systems. */
function libraryPath(): string {
  const run = Bun.spawnSync(["faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD"]);
  if (!run.success) throw new Error(`Cannot find libfaketime: ${run.stderr}`);
  return run.stdout.toString().trim();
}

/**
 * A killed process leaves the library's shared memory behind. `faketime` fails if it later gets the
 * same process ID.
 */
function removeLeftovers(): void {
  for (const name of readdirSync(SHARED_MEMORY)) {
    const [, pid] = /^(?:sem\.faketime_sem|faketime_shm)_(\d+)$/.exec(name) ?? [];
    if (pid === undefined || existsSync(`/proc/${pid}`)) continue;
    attempt(() => rmSync(join(SHARED_MEMORY, name)));
  }
}

export class MovableClock implements Disposable {
  /** The variables with which a process reads this clock. */
  readonly env: Readonly<Record<string, string>>;
  readonly #directory = mkdtempSync(join(FAST_ROOT, "kvnode-clock-"));
  readonly #file = join(this.#directory, "offset");
  #offsetMs = 0;

  constructor() {
    removeLeftovers();
    this.env = {
      LD_PRELOAD: libraryPath(),
      FAKETIME_TIMESTAMP_FILE: this.#file,
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      FAKETIME_FORCE_MONOTONIC_FIX: "0",
      // A step of a real clock does not change the times of existing files.
      NO_FAKE_STAT: "1",
    };
    this.setOffset(0);
  }

  /** Wraps a command so that it reads this clock. It keeps its process ID. */
  enter(command: readonly string[]): string[] {
    const variables = Object.entries(this.env).map(([name, value]) => `${name}=${value}`);
    return ["env", ...variables, ...command];
  }

  /** The Unix time that the processes read, in milliseconds. */
  now(): number {
    return Date.now() + this.#offsetMs;
  }

  /** The clock keeps running from there. */
  setTo(unixMs: number): void {
    this.setOffset(unixMs - Date.now());
  }

  /** Puts the clock ahead of the machine's, or behind it if the offset is negative. */
  setOffset(offsetMs: number): void {
    this.#offsetMs = offsetMs;
    // A process must never read half a file.
    writeFileSync(`${this.#file}.new`, `${offsetMs < 0 ? "" : "+"}${offsetMs / 1000}\n`);
    renameSync(`${this.#file}.new`, this.#file);
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true });
    removeLeftovers();
  }
}
