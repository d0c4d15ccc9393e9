/** `--stale`: what backup and export do when there is no leader. */
import { Option } from "commander";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import type { NodeClient, Reply } from "../node-client.ts";
import { printNote } from "../output.ts";

export interface StaleOptions {
  readonly stale?: boolean;
}

/** Error codes that mean that no leader with a quorum responded. */
const LEADERLESS = new Set([
  ...["not_leader", "recovering", "leader_unreachable", "leader_changed", "worker_unreachable"],
  ...["not_enough_replicas", "quorum_timeout", "quorum_unreachable", "forward_lost"],
]);

/** The option, for both commands. */
export function staleOption(): Option {
  return new Option(
    "--stale",
    "if no leader is available, read from a follower, which may lack recent writes",
  );
}

/** Whether the request failed for lack of a leader. */
export function isLeaderless({ body }: Reply): boolean {
  return LEADERLESS.has(String(body.error));
}

/** The node is reachable, but its leader is not. */
export class NoLeaderError extends CommandError {
  /**
   * `reply` is the node's refusal. Without one, the leader that it redirected to is unreachable.
   */
  constructor({ url }: NodeClient, reply?: Reply) {
    const { partition } = reply?.body ?? {};
    const what = typeof partition === "number" ? `leader of partition ${partition}` : "leader";
    super(
      `No ${what} with a quorum is reachable through ${url}: see kvnode status, or add ` +
        "--stale to read from a follower, which may lack recent writes.",
      reply === undefined ? EXIT.unreachable : EXIT.no,
    );
  }
}

/** Warns that the data does not come from the leader. */
export function warnStale({ url }: NodeClient): void {
  printNote(`Warning: no leader is available; the data read at ${url} may lack recent writes.`);
}
