/** LEADER_PRIORITY, which says where the leader of a group should be. */

/** A node of 1.0.0-rc.2 reports no priority, and counts as having this one. */
export const LEADER_PRIORITY_DEFAULT = 1;
export const LEADER_PRIORITY_MAX = 100;
