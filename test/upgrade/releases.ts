/** The real executables of the releases, which are built from the git history. */
import { beforeAll, expect } from "bun:test";
import { takeRelease } from "../../bench/guard/builds.ts";
import { RELEASES, type Version } from "../../bench/guard/releases.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";

export type Release = Version | "this build";

/** Every release, oldest first. */
export const VERSIONS = Object.keys(RELEASES) as Version[];

/** The last release, which is the only one that runs beside this build. */
export const PREVIOUS = VERSIONS.at(-1) as Version;

/** This release and all later ones. */
export function since(first: Version): Version[] {
  return VERSIONS.slice(VERSIONS.indexOf(first));
}

/** The highest feature level of each release. */
export const LEVELS: Readonly<Record<Version, number>> = {
  "0.1": 0,
  "0.2": 0,
  "0.3": 1,
  "0.4": 2,
  "0.5": 3,
  "0.6": 4,
  "0.7": 5,
  "0.8": 6,
  "0.9": 7,
  "1.0.0-rc.1": 7,
  "1.0.0-rc.2": 7,
  "1.0.0-rc.3": 8,
};

const BUILD_MS = 300_000;

const executables = new Map<Version, string>();

/** Builds these releases before the file's tests. Returns false in a clone without the history. */
export function useReleases(versions: readonly Version[]): boolean {
  const isKnown = (version: Version) => succeeds("git", "cat-file", "-e", RELEASES[version]);
  if (!has("git-history", versions.every(isKnown))) return false;
  for (const version of versions) {
    beforeAll(async () => void executables.set(version, await takeRelease(version)), BUILD_MS);
  }
  return true;
}

export function commandOf(release: Release): readonly string[] {
  if (release === "this build") return KVNODE_COMMAND;
  const executable = executables.get(release);
  if (executable === undefined) throw new Error(`pass ${release} to useReleases`);
  return [executable];
}

/** Runs a command of this release's CLI, which must succeed. Resolves to its output. */
export async function runCli(release: Release, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvnode(args, { command: commandOf(release) });
  expect(code, stderr).toBe(0);
  return stdout;
}
