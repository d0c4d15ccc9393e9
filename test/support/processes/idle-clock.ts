/**
 * A clock that advances only while certain processes have nothing to do. It measures how long they
 * wait, whatever the speed of the machine, and it stops whenever the test itself stalls.
 */
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { type Finished, startKvnode } from "./kvnode-process.ts";

const TICK_MS = 50;

interface Watched {
  readonly pid: number;
}

export class IdleClock implements Disposable {
  nowMs = 0;
  readonly #directory = mkdtempSync(join(tmpdir(), "kvnode-clock-"));
  readonly #env = {
    BUN_OPTIONS: `--preload ${join(import.meta.dir, "idle-clock-preload.ts")}`,
    TEST_CLOCK_FILE: join(this.#directory, "time"),
  };
  readonly #processes: Watched[];
  readonly #timer: Timer;

  constructor(processes: readonly Watched[]) {
    this.#processes = [...processes];
    this.#timer = setInterval(() => {
      if (this.#processes.some(({ pid }) => isBusy(pid))) return;
      this.nowMs += TICK_MS;
      appendFileSync(this.#env.TEST_CLOCK_FILE, Buffer.alloc(TICK_MS));
    }, TICK_MS);
  }

  /** Runs a command that measures its timeouts on this clock, which also stops while it is busy. */
  run(args: readonly string[]): Promise<Finished> {
    const command = startKvnode(args, { env: this.#env });
    this.#processes.push(command);
    return command.finished;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    rmSync(this.#directory, { recursive: true });
  }
}

/** Whether the process runs, or waits for a CPU or a disk. Only Linux reports that. */
function isBusy(pid: number): boolean {
  return /\) [RD] /.test(attempt(() => readFileSync(`/proc/${pid}/stat`, "utf8")) ?? "");
}
