/** `kvnode status`: one table of all nodes. */

import type { Command } from "commander";
import type { FollowerStatus, StatusAnswer } from "../api/status.ts";
import { count, duration } from "../base/words.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { findGroup, type Group, type Member, nameOf } from "./group.ts";
import { colors, printJson, printLine, printNote, printTable } from "./output.ts";
import { findPartitioned } from "./partitioned/cluster-status.ts";
import { showCluster } from "./partitioned/show-status.ts";
import { leaderAdvice, quorumWarning } from "./status-advice.ts";

interface StatusOptions extends ClientOptions {
  readonly partitions?: boolean;
}

/** A node that hangs must not hold up the table of the others. */
const ASK_TIMEOUT_MS = 2_000;

const HEADINGS = ["NODE", "ADDRESS", "ROLE", "EPOCH", "KEYS", "WATERMARK", "LAG", "STATE"];

/** Adds the command to the program. */
export function addStatus(program: Command): void {
  const command = program
    .command("status")
    .summary("a table of all nodes, who leads, in which epoch, and who lags")
    .description(
      "Asks a node who belongs to its group, and then all of them, also where nobody leads. A " +
        "node that does not answer stands in the table as such. In a partitioned cluster, " +
        "whether the controller or a worker is asked: the workers, and how the partitions are.",
    )
    .option("--partitions", "every partition, not only those that are not as they should be")
    .action(status);
  const examples = [
    "kvnode status",
    "kvnode status --node http://127.0.0.1:5003",
    "kvnode status --node 127.0.0.1:8000 --partitions",
    "kvnode status --json",
  ];
  addClientOptions(command, examples, ASK_TIMEOUT_MS);
}

async function status(options: StatusOptions): Promise<void> {
  const cluster = await findPartitioned(clientOf(options));
  if (cluster === undefined) return showGroup(options);
  const { partitions: all = false, json = false } = options;
  showCluster(cluster, { all, json });
}

async function showGroup(options: ClientOptions): Promise<void> {
  const group = await findGroup(options.node, options.timeout);
  if (options.json) {
    const leader = group.leader?.address ?? group.believed;
    return printJson({ leader, nodes: group.members.map(toJson) });
  }
  const leader = group.leader?.status;
  if (leader) {
    printLine(
      `write quorum ${leader.writeQuorum} of ${leader.followers.length}, ` +
        `delay ${asDelay(leader.minDelay)}–${asDelay(leader.maxDelay)}, ` +
        `epoch ${leader.epoch}, committed up to ${leader.commitWatermark}\n`,
    );
  }
  printTable(
    HEADINGS,
    group.members.map((member) => rowOf(member, group)),
  );
  for (const reason of said(group, notReady)) printNote(colors.yellow(`not ready: ${reason}`));
  const advice = leader ? undefined : (whyNotAsked(group) ?? leaderAdvice(group, options));
  if (advice !== undefined) printNote(advice);
  const risk = quorumWarning(group, options);
  if (risk !== undefined) printNote(colors.yellow(`warning: ${risk}`));
  for (const loss of said(group, ({ possibleLoss }) => possibleLoss)) {
    printNote(colors.yellow(`warning: ${loss}`));
  }
}

/** A node of an earlier version does not say whether it is ready. */
function notReady({ ready, reason }: StatusAnswer): readonly string[] {
  return ready === false && typeof reason === "string" ? [reason] : [];
}

function rowOf(member: Member, group: Group): string[] {
  const { address, status: own, follower } = member;
  const role = own?.role ?? (follower ? "follower" : "?");
  const watermark = own?.watermark ?? (follower?.connected ? follower.watermark : "");
  const lag = follower === undefined ? "" : lagOf(follower);
  const state = own === undefined ? stateByLeader(member) : stateOf(member, own, group);
  const texts = [role, own?.epoch ?? "", own?.keys ?? "", watermark].map(String);
  return [nameOf(member), address, ...texts, lag, state];
}

/** How far a follower is behind; of one that is away nobody knows. */
function lagOf({ connected, lagEntries, lagMs }: FollowerStatus): string {
  if (!connected) return "unknown";
  return lagEntries === 0 ? "none" : `${count(lagEntries, "entry", "entries")}, ${duration(lagMs)}`;
}

/** The state of a node that does not answer here: its leader may know it. */
function stateByLeader({ follower, unknownHere }: Member): string {
  const answer = unknownHere ? "its host is unknown here" : "no answer";
  if (!follower?.connected) return colors.red(answer);
  const state = follower.synced ? "synced" : "catching up";
  return colors.yellow(`${state}, says its leader; ${unknownHere ? answer : "no answer here"}`);
}

function stateOf(member: Member, own: StatusAnswer, { leader }: Group): string {
  const { follower } = member;
  if (member === leader) {
    return own.ready === false ? colors.red("leads, refuses writes") : colors.green("leading");
  }
  if (own.role === "leader") return colors.yellow("leads an older epoch");
  if (own.role === "candidate") return colors.yellow("asks for promises to lead");
  if (own.blank) return colors.yellow("blank: it holds nothing yet");
  if (leader === undefined) {
    return own.ready ? colors.green(`follows ${own.leader}`) : colors.yellow("waits for a leader");
  }
  if (!follower) return colors.yellow("its leader does not know it");
  if (!follower.connected) return colors.yellow("not connected to its leader");
  return follower.synced ? colors.green("synced") : colors.yellow("catching up");
}

/**
 * Why the leader does not answer here, where its followers hear it: only the way from here is
 * broken.
 */
function whyNotAsked({ members, believed }: Group): string | undefined {
  const isHeard = members.some(({ status: own }) => own?.role === "follower" && own.ready);
  return isHeard ? members.find(({ address }) => address === believed)?.problem : undefined;
}

/** Each sentence once, with the nodes that say it. */
function said(
  { members }: Group,
  sentencesOf: (own: StatusAnswer) => readonly string[],
): readonly string[] {
  const sayers = new Map<string, string[]>();
  for (const { status: own } of members) {
    for (const sentence of own === undefined ? [] : sentencesOf(own)) {
      sayers.set(sentence, [...(sayers.get(sentence) ?? []), own?.node ?? "?"]);
    }
  }
  return [...sayers].map(([sentence, nodes]) => `${sentence} (says ${nodes.join(", ")})`);
}

/** What a node says of itself, as far as `--json` passes it on; null where it does not answer. */
const TOLD = [
  ...(["leader", "epoch", "synced", "ready", "reason", "blank"] as const),
  ...(["keys", "watermark", "commitWatermark"] as const),
];

function toJson({ address, status: own, problem, follower }: Member): unknown {
  const { node, address: _address, ...asSeenByLeader } = follower ?? { node: null, address };
  return {
    node: own?.node ?? node,
    address,
    reachable: own !== undefined,
    role: own?.role ?? (follower ? "follower" : null),
    ...Object.fromEntries(TOLD.map((field) => [field, own?.[field] ?? null])),
    possibleLoss: own?.possibleLoss ?? [],
    ...(follower ? { asSeenByLeader } : {}),
    ...(problem === undefined ? {} : { problem }),
  };
}

function asDelay(delay: number | string): string {
  return typeof delay === "number" ? `${delay}ms` : delay;
}
