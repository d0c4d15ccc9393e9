/**
 * One process for each cluster client, with its default options. It gets the ports as arguments,
 * writes every 10 ms, and prints `ok` and the Unix time in milliseconds, or `error` and the reason.
 */
import { join } from "node:path";
import { type KvnodeProcess, startKvnode } from "../../test/support/processes/kvnode-process.ts";
import { waitUntil } from "../../test/support/runner/wait-until.ts";
import { EXIT_WITH_PARENT } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";

const pathOf = (file: string) => join(import.meta.dir, "clients", file);
const inBun = (library: string) => [process.execPath, pathOf("writer.ts"), library];
const inPhp = (library: string) => ["php", pathOf("writer.php"), library];

export const COMMANDS = {
  ioredis: inBun("ioredis"),
  bullmq: inBun("bullmq"),
  "node-redis": inBun("node-redis"),
  "redis-py": [process.env.TEST_PYTHON ?? "python3", pathOf("writer.py")],
  phpredis: inPhp("phpredis"),
  predis: inPhp("predis"),
  "redirected-only": inBun("redirected-only"),
};

/** The benchmark fails if a client does not write for this long. */
const PAUSE_MS_MAX = 20_000;

export class Writer implements Disposable {
  readonly name: string;
  readonly #process: KvnodeProcess;

  constructor(name: string, command: readonly string[], ports: readonly number[]) {
    this.name = name;
    this.#process = startKvnode(ports.map(String), { command: [...EXIT_WITH_PARENT, ...command] });
  }

  /** Waits for a write after `atMs`. `when` names that moment in the error. */
  async untilWritten(atMs: number, when: string): Promise<void> {
    const hasWritten = () => timeOf(this.#lines().at(-1)) > atMs;
    await waitUntil(hasWritten, { timeoutMs: PAUSE_MS_MAX }).catch(() => {
      const said = this.#process.stderr().trim() || this.#lines().at(-1);
      throw new BenchError(`${this.name} does not write ${when}; its last output is: ${said}`);
    });
  }

  /** The longest pause and the errors, from the last write before `sinceMs`. */
  pauseSince(sinceMs: number) {
    const lines = this.#lines();
    const first = lines.findLastIndex((line) => timeOf(line) <= sinceMs);
    const during = lines.slice(Math.max(0, first));
    const times = during.map(timeOf).filter(Number.isFinite);
    const pauseMs = Math.max(...times.map((atMs, index) => atMs - (times[index - 1] ?? atMs)));
    return { pauseMs, errors: during.filter((line) => line.startsWith("error")) };
  }

  [Symbol.dispose](): void {
    this.#process.kill("SIGKILL");
  }

  #lines(): string[] {
    return this.#process.stdout().split("\n").slice(0, -1);
  }
}

/** NaN unless the line reports a write. */
function timeOf(line = ""): number {
  return Number(/^ok (\d+)$/.exec(line)?.[1]);
}
