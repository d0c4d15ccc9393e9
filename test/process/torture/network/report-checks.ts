/**
 * Checks that `/ready`, `kvnode status` and the log are accurate during a network split, allowing
 * each of them time to detect it.
 */
import { KVNODE_COMMAND, runKvnode } from "../../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import type { Member, Members } from "../members.ts";
import { nameOf, type VirtualNetwork } from "./virtual-network.ts";

/** Nodes drop a silent link after three seconds. */
const NOTICE_MS_MAX = 15_000;

export interface Split {
  readonly members: Members;
  readonly network: VirtualNetwork;
  /** The leader at the time of the split. */
  readonly leader: Member;
  /** The length of each node's log before the split, in characters. */
  readonly logged: ReadonlyMap<Member, number>;
  /** Whether CLI requests get through wherever the nodes' messages do. */
  readonly commandsArrive: boolean;
}

/** Returns a message for each inaccurate report. */
export async function findInaccuracies(split: Split): Promise<readonly string[]> {
  const checks = [readinessIsTrue, logIsTrue, ...(split.commandsArrive ? [statusIsTrue] : [])];
  const found: string[] = [];
  for (const check of checks) {
    let inaccuracies: readonly string[] = [];
    await waitUntil(
      async () => {
        inaccuracies = await check(split);
        return inaccuracies.length === 0;
      },
      { what: "the reports to be accurate", timeoutMs: NOTICE_MS_MAX },
    ).catch((error: Error) => {
      // If the check itself failed, report its error.
      found.push(...(inaccuracies.length > 0 ? inaccuracies : [error.message]));
    });
  }
  return found;
}

/** A leader must be ready if it reaches enough followers, and a follower if it reaches a leader. */
async function readinessIsTrue({ members, network }: Split): Promise<readonly string[]> {
  const statuses = await Promise.all(members.all.map((each) => each.status()));
  const answers = await Promise.all(members.all.map((each) => each.ask("GET", "/ready")));
  return members.all.flatMap(({ id, number }, index) => {
    const joined = members.all.filter((other) => {
      return other.number !== number && network.areConnected(number, other.number);
    });
    const leads = statuses[index]?.role === "leader";
    const expected = leads
      ? joined.length >= members.writeQuorum
      : joined.some((other) => statuses[other.number]?.role === "leader");
    const ready = answers[index]?.ok === true;
    if (ready === expected) return [];
    const role = leads ? "leads" : "follows";
    return [`${id} ${role}, reaches ${joined.length} other nodes and reports ready: ${ready}`];
  });
}

/** Both ends must log a broken link, except for a follower that has found another leader. */
async function logIsTrue({ members, network, leader, logged }: Split): Promise<readonly string[]> {
  const linesOf = (member: Member) => member.output.slice(logged.get(member)).split("\n");
  const silent: string[] = [];
  for (const follower of members.all) {
    if (follower === leader || network.areConnected(follower.number, leader.number)) continue;
    const lost = linesOf(follower).some((line) => line.includes('"leader.lost"'));
    const isServed = (await follower.ask("GET", "/ready")).ok;
    if (!lost && !isServed) silent.push(`the log of ${follower.id} lacks leader.lost`);
    const recorded = linesOf(leader).some((line) => {
      return /"follower\.(lost|unreachable)"/.test(line) && line.includes(follower.url);
    });
    if (!recorded) silent.push(`the log of ${leader.id} lacks follower.lost for ${follower.id}`);
  }
  return silent;
}

/**
 * `kvnode status`, run on the old leader's host, must show which nodes are reachable from there.
 */
async function statusIsTrue({ members, network, leader }: Split): Promise<readonly string[]> {
  const { through = [] } = network.places[leader.number] ?? {};
  const command = [...through, ...KVNODE_COMMAND];
  const { stdout, stderr } = await runKvnode(["status", "--json", "--node", leader.url], {
    command,
  });
  if (stdout === "") return [`kvnode status printed nothing: ${stderr}`];
  const { nodes } = JSON.parse(stdout) as { nodes: { address: string; reachable: boolean }[] };
  return members.all.flatMap(({ url, number }) => {
    const expected = number === leader.number || network.areConnected(number, leader.number);
    const reported = nodes.find(({ address }) => address === url)?.reachable;
    if (reported === expected) return [];
    return [`kvnode status on ${leader.id} reports ${nameOf(number)} as reachable: ${reported}`];
  });
}
