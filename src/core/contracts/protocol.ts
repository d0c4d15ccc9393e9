/** The versions of the protocol between nodes. Each frame starts with its version. */
import { refusal } from "#base/errors.ts";

/** Adds typed entries, forwarded calls and read barriers. */
export const PROTOCOL = 4;

/** What releases 0.1 and 0.2 speak. A link uses it until `hello` shows a newer peer. */
export const OLD_PROTOCOL = 3;

export type Protocol = typeof PROTOCOL | typeof OLD_PROTOCOL;

/**
 * The highest feature level that this build supports. A group or cluster uses the entries, frames
 * and files of a level only when all of its nodes support them; see src/core/links/DESIGN.md.
 *
 *   0  releases 0.1 and 0.2
 *   1  release 0.3: protocol 4, node file 4, collections, databases and changes of members
 *   2  release 0.4: node file 5, receipts of blocking pops, binary keys, `inspect`, packed
 *      collections, consumer groups and keyspace notifications
 *   3  release 0.5: node file 6, and in calls, a partition and the fields of a `load`
 *   4  release 0.6: node file 7, large strings in one chunk, the topic `cursor`, `compare`,
 *      and the messages about the use of keys
 */
export const FEATURE_LEVEL_MAX = 4;

/** Why a dialed link closes if the peer's machine is up, but nothing listens on the port. */
export const REFUSED = "the connection was refused; start the node, or check the address";
/** The close reason for a link to a node that is still starting. */
export const LOADING = "it is not available yet, and may be loading its data directory";

/** Replaces `upgrade_first` at a node that has just started. Requests wait for it to clear up. */
export const LEVEL_PENDING = refusal(
  "recovering",
  "This node does not know yet which features the other nodes support; try again, and start any " +
    "nodes that are not running.",
);
