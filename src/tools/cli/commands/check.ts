/** `kvnode check`: verifies that all nodes hold the same keys, values and versions. */

import type { Command } from "commander";
import { CommandError } from "#base/process/exit-code.ts";
import { kvnode, kvnodeAtNode } from "#base/text/terms.ts";
import { leaderAmong, type Member, nameOf } from "#server/diagnosis/group.ts";
import { idleVoters } from "#server/diagnosis/removals.ts";
import { checkCluster } from "../check/check-cluster.ts";
import { inCommonState } from "../check/common-state.ts";
import {
  areEqual,
  compareUntil,
  Digests,
  findDifferences,
  incomplete,
  printDifferences,
  type Replica,
  showAbsence,
  showCounts,
} from "../check/compare.ts";
import type { Differences } from "../check/dumps.ts";
import { count, printJson, printLine, printTable } from "../io/output.ts";
import { findGroup, findPartitioned } from "../nodes/discovery.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { pollUntil } from "../nodes/retry.ts";
import {
  addClientOptions,
  type ClientOptions,
  clientOf,
  waitOption,
} from "../options/client-options.ts";

interface CheckOptions extends ClientOptions {
  readonly wait: number;
  /** Whether to wait for host names that do not resolve, which only an explicit --wait does. */
  readonly awaitsNames: boolean;
}

type Digested = Member & Replica & { readonly node: string };

/** How each node differs from the reference node. Only nodes with another digest appear. */
type AllDifferences = ReadonlyMap<Digested, Differences>;

/**
 * The request timeout. It is short, so that a hung node does not delay the result for the others.
 */
const STATUS_TIMEOUT_MS = 2_000;

export function addCheck(program: Command): void {
  const command = program
    .command("check")
    .summary("check that all replicas are equal")
    .description(
      "Compares the digests of all nodes, even without a leader, and waits briefly for " +
        "replication to catch up. If they still differ, it compares every key with the leader " +
        "(or the most up-to-date node) and lists missing, extra and stale keys. Clients " +
        "may write meanwhile. In a partitioned cluster, it gets the " +
        "placement from the controller or any worker and compares the replicas of each partition.",
    )
    .addOption(waitOption("how long to wait for the nodes to respond and converge", "5s"))
    .action(check);
  const examples = [
    kvnode("check"),
    kvnode("check --wait 30s"),
    kvnode("check --json"),
    kvnode("check --node 127.0.0.1:8000"),
  ];
  addClientOptions(command, examples, STATUS_TIMEOUT_MS);
}

async function check(options: Omit<CheckOptions, "awaitsNames">, command: Command): Promise<void> {
  const startedAtMs = performance.now();
  const client = clientOf(options, { acceptsController: true });
  const find = () => findPartitioned(client);
  const cluster = await pollUntil(options.wait, find, () => true);
  const wait = Math.max(0, options.wait - (performance.now() - startedAtMs));
  const awaitsNames = command.getOptionValueSource("wait") !== "default";
  if (cluster === undefined) return checkGroup(client, { ...options, wait, awaitsNames });
  return checkCluster(cluster, { waitMs: wait, json: options.json ?? false });
}

async function checkGroup(client: NodeClient, options: CheckOptions): Promise<void> {
  const digests = new Digests();
  const nodes = await compareUntil(options.wait, () => fetchDigests(client, digests), {
    isDone: (seen) => hasConverged(seen, options),
    differs: (seen) => !areEqual(seen),
  });
  const silent = nodes.filter(({ digest }) => digest === undefined);
  const equal = areEqual(nodes);
  const isEmpty = nodes.every(({ status }) => status?.blank);
  const idle = isEmpty ? [] : idleVoters(nodes);
  const differences: AllDifferences = equal ? new Map() : await compareAll(nodes);
  if (options.json) {
    const shown = nodes.map((node) => toJson(node, differences.get(node)));
    const isWhole = silent.length === 0 && idle.length === 0 && !isEmpty;
    printJson({ equal: equal && isWhole, nodes: shown, notVoting: idle.map((one) => one.address) });
  } else printComparison(nodes, differences);
  const problems = [...(equal ? [] : ["The nodes differ."]), ...idle.map(notVoting)];
  if (problems.length > 0) throw new CommandError(problems.join(" "));
  if (isEmpty) {
    throw new CommandError(`No node here has joined a group; ${kvnodeAtNode("status")} says why.`);
  }
  if (silent.length > 0) {
    const advice = silent.every(({ isHostUnknown }) => isHostUnknown)
      ? " from here: run this where their host names resolve (docker compose exec)"
      : "";
    const nameOf = ({ node, address }: Digested) => `${node} (${address})`;
    throw incomplete(nodes, { noun: "nodes", nameOf, advice });
  }
  if (!options.json) {
    const all = nodes.length === 1 ? "The only node has" : `All ${nodes.length} nodes are equal:`;
    printLine(`${all} ${count(nodes[0]?.keys ?? 0, "key")}.`);
  }
}

function notVoting({ node, address }: Digested): string {
  const status = kvnodeAtNode("status");
  return `${node} (${address}) is listed as a voter, but does not vote; ${status} says why.`;
}

async function fetchDigests(client: NodeClient, digests: Digests): Promise<readonly Digested[]> {
  const { members } = await findGroup(client);
  const digested = members.map(async (member) => {
    const node = nameOf(member);
    // Skip a node that gave no status. If it is frozen, the digest request would time out too.
    const absent = { client: undefined, partition: undefined, isBusy: member.isLoading };
    const replica = member.status ? await digests.fetch(node, client.at(member.url)) : absent;
    return { ...member, node, ...replica };
  });
  return inCommonState(await Promise.all(digested));
}

/**
 * Whether waiting longer is pointless. By default, a node whose host name does not resolve is not
 * awaited, because that usually means that the command runs outside the nodes' network. With
 * `awaitsNames` it is awaited, because a DNS cache may not have a new node's name yet.
 */
function hasConverged(nodes: readonly Digested[], { awaitsNames }: CheckOptions): boolean {
  const all = nodes.every(({ digest, isHostUnknown }) => {
    return digest !== undefined || (isHostUnknown && !awaitsNames);
  });
  const isEmpty = nodes.every(({ status }) => status?.blank);
  return all && areEqual(nodes) && !isEmpty && idleVoters(nodes).length === 0;
}

/** Compares each node's keys with those of the leader, or else of the most up-to-date node. */
async function compareAll(nodes: readonly Digested[]): Promise<AllDifferences> {
  const leader = leaderAmong(nodes);
  const rankOf = (node: Digested) => (node === leader ? Infinity : (node.status?.watermark ?? 0));
  // A node that counts itself as removed refuses to list its keys.
  const [reference, ...others] = nodes
    .filter(({ digest, status }) => digest !== undefined && !status?.removed)
    .sort((a, b) => rankOf(b) - rankOf(a));
  return findDifferences(reference, others);
}

function printComparison(nodes: readonly Digested[], differences: AllDifferences): void {
  const headings = ["NODE", "ADDRESS", "KEYS", "MISSING", "EXTRA", "STALE", "DIGEST"];
  const rows = nodes.map((one) => {
    const { node, address, keys, digest } = one;
    if (digest === undefined) return [node, address, showAbsence(one)];
    const counts = one.status?.removed
      ? ["-", "-", "-"]
      : showCounts([differences.get(one) ?? []].flat());
    return [node, address, String(keys), ...counts, digest.slice(0, 12)];
  });
  printTable(headings, rows);
  for (const one of nodes) {
    const found = differences.get(one);
    if (found !== undefined) printDifferences(one.node, " ", found);
  }
}

function toJson(digested: Digested, differences: Differences | undefined): unknown {
  const { node, address, keys = null, digest = null, problem } = digested;
  const { missing = [], extra = [], stale = [] } = differences ?? {};
  const reachable = digest !== null;
  return { node, address, reachable, keys, digest, missing, extra, stale, problem };
}
