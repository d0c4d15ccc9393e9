/** `kvnode promote`: makes a node the leader of its group. */

import type { Command } from "commander";
import type { StatusAnswer } from "../api/status.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { configCommand } from "./advised-commands.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { lookUntil, NodeClient, type Reply, refusal } from "./node-client.ts";
import { colors, printJson, printLine, printNote } from "./output.ts";

interface PromoteOptions extends ClientOptions {
  readonly forceUnclean?: boolean;
}

/** What the answer says of the new leader. */
type Leading = Pick<StatusAnswer, "node" | "role" | "epoch" | "leader">;

/** A takeover takes a moment; where state is copied from another node first, some more. */
const PROMOTE_TIMEOUT_MS = 30_000;
const ASK_TIMEOUT_MS = 2_000;
const ASK_EVERY_MS = 100;
/** How long the followers of a new leader may take to come to it. */
const FOLLOWERS_MS_MAX = 3_000;

const WARNING =
  "warning: with --force-unclean the node takes over without those that do not answer, and what " +
  "only they hold of the acknowledged writes is lost for good.";

/** Adds the command to the program. */
export function addPromote(program: Command): void {
  const command = program
    .command("promote")
    .summary("make a node the leader")
    .description(
      "The node takes over its group: it asks the others for their promises, takes the newest " +
        "state from them, and leads in a new epoch. Where too few answer for that to be safe " +
        "nothing is changed, and the command says who is missing. It also says what the new " +
        "leader still lacks to take writes. A leader that comes back becomes a follower by itself.",
    )
    .option("--force-unclean", "take over without those who are missing: may lose writes")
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
  const force = options.forceUnclean ?? false;
  if (force) printNote(colors.yellow(WARNING));
  const leading = await takeOver(options, force);
  const { ready, reason, advice } = await waitUntilReady(options);
  if (options.json) return printJson({ ...leading, ready, reason });
  printLine(`${leading.node} (${leading.leader ?? options.node}) leads in epoch ${leading.epoch}.`);
  if (!ready) printNote(colors.yellow(`It can't take writes yet: ${reason}${advice}`));
}

interface Readiness {
  readonly ready: boolean;
  /** As the node says it. */
  readonly reason: string | null;
  /** What else can be done; may be empty. */
  readonly advice: string;
}

/**
 * Waits for the followers, which come to their new leader one by one; who is missing then, a person
 * has to look after.
 */
async function waitUntilReady(options: PromoteOptions): Promise<Readiness> {
  const client = new NodeClient(options.node, ASK_TIMEOUT_MS);
  const look = async (): Promise<Readiness> => {
    try {
      const status = (await client.get("/status?data=false")) as unknown as StatusAnswer;
      // A node of an earlier version does not say it.
      if (status.ready !== false) return { ready: true, reason: null, advice: "" };
      return { ready: false, reason: status.reason ?? null, advice: lowerQuorum(options, status) };
    } catch (error) {
      // It has taken over, whatever became of it since.
      if (!(error instanceof CommandError)) throw error;
      return { ready: false, reason: error.message, advice: "" };
    }
  };
  return lookUntil(FOLLOWERS_MS_MAX, look, ({ ready }) => ready);
}

/**
 * Advice for followers that are gone for good. It says `force`, as a lower quorum would be refused
 * too.
 */
function lowerQuorum(options: PromoteOptions, { followers, writeQuorum }: StatusAnswer): string {
  const there = followers.filter(({ connected }) => connected).length;
  if (writeQuorum === null || there >= writeQuorum) return "";
  const command = configCommand(options.node, { writeQuorum: there, force: true }, options);
  return ` If they are permanently lost, lower the write quorum to ${there}: ${command}`;
}

async function takeOver(options: PromoteOptions, force: boolean): Promise<Leading> {
  const deadlineMs = performance.now() + options.timeout;
  let reply: Reply;
  try {
    reply = await new NodeClient(options.node, options.timeout).request({
      method: "POST",
      path: "/admin/promote",
      body: JSON.stringify({ force }),
    });
  } catch (error) {
    // The answer was lost, not the takeover: the node itself knows what became of it.
    if (!(error instanceof CommandError) || error.exitCode !== EXIT.indeterminate) throw error;
    return waitUntilItLeads(options.node, deadlineMs);
  }
  if (reply.ok) return reply.body as unknown as Leading;
  if (options.json) printLine(reply.text.trim());
  throw refusal(reply);
}

async function waitUntilItLeads(node: string, deadlineMs: number): Promise<Leading> {
  do {
    const leftMs = Math.max(ASK_EVERY_MS, deadlineMs - performance.now());
    const client = new NodeClient(node, Math.min(ASK_TIMEOUT_MS, leftMs));
    try {
      const now = (await client.get("/status?data=false")) as unknown as Leading;
      if (now.role === "leader") {
        return { node: now.node, role: now.role, epoch: now.epoch, leader: now.leader };
      }
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
    }
    await Bun.sleep(ASK_EVERY_MS);
  } while (performance.now() < deadlineMs);
  throw new CommandError(
    `${node} did not say in time that it leads; it may go on trying: see kvnode status.`,
    EXIT.indeterminate,
  );
}
