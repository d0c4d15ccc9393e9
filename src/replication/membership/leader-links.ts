/** Makes a leader's links, followers and quorums match the group's members. */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { type GroupMember, isVoter } from "../../entries/membership.ts";
import type { Joining } from "../leader/joining.ts";
import type { LeaderParts } from "../leader/leadership.ts";

/**
 * `members` has the current addresses. A member that is no longer among them keeps its link unless
 * `dropsOthers` is set, so that it still learns of its removal.
 */
export function linkMembers(
  { leader, links, leadership }: LeaderParts,
  joining: Joining,
  { members, dropsOthers }: { members: readonly GroupMember[]; dropsOthers: boolean },
): void {
  links.peers.forEach(({ slot, address }, index) => {
    const member = members.find((each) => each.slot === slot);
    const isOutdated = member === undefined ? dropsOthers : member.address !== address;
    if (isOutdated && leader.followers[index]?.removed === false) {
      joining.disconnect(index);
    }
  });
  const added = members
    .filter(({ slot }) => slot !== leadership.slot && links.indexOf(slot) < 0)
    .map((member) => joining.connect(member));
  const { outgoing } = leader.quorum.membership ?? {};
  const counts = (member: GroupMember) =>
    isVoter(member) || (member.role === "joining" && INJECTED_BUG === "joining-counts");
  const indexesOf = (slots: readonly number[]) =>
    slots.map((slot) => links.indexOf(slot)).filter((index) => index >= 0);
  leader.setVoters(
    indexesOf(members.filter(counts).map(({ slot }) => slot)),
    outgoing && {
      followers: indexesOf(outgoing.slots),
      required: outgoing.writeQuorum + (outgoing.slots.includes(leadership.slot) ? 0 : 1),
    },
  );
  joining.votersChanged(added);
}
