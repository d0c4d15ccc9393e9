/**
 * The processes of one system under test: the `Nodes` of the tests, with log files. They are killed
 * when this process exits.
 */
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { join, resolve } from "node:path";
import { SETTINGS, settingNames } from "#server/config/table.ts";
import { STOP_WITH_STDIN } from "#tools/cli/parent.ts";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { HOST } from "../../test/support/processes/free-port.ts";
import {
  type Finished,
  KVNODE_COMMAND,
  startKvnode,
} from "../../test/support/processes/kvnode-process.ts";
import { type Env, Nodes } from "../../test/support/processes/nodes.ts";
import { type WaitOptions, waitUntil } from "../../test/support/runner/wait-until.ts";
import { BenchError } from "../runner/bench-error.ts";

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

export class Processes extends Nodes {
  readonly #logDirectory: string;
  readonly #starts = new Map<string, number>();
  readonly #killAll = () => {
    for (const name of this.names) this.processOf(name).kill("SIGKILL");
  };

  constructor(logDirectory: string) {
    super();
    this.#logDirectory = logDirectory;
    process.on("exit", this.#killAll);
  }

  /** Starts any program, which logs to NAME.log. */
  startProgram(name: string, words: readonly string[], env: Env = {}): void {
    mkdirSync(this.#logDirectory, { recursive: true });
    const logFile = join(this.#logDirectory, `${name}.log`);
    const starts = this.#starts.get(name) ?? 0;
    this.#starts.set(name, starts + 1);
    // A restart must not overwrite the log of the previous process.
    if (starts > 0) renameSync(logFile, `${logFile}.${starts}`);
    // Ctrl-C must not reach the child before the results are written.
    const launch = { env, logFile, cwd: process.cwd(), detached: true };
    this.add(name, startKvnode(words, { ...launch, command: EXIT_WITH_PARENT }));
  }

  /** Starts a node with only these settings. */
  startNode(name: string, settings: Env, executable?: string): void {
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
    this.startProgram(name, [...words, "serve"], env);
  }

  /** Kills those that take too long. */
  override async end(names: readonly string[], signal?: NodeJS.Signals): Promise<Finished[]> {
    const late = setTimeout(() => void super.end(names, "SIGKILL"), STOP_MS_MAX);
    return await super.end(names, signal).finally(() => clearTimeout(late));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    process.off("exit", this.#killAll);
  }

  /** Throws BenchError with the process's error message if one has exited unexpectedly. */
  check(): void {
    for (const name of this.names) {
      const end = this.processOf(name).ended();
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
}
