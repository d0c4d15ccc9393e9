/** Calls Docker and Compose, with limits on time and output. */
import { attempt } from "#base/attempt.ts";
import { environmentWithProxies } from "../../cli/process.ts";
import { untestable } from "./system.ts";

const COMMAND_MS_MAX = 90_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

/** How much of a program's output an error message quotes. */
const TAIL_CHARACTERS_MAX = 2_000;
const TAIL_LINES_MAX = 12;
const LOG_LINES = 10;

export interface RunOptions {
  readonly cwd?: string;
  /** Ctrl-C reaches the program only through this signal, because it may be cleaning up. */
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/** Returns the standard output. If the program fails, the error begins with "`what` failed". */
export async function execute(
  what: string,
  command: string[],
  options: RunOptions = {},
): Promise<string> {
  const { stdout } = await outputOf(what, command, options);
  return stdout;
}

/** For a command whose failure needs no explanation. Returns "" if it fails. */
export function tryExecute(command: string[]): Promise<string> {
  return execute(command.join(" "), command).catch(() => "");
}

/** The command that runs Compose: Docker's plugin, or else the separate program. */
export async function findCompose(): Promise<string[]> {
  await execute("Connecting to Docker", ["docker", "ps", "--quiet"]);
  const pluginVersion = await tryExecute(["docker", "compose", "version"]);
  return pluginVersion ? ["docker", "compose"] : ["docker-compose"];
}

/** The last lines that a container has printed, or "" if they are not available. */
export function containerLog(container: string): Promise<string> {
  const command = ["docker", "logs", container, `--tail=${LOG_LINES}`];
  return outputOf("docker logs", command, {}).then(tailOf, () => "");
}

/** The URL at which this machine reaches a container's port, unless the container has exited. */
export async function publishedUrl(container: string, port: string): Promise<string | undefined> {
  const mappings = await tryExecute(["docker", "port", container, port]);
  const address = /127\.0\.0\.1:\d+/.exec(mappings)?.[0];
  return address && `http://${address}`;
}

async function outputOf(what: string, command: string[], options: RunOptions): Promise<Output> {
  options.signal?.throwIfAborted();
  const child = attempt(() => spawn(command, options));
  if (child === undefined) {
    throw untestable(`${what} failed: install ${command[0]}, or give --leader URL.`);
  }
  // Compose starts programs of its own, which would outlive it.
  const exited = child.exited.finally(() => endProcessGroup(child.pid));
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text(), exited]);
  options.signal?.throwIfAborted();

  const output = { stdout, stderr };
  if (child.exitCode !== 0) throw untestable(`${what} failed:\n${tailOf(output)}`);
  return output;
}

function spawn(command: string[], options: RunOptions) {
  const { timeoutMs = COMMAND_MS_MAX, ...spawnOptions } = options;
  return Bun.spawn(command, {
    ...spawnOptions,
    // Compose files often refer to their own folder as $PWD.
    env: { ...environmentWithProxies(), PWD: options.cwd ?? process.cwd() },
    detached: true,
    timeout: timeoutMs,
    maxBuffer: OUTPUT_BYTES_MAX,
    stderr: "pipe",
  });
}

function endProcessGroup(leaderPid: number): void {
  attempt(() => process.kill(-leaderPid));
}

function tailOf({ stdout, stderr }: Output): string {
  const text = (stdout + stderr).trim();
  const lines = text.slice(-TAIL_CHARACTERS_MAX).split("\n");
  return lines.slice(-TAIL_LINES_MAX).join("\n");
}
