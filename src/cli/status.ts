/** `kvnode status`: shows all nodes in a table. */

import type { Command } from "commander";
import type { FollowerStatus, StatusAnswer } from "../api/status.ts";
import { count, duration } from "../base/words.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { findGroup, type Group, type Member, nameOf } from "./group.ts";
import { colors, printJson, printLine, printNote, printTable } from "./output.ts";
import { findPartitioned } from "./partitioned/cluster-status.ts";
import { showCluster } from "./partitioned/show-status.ts";
import { leaderAdvice, quorumWarning, upgradeNote } from "./status-advice.ts";

interface StatusOptions extends ClientOptions {
  readonly partitions?: boolean;
}

/** A hung node must not delay the table. */
const STATUS_TIMEOUT_MS = 2_000;

const HEADINGS = ["NODE", "ADDRESS", "ROLE", "EPOCH", "KEYS", "WATERMARK", "LAG", "STATE"];

/** Registers the command. */
export function addStatus(program: Command): void {
  const command = program
    .command("status")
    .summary("show all nodes with their role, epoch and lag")
    .description(
      "Gets the member list from one node and shows the status of every member, even " +
        "without a leader. Unreachable nodes are marked in the table. In a partitioned " +
        "cluster, it shows the workers and the state of the partitions; --node may be the " +
        "controller or any worker.",
    )
    .option("--partitions", "list all partitions, not only the unhealthy ones")
    .action(status);
  const examples = [
    "kvnode status",
    "kvnode status --node http://127.0.0.1:5003",
    "kvnode status --node 127.0.0.1:8000 --partitions",
    "kvnode status --json",
  ];
  addClientOptions(command, examples, STATUS_TIMEOUT_MS);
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
    const leader = group.leader?.address ?? group.reportedLeader;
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
  for (const reason of reportsOf(group, notReady)) printNote(colors.yellow(`not ready: ${reason}`));
  const advice = leader ? undefined : (whyLeaderUnreachable(group) ?? leaderAdvice(group, options));
  if (advice !== undefined) printNote(advice);
  const upgrade = upgradeNote(group);
  if (upgrade !== undefined) printNote(upgrade);
  const risk = quorumWarning(group, options);
  if (risk !== undefined) printNote(colors.yellow(`warning: ${risk}`));
  for (const loss of reportsOf(group, ({ possibleLoss }) => possibleLoss)) {
    printNote(colors.yellow(`warning: ${loss}`));
  }
}

/** Older nodes do not report `ready`. */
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

/** Formats a follower's lag, which is unknown while it is disconnected. */
function lagOf({ connected, lagEntries, lagMs }: FollowerStatus): string {
  if (!connected) return "unknown";
  return lagEntries === 0 ? "none" : `${count(lagEntries, "entry", "entries")}, ${duration(lagMs)}`;
}

/** The state of a node that is unreachable from here, as far as its leader knows it. */
function stateByLeader({ follower, isHostUnknown }: Member): string {
  const answer = isHostUnknown ? "host not found" : "unreachable";
  if (!follower?.connected) return colors.red(answer);
  const state = follower.synced ? "synced" : "catching up";
  return colors.yellow(`${state} according to its leader; ${answer} from here`);
}

function stateOf(member: Member, own: StatusAnswer, { leader }: Group): string {
  const { follower } = member;
  if (member === leader) {
    return own.ready === false ? colors.red("leading, rejects writes") : colors.green("leading");
  }
  if (own.role === "leader") return colors.yellow("leader of an older epoch");
  if (own.role === "candidate") return colors.yellow("requesting votes");
  if (own.blank) return colors.yellow("empty: no data yet");
  if (leader === undefined) {
    return own.ready
      ? colors.green(`following ${own.leader}`)
      : colors.yellow("waiting for a leader");
  }
  if (!follower) return colors.yellow("unknown to its leader");
  if (!follower.connected) return colors.yellow("not connected to its leader");
  return follower.synced ? colors.green("synced") : colors.yellow("catching up");
}

/** If the followers are in contact with the leader, returns why it is unreachable from here. */
function whyLeaderUnreachable({ members, reportedLeader }: Group): string | undefined {
  const hasLiveLeader = members.some(({ status: own }) => own?.role === "follower" && own.ready);
  return hasLiveLeader
    ? members.find(({ address }) => address === reportedLeader)?.problem
    : undefined;
}

/** Returns each distinct message once, with the nodes that report it. */
function reportsOf(
  { members }: Group,
  sentencesOf: (own: StatusAnswer) => readonly string[],
): readonly string[] {
  const reporters = new Map<string, string[]>();
  for (const { status: own } of members) {
    for (const sentence of own === undefined ? [] : sentencesOf(own)) {
      reporters.set(sentence, [...(reporters.get(sentence) ?? []), own?.node ?? "?"]);
    }
  }
  return [...reporters].map(([sentence, nodes]) => `${sentence} (reported by ${nodes.join(", ")})`);
}

/** The status fields that `--json` includes. They are null for an unreachable node. */
const JSON_FIELDS = [
  ...(["leader", "epoch", "synced", "ready", "reason", "blank"] as const),
  ...(["keys", "watermark", "commitWatermark", "upgraded"] as const),
];

function toJson({ address, status: own, problem, follower }: Member): unknown {
  const { node, address: _address, ...asSeenByLeader } = follower ?? { node: null, address };
  return {
    node: own?.node ?? node,
    address,
    reachable: own !== undefined,
    role: own?.role ?? (follower ? "follower" : null),
    ...Object.fromEntries(JSON_FIELDS.map((field) => [field, own?.[field] ?? null])),
    possibleLoss: own?.possibleLoss ?? [],
    ...(follower ? { asSeenByLeader } : {}),
    ...(problem === undefined ? {} : { problem }),
  };
}

function asDelay(delay: number | string): string {
  return typeof delay === "number" ? `${delay}ms` : delay;
}
