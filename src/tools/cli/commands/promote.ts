/** `kvnode promote`: makes a node the leader of its group. */

import type { Command } from "commander";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnode, kvnodeAtNode } from "#base/text/terms.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { votingFollowers } from "#server/contracts/quorum-risk.ts";
import { type CommandTarget, quorumCommand, type TlsFlags } from "#server/diagnosis/note.ts";
import { colors, printJson, printLine, printNote } from "../io/output.ts";
import { asFailure, ignoreFailure, isIndeterminate } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import { POLL_MS, pollUntil } from "../nodes/retry.ts";
import {
  addClientOptions,
  type ClientOptions,
  clientOfOneNode,
} from "../options/client-options.ts";

interface PromoteOptions extends ClientOptions {
  readonly forceUnclean?: boolean;
}

type NewLeader = Pick<StatusAnswer, "node" | "role" | "epoch" | "leader">;

/**
 * The request timeout. It is long, because a candidate serves no requests while it merges the
 * voters' data.
 */
const PROMOTE_TIMEOUT_MS = 30_000;
const REMIND_MS = 10_000;
const STATUS_TIMEOUT_MS = 2_000;
/** How long to wait for the followers to connect to the new leader. */
const FOLLOWERS_MS_MAX = 3_000;

const WARNING =
  "warning: with --force-unclean the node becomes leader without the unreachable nodes. " +
  "Acknowledged writes that are stored only on those nodes are permanently lost.";

export function addPromote(program: Command): void {
  const command = program
    .command("promote")
    .summary("make a node the leader")
    .description(
      "Starts an election at the node: it collects votes from the other nodes, merges their " +
        "newest state, and becomes leader in a new epoch. If too few nodes respond for that " +
        "to be safe, nothing changes and the command lists the missing nodes. It also reports " +
        "if the new leader cannot accept writes yet. A former leader that comes back becomes " +
        "a follower automatically. --node must name exactly one node.",
    )
    .option(
      "--force-unclean",
      "become leader without the missing nodes; may lose acknowledged writes",
    )
    .action(promote);
  const examples = [
    kvnode("promote --node http://127.0.0.1:5001"),
    kvnode("promote --node http://127.0.0.1:5001 --force-unclean"),
  ];
  addClientOptions(command, examples, PROMOTE_TIMEOUT_MS);
}

async function promote(options: PromoteOptions): Promise<void> {
  const client = clientOfOneNode(options, "to promote");
  const force = options.forceUnclean ?? false;
  if (force) printNote(WARNING, colors.yellow);
  const newLeader = await runElection(client, force, options.json);
  const poll = () => readinessOf(client.within(STATUS_TIMEOUT_MS), options);
  const { ready, reason, advice } = await pollUntil(FOLLOWERS_MS_MAX, poll, ({ ready }) => ready);
  if (options.json) return printJson({ ...newLeader, ready, reason });
  const { node, leader, epoch } = newLeader;
  printLine(`${node} (${leader ?? client.url}) is the leader in epoch ${epoch}.`);
  if (!ready) printNote(`It can't accept writes yet: ${reason}${advice}`, colors.yellow);
}

/** Whether the node accepts writes, the reason that it reports if not, and a remedy. */
async function readinessOf(client: NodeClient, flags: TlsFlags) {
  const status = await client.status().catch(asFailure);
  // The election succeeded, whatever has happened to the node since.
  if (status instanceof CommandError) return { ready: false, reason: status.message, advice: "" };
  if (!status.reason) return { ready: true, reason: null, advice: "" };
  const advice = lowerQuorum({ ...flags, node: client.url }, status);
  return { ready: false, reason: status.reason, advice };
}

/**
 * Returns advice to lower the write quorum if too few followers are connected. The suggested
 * command forces the change, which would otherwise need the missing followers too.
 */
function lowerQuorum(target: CommandTarget, status: StatusAnswer): string {
  const { writeQuorum } = status;
  const connectedCount = votingFollowers(status).filter(({ connected }) => connected).length;
  if (writeQuorum === null || connectedCount >= writeQuorum) return "";
  const command = quorumCommand(target, connectedCount, true);
  return ` If they are permanently lost, lower the write quorum to ${connectedCount}: ${command}`;
}

async function runElection(client: NodeClient, force: boolean, json = false): Promise<NewLeader> {
  const deadlineMs = performance.now() + client.timeoutMs;
  const request = {
    method: "POST",
    path: "/admin/promote",
    body: { force },
    isLong: true,
  } as const;
  const waiting = setInterval(() => printNote("The election is still in progress."), REMIND_MS);
  const reply = await client
    .request(request)
    .catch((error: unknown) => {
      if (!isIndeterminate(error)) throw error;
    })
    .finally(() => clearInterval(waiting));
  if (reply?.ok) return reply.body as unknown as NewLeader;
  if (reply !== undefined) {
    if (json) printLine(reply.text.trim());
    throw refusal(reply);
  }
  // Only the response was lost. The node's status shows whether the election succeeded.
  const leftMs = () => deadlineMs - performance.now();
  const limitMs = () => Math.min(STATUS_TIMEOUT_MS, Math.max(POLL_MS, leftMs()));
  const poll = () => client.within(limitMs()).status().catch(ignoreFailure);
  const now = await pollUntil(leftMs(), poll, (status) => status?.role === "leader");
  if (now?.role !== "leader") {
    throw new CommandError(
      `${client.url} did not become leader in time, but may still be trying: ` +
        `see ${kvnodeAtNode("status")}.`,
      EXIT.indeterminate,
    );
  }
  return { node: now.node, role: now.role, epoch: now.epoch, leader: now.leader };
}
