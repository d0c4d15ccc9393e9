/** Turns the status of a group's nodes into the console's overview. */
import type { Note, Overview, OverviewNode } from "../api/overview.ts";
import { list } from "../base/words.ts";
import { addressesOf, type Group, type Member, uniqueName } from "./group.ts";
import { notesOf } from "./group-advice.ts";
import { groupHeadline } from "./group-headline.ts";
import { note } from "./note.ts";
import { figuresOf, plainNote } from "./overview-parts.ts";

/** Describes the group. A leader that this server can't reach is shown as down. */
export function groupOverview(group: Group): Overview {
  const { leader, removed } = group;
  const witness = leader ?? group.members.find(({ status }) => status !== undefined);
  const order = witness === undefined ? [] : addressesOf(witness);
  const place = ({ address }: Member) => (order.includes(address) ? order.indexOf(address) : 99);
  const members = [...group.members, ...(removed ? [removed] : [])].toSorted(
    (one, other) => place(one) - place(other),
  );
  const nodes = members.map((member) => nodeOf(member, witness, uniqueName(member, members)));
  const nameAt = (address: string) => nodes.find((node) => node.address === address)?.name;
  const links = members.flatMap(({ address, status }) =>
    (status?.followers ?? []).flatMap((follower) => {
      const [from, to] = [nameAt(address), nameAt(follower.address)];
      return from && to ? [{ from, to, up: follower.connected }] : [];
    }),
  );
  return {
    partitioned: false,
    leader: (leader && nameAt(leader.address)) ?? null,
    writeQuorum: witness?.status?.writeQuorum ?? null,
    headline: groupHeadline(group),
    warnings: [...absenceNotes(group), ...notesOf(group, {})].map(plainNote),
    nodes,
    links,
  };
}

function nodeOf(member: Member, witness: Member | undefined, name: string): OverviewNode {
  const { address, status, follower } = member;
  const { readOnly = [], learners = [] } = witness?.status ?? {};
  const own = status?.role === "worker" || status?.removed ? undefined : status?.role;
  const voterRole = own ?? (follower ? "follower" : null);
  return {
    name,
    address,
    role: readOnly.includes(address)
      ? "read-only"
      : learners.includes(address)
        ? "learner"
        : voterRole,
    state: stateOf(member),
    epoch: status?.epoch ?? null,
    lagEntries: follower?.connected ? follower.lagEntries : null,
    partitions: null,
    ...figuresOf(status),
  };
}

function stateOf({ status, follower, isLoading }: Member): OverviewNode["state"] {
  if (follower?.connected && (!follower.synced || status?.catchingUp)) return "catching up";
  if (status !== undefined) return status.ready === false ? "not ready" : "up";
  return follower?.connected ? "up" : isLoading ? "not ready" : "down";
}

/** `kvnode status` shows these members in its table, and has no note about them. */
function absenceNotes({ members, leader }: Group): Note[] {
  const away = members.filter(({ follower }) => follower?.connected === false);
  const names = (some: readonly Member[]) => list(some.map((one) => uniqueName(one, members)));
  const down = away.filter(({ status, isLoading }) => status === undefined && !isLoading);
  const cut = away.filter(({ status }) => status !== undefined);
  if (leader?.status?.ready === false) return [];
  return [
    down.length > 0 &&
      note(`Start ${names(down)}. Replace or remove a member that is permanently lost.`),
    cut.length > 0 && note(`Check the network between the leader and ${names(cut)}.`),
  ].filter((one) => one !== false);
}
