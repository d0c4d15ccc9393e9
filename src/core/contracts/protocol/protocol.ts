/** The feature levels, and why a peer is refused or not available. */
import { named } from "#base/text/terms.ts";

/**
 * The feature levels that this build runs at; see src/core/links/DESIGN.md. A group or cluster uses
 * the formats of a level only when all of its nodes support them.
 *
 *   8  the highest level of release 1.0.0-rc.3
 *   9  the level of this release, which has no format of its own yet
 */
export const FEATURE_LEVEL_MIN = 8;
export const FEATURE_LEVEL_MAX = 9;

/** Why a dialed link closes if the peer's machine is up, but nothing listens on the port. */
export const REFUSED = "the connection was refused; start the node, or check the address";

export function runsOldRelease(node: string): string {
  return upgradeAll(`${node} runs a release before 1.0.0-rc.3, which cannot run beside this one`);
}

export function hasOldLevel(node: string): string {
  return upgradeAll(
    `${node} is still at feature level 7 or lower, which cannot run beside this release`,
  );
}

export function lacksLevel(node: string, level: number): string {
  return (
    `${node} runs an earlier release, which the other nodes no longer accept at feature level ` +
    `${level}; upgrade ${node} to the release that they run`
  );
}

function upgradeAll(problem: string): string {
  return (
    `${problem}; stop all nodes, upgrade them all, and start them again (if they have no ` +
    `${named("DATA_DIR")}, take a backup first and restore it afterward)`
  );
}
