/** Notes on voters that do not vote, and on reports of removals that a group has not made. */

import { kvnodeAtNode } from "#base/text/terms.ts";
import { list } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import { type Group, listedVoters, type Member } from "./group.ts";
import { note, reportsOf } from "./note.ts";
import { votersOf } from "./recovery.ts";

/** The nodes that respond and are listed as voters, but whose vote no election would count. */
export function idleVoters<Node extends Member>(nodes: readonly Node[]): Node[] {
  const listed = listedVoters(nodes);
  return nodes.filter(({ address, status }) => {
    if (status === undefined || !listed.includes(address)) return false;
    const { removed, blank, storageFailed, cause } = status;
    return removed || blank || storageFailed || cause?.empty !== undefined;
  });
}

export function removalWarnings({ members }: Group): Note[] {
  const stopped = idleVoters(members).filter(({ status }) => status?.removed);
  return [
    ...stopped.map(({ address }) =>
      note(`warning: ${address} is listed as a voter, but does not vote, as it counts as removed.`),
    ),
    ...reportsOf(
      members.flatMap(({ status }) => status ?? []),
      ({ ignoredReports = {} }) => Object.values(ignoredReports).map((text) => `warning: ${text}`),
    ),
  ];
}

/**
 * The next step of a group that lacks nodes because they have heard of their removal. A restart
 * brings those back, so nothing must be forced, emptied or restored.
 */
export function choiceOfSides({ members, removed }: Group): Note | undefined {
  const listed = listedVoters(members);
  const voters = votersOf(members);
  const hasVoters = voters.length > 0;
  // If the reporter's side lists the node, it lacks that vote too, and must recover to add it.
  const isAwaited = ({ address, status }: Member) =>
    voters.some(
      (one) =>
        status?.cause?.otherSide?.includes(one.address) && one.status.members.includes(address),
    );
  const stopped = [...(removed ? [removed] : []), ...members]
    .filter(({ status }) => status?.cause?.reporter)
    .filter((node) => !hasVoters || (listed.includes(node.address) && !isAwaited(node)));
  // One node without later writes, and without a group, may simply hold the last copy.
  const isAlone = !hasVoters && stopped.length === 1 && !stopped[0]?.status?.cause?.mustChoose;
  if (stopped.length === 0 || isAlone) return undefined;
  const nodes = list(
    stopped.map(({ address }) => address),
    stopped.length,
  );
  return note(
    `Writes are refused. Choose a side, follow the advice above to add or restart ${nodes}, and ` +
      `run ${kvnodeAtNode("status")} again.`,
  );
}
