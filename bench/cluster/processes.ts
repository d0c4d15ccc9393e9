/** The named processes of one system under test. They are killed when this process exits. */
import { mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { BenchError } from "../runner/bench-error.ts";

const STOP_MS_MAX = 4_000;
const POLL_MS = 20;
/** Makes a child exit with this process, even if this process is killed. */
export const EXIT_WITH_PARENT = Bun.which("setpriv")
  ? ["setpriv", "--pdeathsig", "KILL", "--"]
  : [];

interface NodeProcess {
  readonly name: string;
  readonly process: Bun.Subprocess;
  readonly log: string;
}

export interface WaitOptions {
  readonly msMax?: number;
  readonly everyMs?: number;
  /** Describes the current state for the timeout message. */
  readonly instead?: () => string;
}

export class Processes {
  readonly #logDirectory: string;
  readonly #running = new Map<string, NodeProcess>();
  readonly #starts = new Map<string, number>();
  readonly [Symbol.asyncDispose] = () => this.stop();
  readonly #killAll = () => {
    for (const { process: child } of this.#running.values()) child.kill("SIGKILL");
  };

  constructor(logDirectory: string) {
    this.#logDirectory = logDirectory;
    process.on("exit", this.#killAll);
  }

  /** Logs to NAME.log. The child inherits only PATH, so that the shell cannot affect it. */
  start(name: string, command: readonly string[], environment = {}): void {
    mkdirSync(this.#logDirectory, { recursive: true });
    const log = join(this.#logDirectory, `${name}.log`);
    const starts = this.#starts.get(name) ?? 0;
    this.#starts.set(name, starts + 1);
    // A restart must not overwrite the log of the previous process.
    if (starts > 0) renameSync(log, `${log}.${starts}`);
    const child = Bun.spawn([...EXIT_WITH_PARENT, ...command], {
      env: { PATH: process.env.PATH ?? "", ...environment },
      stdin: "pipe",
      stdout: Bun.file(log),
      stderr: Bun.file(`${log}.stderr`),
      // Ctrl-C must not reach the child before the results are written.
      detached: true,
    });
    this.#running.set(name, { name, process: child, log });
  }

  /** In start order. */
  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  idOf(name: string): number {
    const node = this.#running.get(name);
    if (node === undefined) throw new BenchError(`There is no process ${name}.`);
    return node.process.pid;
  }

  signal(name: string, signal: "SIGSTOP" | "SIGCONT"): void {
    this.#running.get(name)?.process.kill(signal);
  }

  /** Sends SIGKILL to all at once and waits for them to exit. */
  async kill(names: readonly string[]): Promise<void> {
    const nodes = this.#forget(names);
    for (const node of nodes) node.process.kill("SIGKILL");
    await Promise.all(nodes.map((node) => node.process.exited));
  }

  /** Sends SIGTERM and waits for them to exit; kills those that take too long. */
  async end(names: readonly string[], msMax = STOP_MS_MAX): Promise<void> {
    const nodes = this.#forget(names);
    for (const node of nodes) node.process.kill("SIGTERM");
    const late = setTimeout(() => {
      for (const node of nodes) node.process.kill("SIGKILL");
    }, msMax);
    await Promise.all(nodes.map((node) => node.process.exited));
    clearTimeout(late);
  }

  async stop(): Promise<void> {
    await this.kill(this.names);
    process.off("exit", this.#killAll);
  }

  /** Throws BenchError with the process's error message if one has exited unexpectedly. */
  async check(): Promise<void> {
    const ended = [...this.#running.values()].find(
      ({ process: { exitCode, signalCode } }) => exitCode !== null || signalCode !== null,
    );
    if (ended === undefined) return;
    const { name, log } = ended;
    throw new BenchError(`Node ${name} has exited: ${await exitReason(ended)} See ${log}`);
  }

  /** Polls until the condition holds; throws BenchError on timeout or if a process exits. */
  async until(
    what: string,
    condition: () => Promise<boolean>,
    options: WaitOptions = {},
  ): Promise<void> {
    const { msMax = 30_000, everyMs = POLL_MS, instead } = options;
    const deadline = performance.now() + msMax;
    while (!(await condition().catch(() => false))) {
      await this.check();
      if (performance.now() > deadline) {
        const timeout = `Timed out after ${msMax / 1000} s waiting for ${what}.`;
        const state = instead === undefined ? "" : ` Current state: ${instead()}.`;
        throw new BenchError(`${timeout}${state} See ${this.#logDirectory}.`);
      }
      await Bun.sleep(everyMs);
    }
  }

  #forget(names: readonly string[]): NodeProcess[] {
    const nodes = names.flatMap((name) => this.#running.get(name) ?? []);
    for (const name of names) this.#running.delete(name);
    return nodes;
  }
}

async function exitReason(node: NodeProcess): Promise<string> {
  if (node.process.signalCode !== null) return `${node.process.signalCode}.`;
  const texts = await Promise.all(
    [`${node.log}.stderr`, node.log].map(async (path) => (await Bun.file(path).text()).trim()),
  );
  const lines = texts.flatMap((text) => text.split("\n")).filter((line) => line !== "");
  return lines[0] ?? `no output (exit code ${node.process.exitCode}).`;
}
