/** The feature levels, and why a peer is refused or not available. */
import { named } from "#base/text/terms.ts";

/**
 * The feature levels that this build runs at; see src/core/links/DESIGN.md. A group or cluster uses
 * the formats of a level only when all of its nodes support them.
 *
 *   7  the highest level of release 1.0.0-rc.2
 *   8  a hash with field TTLs stays packed; a quorum entry names the last decision on the quorum;
 *      a leader confirms read barriers and holds a lease; a member that AUTO_JOIN adds is marked;
 *      watch tokens name their epoch
 */
export const FEATURE_LEVEL_MIN = 7;
export const FEATURE_LEVEL_MAX = 8;

/** A node that supports this level confirms its read barriers, and waits out a leader's lease. */
export const CURRENT_READS_LEVEL = 8;
/** From this level on, the token of a watch has an epoch, which 1.0.0-rc.2 would refuse. */
export const TOKEN_EPOCHS_LEVEL = 8;

/** From this level on, the members say which of them AUTO_JOIN has added. */
export const AUTOMATIC_MEMBERS_LEVEL = 8;

/**
 * Tells apart the releases of one feature level: 0.9 sends no revision, 1.0.0-rc.1 sends 1, and
 * 1.0.0-rc.2 sends 2. A node refuses a peer with a lower revision than its own.
 */
export const PROTOCOL_REVISION = 2;

/** Why a dialed link closes if the peer's machine is up, but nothing listens on the port. */
export const REFUSED = "the connection was refused; start the node, or check the address";

export function runsOldRelease(node: string): string {
  return upgradeAll(`${node} runs a release before 1.0.0-rc.2, which cannot run beside this one`);
}

export function hasOldLevel(node: string): string {
  return upgradeAll(`${node} is at feature level 6, which cannot run beside this release`);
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
