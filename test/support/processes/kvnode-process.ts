/**
 * The launcher of tests and benchmarks. It runs real kvnode processes, from the executable that
 * KVNODE_BINARY names or else from the sources, and the servers beside them.
 *
 * Processes that tests leave running are killed after the last test; a script must stop its own.
 */

import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { FileSink, Subprocess } from "bun";
import { attempt } from "#base/attempt.ts";
import type { LinkRule } from "#server/contracts/link-rules.ts";
import { LINK_RULES, STOP_WITH_STDIN } from "#tools/cli/parent.ts";
import { PROGRAM } from "#tools/cli/process.ts";
import { withLag } from "../faults/lagging-follower.ts";
import { type WaitOptions, waitUntil } from "../runner/wait-until.ts";
import { asRedisServer } from "./as-redis-server.ts";
import { inMemory } from "./in-memory.ts";
import { tuningFor } from "./runtime-tuning.ts";

const ROOT = resolve(import.meta.dir, "../../..");

/** The command that starts kvnode. Paths are absolute, because tests run in any directory. */
export const KVNODE_COMMAND: readonly string[] = process.env.KVNODE_BINARY
  ? [resolve(process.env.KVNODE_BINARY)]
  : [process.execPath, resolve(ROOT, "src/main.ts")];

/** Lets a test inject faults into a node's links, as `kvnode cluster` does. */
export const LINK_FAULTS = { [STOP_WITH_STDIN]: "1", [LINK_RULES]: "[]" };

/** Among the settings of `startNode`, this runs the node under `kvnode redis-server`. */
export const AS_REDIS_SERVER = { TEST_REDIS_SERVER: "1" };

/** Printed commands begin with `kvnode`, as for a user who has it on the PATH. */
const AS_INSTALLED = { [PROGRAM]: "kvnode" };

export interface Launch {
  /** Runs another command instead of the kvnode under test. */
  readonly command?: readonly string[];
  /**
   * The whole environment except PATH and HOME, so that the developer's settings do not leak in.
   */
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string | Buffer;
  readonly cwd?: string;
  /**
   * Sends its output to this file, and its errors to the same path with `.stderr`. Unlike a pipe,
   * a file costs this process nothing, and never makes the child wait.
   */
  readonly logFile?: string;
  /** Gives it a process group of its own, which Ctrl-C does not reach. */
  readonly detached?: boolean;
}

export interface Finished {
  /** The exit code, or 128 plus the signal number, as in a shell. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** One running process, with all that it has printed so far. */
export interface KvnodeProcess {
  readonly pid: number;
  stdout(): string;
  stderr(): string;
  kill(signal: NodeJS.Signals): void;
  /** Whether `kill` has sent it SIGSTOP, and no SIGCONT since. */
  isFrozen(): boolean;
  /** Sends the signal, by default SIGTERM, and waits until it has exited. */
  stop(signal?: NodeJS.Signals): Promise<Finished>;
  /** Waits until either of its outputs contains the text. */
  untilPrinted(text: string, timeoutMs?: number): Promise<void>;
  /** Like `waitUntil`, but it fails at once if the process exits. Errors include its output. */
  until<T>(probe: () => T | Promise<T>, options?: WaitOptions): Promise<NonNullable<T>>;
  /** For a node that was started with LINK_FAULTS. */
  setLinkRules(rules: readonly LinkRule[]): void;
  /** Resolves when it has exited and its output is complete. */
  readonly finished: Promise<Finished>;
  /** The result of `finished`, once there is one. */
  ended(): Finished | undefined;
}

/** How much of the end of a log an error shows. */
const LOG_CHARACTERS_SHOWN = 10_000;

const running = new Set<Subprocess>();

/** Kills all remaining processes. The test runner calls it after the last test. */
export async function endProcesses(): Promise<void> {
  const left = [...running];
  for (const child of left) child.kill("SIGKILL");
  await Promise.all(left.map((child) => child.exited));
}

/** Starts `kvnode ARGS…` and returns at once. */
export function startKvnode(args: readonly string[], launch: Launch = {}): KvnodeProcess {
  const { PATH = "", HOME = "" } = process.env;
  const noInput = launch.env?.[STOP_WITH_STDIN] ? "pipe" : "ignore";
  const { logFile, detached = false } = launch;
  const errorFile = logFile && `${logFile}.stderr`;
  const words = [...(launch.command ?? KVNODE_COMMAND), ...args];
  const defaults = { ...tuningFor(args, launch.env), ...inMemory(words, launch.env) };
  const child = Bun.spawn(words, {
    cwd: launch.cwd ?? ROOT,
    env: withLag({ ...defaults, PATH, HOME, ...AS_INSTALLED, ...launch.env }),
    stdin: launch.stdin === undefined ? noInput : new Blob([launch.stdin]),
    stdout: logFile ? Bun.file(logFile) : "pipe",
    stderr: errorFile ? Bun.file(errorFile) : "pipe",
    detached,
  });
  running.add(child);
  const stdout = logFile ? inFile(logFile) : collect(child.stdout as ReadableStream);
  const stderr = errorFile ? inFile(errorFile) : collect(child.stderr as ReadableStream);
  let end: Finished | undefined;
  let isFrozen = false;
  const finished = (async () => {
    const code = await child.exited;
    running.delete(child);
    await Promise.all([stdout.ended, stderr.ended]);
    end = { code, stdout: stdout.text(), stderr: stderr.text() };
    return end;
  })();
  return {
    pid: child.pid,
    stdout: stdout.text,
    stderr: stderr.text,
    kill(signal) {
      if (signal === "SIGSTOP" || signal === "SIGCONT") isFrozen = signal === "SIGSTOP";
      child.kill(signal);
    },
    isFrozen: () => isFrozen && end === undefined,
    stop(signal = "SIGTERM") {
      child.kill(signal);
      return finished;
    },
    async untilPrinted(text, timeoutMs = 30_000) {
      const isPrinted = () => {
        const output = stdout.text() + stderr.text();
        if (!output.includes(text)) throw new Error(output);
        return true;
      };
      await waitUntil(isPrinted, { what: `the output "${text}"`, timeoutMs });
    },
    until(probe, { what = String(probe), ...options } = {}) {
      const check = () => {
        if (end) throw new Error(`the process exited with ${end.code} while waiting for ${what}`);
      };
      return waitUntil(probe, { ...options, what, check }).catch(({ message }: Error) => {
        const output = stderr.text() + stdout.text().slice(-LOG_CHARACTERS_SHOWN);
        throw new Error(`${message}\n${output}`);
      });
    },
    setLinkRules(rules) {
      void (child.stdin as FileSink).write(`${JSON.stringify(rules)}\n`);
      void (child.stdin as FileSink).flush();
    },
    finished,
    ended: () => end,
  };
}

/** Runs `kvnode ARGS…` to completion. */
export function runKvnode(args: readonly string[], launch: Launch = {}): Promise<Finished> {
  return startKvnode(args, launch).finished;
}

export function stopAll(
  all: readonly KvnodeProcess[],
  signal?: NodeJS.Signals,
): Promise<Finished[]> {
  return Promise.all(all.map((each) => each.stop(signal)));
}

/** Whether the process has exited. A zombie counts as exited. */
export function isGone(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return true;
  }
  const record = `/proc/${pid}/stat`;
  return existsSync(record) && /\) [ZX] /.test(readFileSync(record, "utf8"));
}

export interface GroupNode extends KvnodeProcess {
  readonly id: string;
  readonly url: string;
  /** Its environment, for restarting the same node. */
  readonly env: Readonly<Record<string, string>>;
}

/** Starts `kvnode serve` with these settings; NODE_ID and PORT must be among them. */
export function startNode(
  env: Readonly<Record<string, string>>,
  command = KVNODE_COMMAND,
): GroupNode {
  const limit = env.TEST_OPEN_FILES ? ["prlimit", `--nofile=${env.TEST_OPEN_FILES}`] : [];
  const { args, ...launch } = env.TEST_REDIS_SERVER ? asRedisServer(env) : { args: ["serve"], env };
  const node = startKvnode(args, { ...launch, command: [...limit, ...command] });
  return { ...node, id: env.NODE_ID ?? "", url: `http://127.0.0.1:${env.PORT}`, env };
}

/** Resolves when the node's /ready succeeds. Fails at once if the node exits. */
export async function waitUntilReady(node: GroupNode): Promise<void> {
  const isReady = async () => (await fetch(`${node.url}/ready`)).ok;
  await node.until(isReady, { what: `${node.id} to be ready` });
}

interface Output {
  text(): string;
  /** Resolves when the text is complete, if that may be later than the exit. */
  readonly ended?: Promise<void>;
}

function inFile(path: string): Output {
  return { text: () => attempt(() => readFileSync(path, "utf8")) ?? "" };
}

function collect(stream: ReadableStream<Uint8Array>): Output {
  let text = "";
  const decoder = new TextDecoder();
  const ended = (async () => {
    for await (const chunk of stream) text += decoder.decode(chunk, { stream: true });
  })();
  return { text: () => text, ended };
}
