/** The real executables of the releases, which are built from the git history. */
import { beforeAll } from "bun:test";
import { takeRelease } from "../../bench/guard/builds.ts";
import { RELEASES, type Version } from "../../bench/guard/releases.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { byTier } from "../support/runner/tier.ts";

/** The last release. */
export const PREVIOUS: Version = "1.0.0-rc.1";

/** The releases that have this build's feature level, so the way back to them stays open. */
export const SAME_LEVEL: Version[] = ["0.9", PREVIOUS];

/** The oldest release from which a rolling upgrade works. It has the lowest feature level. */
export const OLDEST_PEER: Version = "0.8";

/** The newest release that is too old for one. */
export const TOO_OLD: Version = "0.7";

/** The releases before OLDEST_PEER. The tests of each push use only the first and the last. */
export const OLDER = byTier<Version[]>({
  all: ["0.1", TOO_OLD],
  long: ["0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7"],
});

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

export function commandOf(version: Version): readonly string[] {
  const executable = executables.get(version);
  if (executable === undefined) throw new Error(`pass ${version} to useReleases`);
  return [executable];
}
