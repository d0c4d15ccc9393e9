/**
 * Checks that an acknowledged write has a quorum among the voters that its leader has committed.
 * A candidate may know nothing newer, so only such a write is safe from every election.
 */
import { votersOf } from "#core/entries/group/membership.ts";
import { QUORUM_KEY } from "#core/entries/group/quorum-entry.ts";
import { nameOf } from "../invariants/operation-log.ts";
import type { World } from "../world/world.ts";

/** One quorum entry of a leader. */
interface Configuration {
  readonly sequence: number;
  readonly voters: readonly number[];
  readonly copies: number;
  committedAtMs: number;
}

const NEVER = Number.POSITIVE_INFINITY;

export function watchCommittedQuorums(world: World): void {
  const { membership, nodes } = world.parameters;
  if (membership === undefined) return;
  const leaders = new Map<number, { all: Configuration[]; committed: () => number }>();
  /** The slots that each machine has had. */
  const slots = world.machines.map(({ slot }) => new Set(slot < nodes ? [slot] : []));
  const noteCommits = (epoch: number) => {
    const { all = [], committed } = leaders.get(epoch) ?? {};
    for (const each of all.filter(({ committedAtMs }) => committedAtMs === NEVER)) {
      if (each.sequence <= (committed?.() ?? 0)) each.committedAtMs = world.clock.nowMs();
    }
    return all;
  };

  world.observers.push(({ slot, node: { group } }) => {
    slots[slot]?.add(group.record.slot);
    const { leader, roster } = group;
    if (leader === undefined) return;
    const { epoch, replica, quorum } = leader;
    if (!leaders.has(epoch))
      leaders.set(epoch, { all: [], committed: () => leader.commitWatermark });
    const sequence = replica.get(QUORUM_KEY)?.sequence ?? 0;
    const all = leaders.get(epoch)?.all ?? [];
    if (all.at(-1)?.sequence !== sequence && roster.unmoved !== undefined) {
      const voters = votersOf(roster.unmoved);
      all.push({ sequence, voters, copies: quorum.elections + 1, committedAtMs: NEVER });
    }
    noteCommits(epoch);
  });

  world.acknowledgements.listeners.push(({ entry, invokedAtMs }, holders) => {
    const all = noteCommits(entry.epoch);
    const first = all.findLastIndex(({ committedAtMs }) => committedAtMs < invokedAtMs);
    // The leader has inherited an uncommitted entry, and no longer has the one before it.
    if (first < 0) return;
    const meanwhile = all.slice(first).filter(({ committedAtMs }) => committedAtMs !== NEVER);
    const holds = (voter: number) => holders.some((machine) => slots[machine]?.has(voter));
    if (!meanwhile.some(({ voters, copies }) => voters.filter(holds).length >= copies)) {
      const held = `${nameOf(entry.value)} is held by nodes ${holders.join(", ")}`;
      const voters = `the committed voters in slots ${all[first]?.voters.join(", ")}`;
      world.broken("held", `${held}, which are not a quorum of ${voters}`, entry.key);
    }
  });
}
