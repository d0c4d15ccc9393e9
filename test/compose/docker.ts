/** Runs Docker and whichever version of Compose is installed. */

const ROOT = `${import.meta.dir}/../..`;

/** One of this folder's Compose files. */
export interface Stack {
  readonly file: string;
  /** Separates the test from a stack that the user runs from the same folder. */
  readonly project: string;
}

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

/** Runs a Compose command on a test's own project. */
export function compose(
  program: readonly string[],
  { file, project }: Stack,
  ...args: string[]
): Promise<string> {
  return run(...program, "-f", file, "-p", project, ...args);
}

/** Returns the Compose command, or exits the test run if there is none. */
export async function composeOrSkip(): Promise<readonly string[]> {
  const program = await findCompose();
  if (program !== undefined) return program;
  console.log("Skipped: no Docker engine with Compose is available.");
  process.exit(0);
}

/** The containers of a stack that is already running would be mistaken for the test's. */
export async function refuseOthersContainers(): Promise<void> {
  const others = await run("docker", "ps", "--all", "--quiet", "--filter", "name=^kvstore_");
  if (others === "") return;
  throw new Error("the containers kvstore_… already exist: run `docker compose down` first");
}

/** One field of a container, as a Go template names it: `.State.ExitCode`. */
export function inspect(container: string, field: string): Promise<string> {
  return run("docker", "inspect", "--format", `{{${field}}}`, container);
}
