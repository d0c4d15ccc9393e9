/**
 * The named processes of one system under test, on the launcher of the tests. They are killed when
 * this process exits.
 */
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { join, resolve } from "node:path";
import { SETTINGS, settingNames } from "#server/config/table.ts";
import { STOP_WITH_STDIN } from "#tools/cli/parent.ts";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { HOST } from "../../test/support/processes/free-port.ts";
import {
  KVNODE_COMMAND,
  type KvnodeProcess,
  startKvnode,
  stopAll,
} from "../../test/support/processes/kvnode-process.ts";
import { type WaitOptions, waitUntil } from "../../test/support/runner/wait-until.ts";
import { BenchError } from "../runner/bench-error.ts";

type Environment = Readonly<Record<string, string>>;

const EXECUTABLE = resolve(import.meta.dir, "../../dist/kvnode");
/** Fixed, because it is the precision of every time that ends with a wait. */
const POLL_MS = 20;
/** A node may write a large image or a profile before it exits. */
const STOP_MS_MAX = 60_000;
/** Makes a child exit with this process, even if this process is killed. */
export const EXIT_WITH_PARENT = Bun.which("setpriv")
  ? ["setpriv", "--pdeathsig", "KILL", "--"]
  : [];

/** Uses KVNODE_BINARY if it is set, then the built executable, then the sources. */
export function nodeCommand(): { words: readonly string[]; name: string } {
  const named = process.env.KVNODE_BINARY;
  if (named) return { words: KVNODE_COMMAND, name: named };
  if (existsSync(EXECUTABLE)) return { words: [EXECUTABLE], name: "dist/kvnode" };
  return { words: KVNODE_COMMAND, name: "bun src/main.ts (not compiled)" };
}

export class Processes {
  readonly #logDirectory: string;
  readonly #running = new Map<string, KvnodeProcess>();
  readonly #starts = new Map<string, number>();
  readonly [Symbol.asyncDispose] = () => this.stop();
  readonly #killAll = () => {
    for (const child of this.#running.values()) child.kill("SIGKILL");
  };

  constructor(logDirectory: string) {
    this.#logDirectory = logDirectory;
    process.on("exit", this.#killAll);
  }

  /** Starts any program, which logs to NAME.log. */
  start(name: string, words: readonly string[], env: Environment = {}): void {
    mkdirSync(this.#logDirectory, { recursive: true });
    const logFile = join(this.#logDirectory, `${name}.log`);
    const starts = this.#starts.get(name) ?? 0;
    this.#starts.set(name, starts + 1);
    // A restart must not overwrite the log of the previous process.
    if (starts > 0) renameSync(logFile, `${logFile}.${starts}`);
    // Ctrl-C must not reach the child before the results are written.
    const launch = { env, logFile, cwd: process.cwd(), detached: true };
    this.#running.set(name, startKvnode(words, { ...launch, command: EXIT_WITH_PARENT }));
  }

  /** Starts a node with only these settings. */
  startNode(name: string, settings: Environment, executable?: string): void {
    const inherited = { ...process.env } as Record<string, string>;
    // A setting in the caller's shell must not change what is measured.
    for (const setting of settingNames()) {
      for (const each of [setting, ...SETTINGS[setting].aliases]) delete inherited[each];
    }
    const own = { HOST, NODE_ID: name, LOG_LEVEL: "warn", LOG_FORMAT: "json" };
    const words = executable === undefined ? nodeCommand().words : [resolve(executable)];
    // The node stops when its standard input closes, even if this process is killed.
    const env = {
      ...RUNTIME_ENVIRONMENT,
      ...inherited,
      ...own,
      ...settings,
      [STOP_WITH_STDIN]: "1",
    };
    this.start(name, [...words, "serve"], env);
  }

  /** In start order. */
  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  idOf(name: string): number {
    const child = this.#running.get(name);
    if (child === undefined) throw new BenchError(`There is no process ${name}.`);
    return child.pid;
  }

  signal(name: string, signal: "SIGSTOP" | "SIGCONT"): void {
    this.#running.get(name)?.kill(signal);
  }

  /** Sends SIGKILL to all at once and waits for them to exit. */
  async kill(names: readonly string[]): Promise<void> {
    await stopAll(this.#forget(names), "SIGKILL");
  }

  /** Sends SIGTERM and waits for them to exit; kills those that take too long. */
  async end(names: readonly string[]): Promise<void> {
    const children = this.#forget(names);
    const late = setTimeout(() => void stopAll(children, "SIGKILL"), STOP_MS_MAX);
    await stopAll(children);
    clearTimeout(late);
  }

  async stop(): Promise<void> {
    await this.kill(this.names);
    process.off("exit", this.#killAll);
  }

  /** Throws BenchError with the process's error message if one has exited unexpectedly. */
  check(): void {
    for (const [name, child] of this.#running) {
      const end = child.ended();
      if (end === undefined) continue;
      const [reason] = `${end.stderr}\n${end.stdout}`.trim().split("\n");
      const log = join(this.#logDirectory, `${name}.log`);
      throw new BenchError(`Node ${name} has exited with ${end.code}; see ${log}. ${reason}`);
    }
  }

  /** Like `waitUntil`, but throws BenchError on timeout, and at once if a process exits. */
  async until<Found>(what: string, condition: () => Promise<Found>, options?: WaitOptions) {
    try {
      const check = () => this.check();
      return await waitUntil(condition, { what, intervalMs: POLL_MS, check, ...options });
    } catch (error) {
      if (error instanceof BenchError) throw error;
      throw new BenchError(`The benchmark ${(error as Error).message}. See ${this.#logDirectory}.`);
    }
  }

  #forget(names: readonly string[]): KvnodeProcess[] {
    const children = names.flatMap((name) => this.#running.get(name) ?? []);
    for (const name of names) this.#running.delete(name);
    return children;
  }
}
