/** `kvnode promote`: makes a node the leader of its group. */

import type { Command } from "commander";
import { votingFollowers } from "../api/quorum-risk.ts";
import type { StatusAnswer } from "../api/status.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { quorumCommand, type Target, type TlsFlags } from "../diagnosis/advised-commands.ts";
import { addClientOptions, type ClientOptions, clientOfOneNode } from "./client-options.ts";
import { type NodeClient, pollUntil, type Reply, refusal } from "./node-client.ts";
import { colors, printJson, printLine, printNote } from "./output.ts";

interface PromoteOptions extends ClientOptions {
  readonly forceUnclean?: boolean;
}

/** The new leader, as described by the response. */
type NewLeader = Pick<StatusAnswer, "node" | "role" | "epoch" | "leader">;

/** An election is quick, but takes longer if state must first be copied from another node. */
const PROMOTE_TIMEOUT_MS = 30_000;
const STATUS_TIMEOUT_MS = 2_000;
const POLL_MS = 100;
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
  addClientOptions(
    command,
    [
      "kvnode promote --node http://127.0.0.1:5001",
      "kvnode promote --node http://127.0.0.1:5001 --force-unclean",
    ],
    PROMOTE_TIMEOUT_MS,
  );
}

async function promote(options: PromoteOptions): Promise<void> {
  const client = clientOfOneNode(options, "to promote");
  const force = options.forceUnclean ?? false;
  if (force) printNote(WARNING, colors.yellow);
  const newLeader = await runElection(client, options, force);
  const { ready, reason, advice } = await waitUntilReady(client.within(STATUS_TIMEOUT_MS), options);
  if (options.json) return printJson({ ...newLeader, ready, reason });
  const { node, leader, epoch } = newLeader;
  printLine(`${node} (${leader ?? client.url}) is the leader in epoch ${epoch}.`);
  if (!ready) printNote(`It can't accept writes yet: ${reason}${advice}`, colors.yellow);
}

interface Readiness {
  readonly ready: boolean;
  /** The reason that the node reports. */
  readonly reason: string | null;
  /** A suggested remedy; may be empty. */
  readonly advice: string;
}

/**
 * Waits for the followers to connect to the new leader. Any that are still missing afterwards need
 * the operator's attention.
 */
async function waitUntilReady(client: NodeClient, flags: TlsFlags): Promise<Readiness> {
  const target = { ...flags, node: client.url };
  const poll = async (): Promise<Readiness> => {
    try {
      const status = (await client.get("/status?data=false")) as unknown as StatusAnswer;
      // Older nodes do not report `ready`.
      if (status.ready !== false) return { ready: true, reason: null, advice: "" };
      return { ready: false, reason: status.reason ?? null, advice: lowerQuorum(target, status) };
    } catch (error) {
      // The election succeeded, whatever has happened to the node since.
      if (!(error instanceof CommandError)) throw error;
      return { ready: false, reason: error.message, advice: "" };
    }
  };
  return pollUntil(FOLLOWERS_MS_MAX, poll, ({ ready }) => ready);
}

/**
 * Advice for permanently lost followers. It includes `force`, because lowering the quorum would
 * otherwise be refused too.
 */
function lowerQuorum(target: Target, status: StatusAnswer): string {
  const { writeQuorum } = status;
  const connectedCount = votingFollowers(status).filter(({ connected }) => connected).length;
  if (writeQuorum === null || connectedCount >= writeQuorum) return "";
  const command = quorumCommand(target, connectedCount, true);
  return ` If they are permanently lost, lower the write quorum to ${connectedCount}: ${command}`;
}

async function runElection(
  client: NodeClient,
  options: PromoteOptions,
  force: boolean,
): Promise<NewLeader> {
  const deadlineMs = performance.now() + options.timeout;
  let reply: Reply;
  try {
    reply = await client.request({
      method: "POST",
      path: "/admin/promote",
      body: JSON.stringify({ force }),
    });
  } catch (error) {
    // Only the response was lost. The node's status shows whether the election succeeded.
    if (!(error instanceof CommandError) || error.exitCode !== EXIT.indeterminate) throw error;
    return waitUntilItLeads(client, deadlineMs);
  }
  if (reply.ok) return reply.body as unknown as NewLeader;
  if (options.json) printLine(reply.text.trim());
  throw refusal(reply);
}

async function waitUntilItLeads(node: NodeClient, deadlineMs: number): Promise<NewLeader> {
  do {
    const leftMs = Math.max(POLL_MS, deadlineMs - performance.now());
    const client = node.within(Math.min(STATUS_TIMEOUT_MS, leftMs));
    try {
      const now = (await client.get("/status?data=false")) as unknown as NewLeader;
      if (now.role === "leader") {
        return { node: now.node, role: now.role, epoch: now.epoch, leader: now.leader };
      }
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
    }
    await Bun.sleep(POLL_MS);
  } while (performance.now() < deadlineMs);
  throw new CommandError(
    `${node.url} did not become leader in time, but may still be trying: see kvnode status.`,
    EXIT.indeterminate,
  );
}
