/** Runs Docker and whichever version of Compose is installed. */
import { afterAll, beforeAll, expect } from "bun:test";
import { call } from "../support/http/call.ts";
import { has } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

export const MINUTES = 60_000;

const ROOT = `${import.meta.dir}/../..`;

/** Runs a command to completion. Throws with its output if it fails. */
export async function run(...command: string[]): Promise<string> {
  const child = Bun.spawn(command, { cwd: ROOT, stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  if (code === 0) return stdout.trim();
  throw new Error(`${command.join(" ")} exited with ${code}: ${(stderr || stdout).trim()}`);
}

async function works(...command: string[]): Promise<boolean> {
  try {
    await run(...command);
    return true;
  } catch {
    return false;
  }
}

/** `docker compose` (v2), else `docker-compose` (v1). Undefined if no engine responds. */
async function findCompose(): Promise<readonly string[] | undefined> {
  if (!(await works("docker", "info"))) return undefined;
  if (await works("docker", "compose", "version")) return ["docker", "compose"];
  if (await works("docker-compose", "version")) return ["docker-compose"];
  return undefined;
}

/** Returns the Compose command, or exits the test run if there is none. */
export async function composeOrSkip(): Promise<readonly string[]> {
  const program = await findCompose();
  if (!has("docker", program !== undefined)) process.exit(0);
  return program ?? [];
}

/**
 * Starts a Compose file before this file's tests, and removes it afterward. Returns a function that
 * runs Compose commands on it. Exits the test run if there is no Docker.
 */
export async function useStack(stack: {
  readonly file: string;
  /** Separates the test from a stack that the user runs from the same folder. */
  readonly project: string;
  /** Whether its containers have fixed names, which start with `kvstore_`. */
  readonly namesContainers: boolean;
}): Promise<(...args: string[]) => Promise<string>> {
  const program = await composeOrSkip();
  const compose = (...args: string[]) =>
    run(...program, "-f", stack.file, "-p", stack.project, ...args);
  beforeAll(async () => {
    if (stack.namesContainers) await refuseOthersContainers();
    await compose("build");
    await compose("up", "--detach");
  }, 15 * MINUTES);
  afterAll(() => compose("down", "--volumes", "--remove-orphans", "--timeout", "5"), 2 * MINUTES);
  return compose;
}

/** The containers of a stack that is already running would be mistaken for the test's. */
async function refuseOthersContainers(): Promise<void> {
  const others = await run("docker", "ps", "--all", "--quiet", "--filter", "name=^kvstore_");
  if (others === "") return;
  throw new Error("the containers kvstore_… already exist: run `docker compose down` first");
}

/** One field of a container, as a Go template names it: `.State.ExitCode`. */
export function inspect(container: string, field: string): Promise<string> {
  return run("docker", "inspect", "--format", `{{${field}}}`, container);
}

export async function untilHealthy(containers: readonly string[]): Promise<void> {
  for (const container of containers) {
    const isHealthy = async () => (await inspect(container, ".State.Health.Status")) === "healthy";
    const what = `${await inspect(container, ".Name")} to be healthy`;
    await waitUntil(isHealthy, { what, timeoutMs: 30_000 });
  }
}

export async function expectExitCodeZero(containers: readonly string[]): Promise<void> {
  for (const container of containers) {
    expect(await inspect(container, ".State.ExitCode"), await inspect(container, ".Name")).toBe(
      "0",
    );
  }
}

export function put(url: string, key: string, value: unknown) {
  return call("PUT", `${url}/kv/${key}`, { value }, { "content-type": "application/json" });
}

/** Writes `count` keys at once, rotating through these nodes. Every write must succeed. */
export async function putAll(
  urls: readonly string[],
  prefix: string,
  count: number,
): Promise<void> {
  const statuses = Array.from({ length: count }, async (_, index) => {
    return (await put(urls[index % urls.length] ?? "", `${prefix}${index}`, index)).status;
  });
  expect(new Set(await Promise.all(statuses))).toEqual(new Set([200]));
}
