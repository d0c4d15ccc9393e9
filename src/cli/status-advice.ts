/** The advice of `kvnode status`. It counts nodes as an election does, so its commands succeed. */
import {
  nodesToElect,
  nodesToPromote,
  type QuorumSetup,
  quorumRisk,
  safestQuorum,
} from "../api/quorum-risk.ts";
import type { StatusAnswer } from "../api/status.ts";
import { anyOf, list } from "../base/words.ts";
import type { TlsFlags } from "./access/credentials.ts";
import { configCommand, promoteCommand } from "./advised-commands.ts";
import type { Group, Member } from "./group.ts";

type Answering = Member & { readonly status: StatusAnswer };

/** A warning, and the command that removes it, if the leader's quorum rules out a safe failover. */
export function quorumWarning({ leader }: Group, flags: TlsFlags): string | undefined {
  if (leader?.status === undefined) return undefined;
  const setup = setupOf(leader.status);
  const risk = quorumRisk(setup);
  if (risk === undefined) return undefined;
  const writeQuorum = safestQuorum(setup);
  return writeQuorum === undefined
    ? `${risk} Automatic failover needs a group of at least three nodes.`
    : `${risk} To change that: ${configCommand(leader.url, { writeQuorum }, flags)}`;
}

/** Names the members that an incomplete upgrade waits for. Earlier releases omit `upgraded`. */
export function upgradeNote({ members }: Group): string | undefined {
  const reports = members.map(({ status }) => status?.upgraded);
  if (reports.includes(true) || !reports.includes(false)) return undefined;
  const awaited = members.filter(({ status, follower }) =>
    status === undefined
      ? follower?.connected !== true
      : status.upgraded === undefined || follower?.connected === false,
  );
  return incompleteUpgrade(awaited.map(({ address }) => address));
}

/** The note for a group or cluster whose nodes are not all known to be upgraded. */
export function incompleteUpgrade(awaited: readonly string[]): string {
  const who = awaited.length === 0 ? "" : `: upgrade or start ${list(awaited)}`;
  return (
    `Not all nodes have connected with this release yet${who}. Until then, the nodes keep the ` +
    "old file format and can be downgraded."
  );
}

/**
 * Explains how to get a leader. Returns undefined if no member with data responds; the nodes' own
 * reasons for not being ready are then all that is known.
 */
export function leaderAdvice({ members }: Group, flags: TlsFlags): string | undefined {
  const answering = members.filter((member): member is Answering => member.status !== undefined);
  const holders = answering.filter(canVote).toSorted(newestFirst);
  const [best] = holders;
  if (best === undefined) return undefined;
  const { members: addresses, durable, leader: last } = best.status;
  const setup = setupOf(best.status);
  const silent = addresses.filter((one) => !answering.some(({ address }) => address === one));
  const promote = promoteCommand(best.url, flags);
  const lacking = nodesToPromote(setup) - holders.length;
  // Without disks, no node can come back with more data, so an election only needs responses.
  if (lacking > 0 && (durable || silent.length > 0)) {
    const force = `${promote} --force-unclean`;
    return silent.length < lacking && durable
      ? "There is no leader, and too few nodes still have their data for a safe election. " +
          `Restore their disks, or accept that acknowledged writes may be lost: ${force}`
      : `There is no leader, and a safe election needs more nodes: start ${
          durable ? anyOf(silent, lacking) : list(silent)
        }. If that is impossible, accept that acknowledged writes may be lost: ${force}`;
  }
  if (!setup.automaticFailover) {
    const restart = last !== null && silent.includes(last) ? `Start ${last} again, or p` : "P";
    return `There is no leader. ${restart}romote a node: ${promote}`;
  }
  const absent = nodesToElect(setup) - (addresses.length - silent.length);
  return absent > 0
    ? `There is no leader, and an election needs more nodes: start ${anyOf(silent, absent)}, or ` +
        `promote a node and then lower the write quorum: ${promote}`
    : "There is no leader yet, but enough nodes are running to elect one. If there is none " +
        `after FAILOVER_TIMEOUT, check the network between them, or promote one: ${promote}`;
}

function setupOf({ members, writeQuorum, automaticFailover = false }: StatusAnswer): QuorumSetup {
  return { nodes: members.length, writeQuorum: writeQuorum ?? 0, automaticFailover };
}

/** A node that has moved is reachable from here, but not at the address that the others use. */
function canVote({ address, status }: Answering): boolean {
  return !status.blank && !status.storageFailed && status.members.includes(address);
}

function newestFirst({ status: one }: Answering, { status: other }: Answering): number {
  return other.epoch - one.epoch || other.watermark - one.watermark;
}
