/** Calls Docker and Compose, with limits on time and output. */
import { attempt } from "#base/attempt.ts";
import { duration, size } from "#base/text/words.ts";
import { environmentWithProxies } from "../../cli/process.ts";
import { untestable } from "./system.ts";

const COMMAND_MS_MAX = 90_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;
const SLOW_COMMAND = "Check that Docker responds and the machine is not overloaded, and try again.";

/** How much of a program's output an error message quotes. */
const TAIL_CHARACTERS_MAX = 2_000;
const TAIL_LINES_MAX = 12;
const LOG_LINES = 10;

export interface RunOptions {
  readonly cwd?: string;
  /** Matches the variables of this process that the program gets. By default, it gets all. */
  readonly inherits?: RegExp;
  /** In addition to the inherited variables. */
  readonly variables?: Readonly<Record<string, string>>;
  /**
   * Stops the program. Ctrl-C is not delivered to the program directly, because the program may be
   * doing cleanup work.
   */
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
  /** Advice for the user, shown if the program is stopped at `timeoutMs`. */
  readonly timeoutAdvice?: string;
}

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/** Returns the standard output. If the program fails, the error begins with `what`. */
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
  if (pluginVersion) return ["docker", "compose"];
  if (Bun.which("docker-compose")) return ["docker-compose"];
  throw untestable("Docker Compose is missing: install it, or give --leader URL.");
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
  const { timeoutMs = COMMAND_MS_MAX, timeoutAdvice = SLOW_COMMAND } = options;
  options.signal?.throwIfAborted();
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([timeout, options.signal ?? timeout]);
  const child = attempt(() => spawn(command, signal, options));
  if (child === undefined) {
    throw untestable(`${what} failed: install ${command[0]}, or give --leader URL.`);
  }
  // Compose starts programs of its own, which would outlive it.
  const exited = child.exited.finally(() => endProcessGroup(child.pid));
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text(), exited]);
  options.signal?.throwIfAborted();

  const output = { stdout, stderr };
  if (child.exitCode === 0) return output;
  let problem = "failed:";
  if (timeout.aborted) {
    problem = `was stopped at its time limit of ${duration(timeoutMs)}. ${timeoutAdvice}`;
  } else if (Buffer.byteLength(stdout + stderr) >= OUTPUT_BYTES_MAX) {
    problem = `was stopped after ${size(OUTPUT_BYTES_MAX)} of output. Make it print less.`;
  }
  throw untestable(`${what} ${problem}\n${tailOf(output)}`.trim());
}

function spawn(command: string[], signal: AbortSignal, options: RunOptions) {
  const { cwd = process.cwd(), inherits = /./, variables } = options;
  const inherited = Object.entries(environmentWithProxies()).filter(([name]) =>
    inherits.test(name),
  );
  return Bun.spawn(command, {
    cwd,
    // Compose files often refer to their own folder as $PWD.
    env: { ...Object.fromEntries(inherited), ...variables, PWD: cwd },
    detached: true,
    signal,
    // A program that handles SIGTERM could wait forever for a build step.
    killSignal: "SIGKILL",
    maxBuffer: OUTPUT_BYTES_MAX,
    stderr: "pipe",
  });
}

/** Kills a program's process group. Docker cancels a build once its client is gone. */
function endProcessGroup(leaderPid: number): void {
  attempt(() => process.kill(-leaderPid, "SIGKILL"));
}

function tailOf({ stdout, stderr }: Output): string {
  const text = Bun.stripANSI(`${stdout}\n${stderr}`).trim();
  // A progress display ends its lines with a carriage return alone.
  const lines = text.slice(-TAIL_CHARACTERS_MAX).split(/[\r\n]+/);
  return lines.slice(-TAIL_LINES_MAX).join("\n");
}
