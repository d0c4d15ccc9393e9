/** LEADER_PRIORITY, which says where the leader of a group should be. */

/** A `hello` names only another priority than this one. */
export const LEADER_PRIORITY_DEFAULT = 1;
export const LEADER_PRIORITY_MAX = 100;
