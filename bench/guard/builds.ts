/** Builds the two executables to compare, each in its own directory. */
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, open, rename, rm, symlink } from "node:fs/promises";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { attempt } from "#base/attempt.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { describeTree, isChanged, ROOT } from "../runner/working-tree.ts";
import { RELEASES, type Version } from "./releases.ts";

const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kvnode", "releases");

export interface Build {
  /** The commit and its subject, or the path of the executable. */
  readonly name: string;
  readonly executable: string;
}

type Wanted = Partial<Record<"against" | "executable" | "againstExecutable", string | undefined>>;

/** Builds the executables that were not given. The caller removes `directory`. */
export async function takeBuilds(options: Wanted, directory: string) {
  // Check before building, so that a typo is reported immediately.
  if (options.executable !== undefined) given(options.executable);
  const other = await takeOther(options, directory);
  return { current: await takeCurrent(options.executable, directory), other };
}

/** Returns the executable to compare with, or builds the revision. */
export async function takeOther(options: Wanted, directory: string): Promise<Build> {
  if (options.againstExecutable !== undefined) return given(options.againstExecutable);
  return await buildRevision(await revisionOf(options.against), directory);
}

/** Returns the executable of a release. It is built once, and then kept. */
export async function takeRelease(version: Version): Promise<string> {
  const cached = join(CACHE, `kvnode-${RELEASES[version]}`);
  if (existsSync(cached)) return cached;
  await mkdir(CACHE, { recursive: true });
  const directory = await mkdtemp(join(CACHE, "build-"));
  try {
    // Another process may be building the same release, and must not see half a file.
    await rename((await buildRevision(RELEASES[version], directory)).executable, cached);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  return cached;
}

/** Throws BenchError if both a revision and an executable are given. */
export function checkAgainst({ against, againstExecutable }: Wanted): void {
  if (against === undefined || againstExecutable === undefined) return;
  const rule = "cannot be combined; use only one of them";
  throw new BenchError(`--against and --against-executable ${rule}.`, EXIT_USAGE);
}

/** Returns the given executable, or builds the working tree. */
export async function takeCurrent(
  executable: string | undefined,
  directory: string,
): Promise<Build> {
  return executable === undefined ? await buildTree(directory) : given(executable);
}

/** All starts of one file share its pages in memory, and so any effect of where those lie. */
export async function freshCopy(executable: string, directory: string): Promise<string> {
  const copy = join(directory, "kvnode");
  await copyFile(executable, copy);
  // Otherwise it would be written to disk during the measurement.
  await using file = await open(copy, "r+");
  await file.sync();
  return copy;
}

function given(executable: string): Build {
  if (!existsSync(executable)) {
    throw new BenchError(`The executable "${executable}" does not exist.`, EXIT_USAGE);
  }
  return { name: executable, executable: resolve(executable) };
}

/** Defaults to the last release, and otherwise to the commit before the current changes. */
async function revisionOf(named: string | undefined): Promise<string> {
  const revision = named ?? (await lastRelease()) ?? (isChanged() ? "HEAD" : "HEAD~1");
  const found = await git(["rev-parse", "--verify", "--quiet", `${revision}^{commit}`]);
  if (found.code !== 0) {
    throw new BenchError(`--against "${revision}": there is no such commit.`, EXIT_USAGE);
  }
  return found.text;
}

/** A clone may lack the tags, or the history too. */
async function lastRelease(): Promise<string | undefined> {
  const { code, text } = await git(["describe", "--tags", "--abbrev=0", "--match", "v[0-9]*"]);
  if (code === 0) return text;
  const listed = Object.values(RELEASES).at(-1);
  return (await git(["cat-file", "-e", `${listed}`])).code === 0 ? listed : undefined;
}

async function buildTree(directory: string): Promise<Build> {
  const executable = join(directory, "current", "kvnode");
  const name = describeTree();
  await build(ROOT, executable);
  return { name, executable };
}

async function buildRevision(revision: string, directory: string): Promise<Build> {
  const tree = join(directory, "tree");
  const executable = join(directory, "other", "kvnode");
  try {
    await mustGit(["worktree", "add", "--detach", tree, revision]);
    await installPackages(revision, tree);
    await build(tree, executable, bunOf(tree));
  } finally {
    await git(["worktree", "remove", "--force", tree]);
  }
  return { name: await nameOf(revision), executable };
}

/** Installs the revision's packages, or links this tree's if they are the same. */
async function installPackages(revision: string, tree: string): Promise<void> {
  if (Bun.deepEquals(await packagesOf(tree), await packagesOf(ROOT))) {
    await symlink(join(ROOT, "node_modules"), join(tree, "node_modules"));
    return;
  }
  const flags = ["--frozen-lockfile", "--production", "--ignore-scripts"];
  const { code, text } = await run([process.execPath, "install", ...flags], tree);
  if (code !== 0) throw new BenchError(`Cannot install the packages of ${revision}: ${text}`);
}

/** Leaves out the project's own entry, whose version changes with each release. */
async function packagesOf(tree: string): Promise<unknown> {
  const lock = Bun.file(join(tree, "package-lock.json"));
  return (await lock.exists()) ? { ...(await lock.json()).packages, "": undefined } : undefined;
}

/**
 * The Bun that the revision has installed for this machine, or else this one. Another Bun would
 * hide what a change of the runtime does to speed, hashes and files.
 */
function bunOf(tree: string): string {
  const binaries = new Bun.Glob("node_modules/@oven/bun-*/bin/bun");
  const runs = (path: string) => attempt(() => Bun.spawnSync([path, "--version"]).success);
  return [...binaries.scanSync({ cwd: tree, absolute: true })].find(runs) ?? process.execPath;
}

async function build(tree: string, executable: string, bun = process.execPath): Promise<void> {
  await mkdir(resolve(executable, ".."), { recursive: true });
  const words = [bun, "scripts/build.ts", "--quiet", "--out", executable];
  const { code, text } = await run(words, tree);
  if (code !== 0 || !existsSync(executable)) {
    throw new BenchError(`The build in ${tree} failed: ${text || `exit code ${code}`}`);
  }
}

async function nameOf(revision: string): Promise<string> {
  return await mustGit(["log", "-1", "--format=%h %s", revision]);
}

async function mustGit(args: readonly string[]): Promise<string> {
  const { code, text } = await git(args);
  if (code !== 0) throw new BenchError(`git ${args.join(" ")} failed: ${text}`);
  return text;
}

function git(args: readonly string[]): Promise<{ code: number; text: string }> {
  return run(["git", ...args], ROOT);
}

/** Returns the command's output, or its error output if it failed. */
async function run(words: readonly string[], cwd: string): Promise<{ code: number; text: string }> {
  const child = Bun.spawn([...words], { cwd, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  const texts = [new Response(child.stdout).text(), new Response(child.stderr).text()];
  const [output = "", errors = ""] = await Promise.all(texts);
  const code = await child.exited;
  return { code, text: (code === 0 ? output : errors || output).trim() };
}
