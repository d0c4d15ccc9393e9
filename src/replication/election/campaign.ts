/** With what a node stands for the lead: by itself, because a person said so, or appointed. */
import type { Copy } from "../../api/assignment.ts";
import type { GroupRecord } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { randomId } from "../../base/random.ts";
import { epochWithin, firstEpoch, firstSequence } from "../../entries/epoch.ts";
import type { GroupState } from "../group-state.ts";
import { configuredMembers, inPlace, type Member } from "../members.ts";
import { everybody } from "./vote-count.ts";

export interface Campaign {
  /** All members that may promise, this node among them. */
  readonly members: readonly Member[];
  /** Which of them this node is. */
  readonly slot: number;
  /** See Takeover. */
  readonly electorates: readonly (readonly number[])[];
  /** Set where a person asked for it (`kvnode promote`), and may have forced it. */
  readonly manual?: { readonly force: boolean } | undefined;
  /** Set where this node may begin a new group, with this write quorum, if nobody remembers one. */
  readonly bootstrap?: { readonly writeQuorum: number } | undefined;
  /** Where the members would be if they have moved; see membersAsTold. */
  readonly moved?: readonly string[] | undefined;
  /**
   * Set where the group heals itself and nobody asked for this takeover. It takes as many nodes as
   * a write needs then, none of which hears a leader: else a node that was cut off alone could
   * depose a healthy one.
   */
  readonly automatic?: boolean | undefined;
  /** Set where a controller appoints. */
  readonly assigned?: AssignedElection | undefined;
}

export interface AssignedElection {
  readonly generation: number;
  /** See Assignment. */
  readonly begun: boolean;
  /** The copy number of each replica, by slot. */
  readonly copies: ReadonlyMap<number, number>;
  /** URL of the leader that this node hears, if any. */
  readonly lastLeader: string | undefined;
}

/** The copy number of the replica at this slot; 0 where nobody appoints. */
export function copyOf({ assigned }: Campaign, slot: number): number {
  return assigned?.copies.get(slot) ?? 0;
}

/** Without a controller, all members of the group vote. */
export function campaignAmong(
  state: GroupState,
  { members: addresses, slot }: { readonly members: readonly string[]; readonly slot: number },
  why: Pick<Campaign, "manual" | "bootstrap"> = {},
): Campaign {
  const members = inPlace(addresses);
  const moved = movedMembers(state);
  const automatic = why.manual === undefined && state.options.failoverMs !== undefined;
  return { members, slot, electorates: everybody(members.length), moved, automatic, ...why };
}

/**
 * Without a controller and unasked, two nodes stand where nobody leads: the one that led last, and
 * the one that is to begin the group. Undefined for all others, unless the group heals itself and
 * this one has waited long enough for a leader (`isDue`).
 */
export function automaticCampaign(state: GroupState, isDue: boolean): Campaign | undefined {
  const { address, bootstrap } = state.options;
  const { identity, slot, led, synced } = state.record;
  if (!state.blank) {
    const stands = identity !== undefined && (led === synced || isDue);
    return stands ? campaignAmong(state, { members: identity.members, slot }) : undefined;
  }
  if (bootstrap === undefined) {
    return undefined;
  }
  const known = identity?.members.indexOf(address) ?? -1;
  const members = identity === undefined || known < 0 ? bootstrap.members : identity.members;
  return campaignAmong(state, { members, slot: Math.max(0, known) }, { bootstrap });
}

/** With what this worker stands if the controller has appointed it; undefined if it has not. */
export function assignedCampaign(state: GroupState): Campaign | undefined {
  const { assigned, blank, follower, options } = state;
  const { node: worker } = options.hello;
  if (assigned === undefined || assigned.assignment.primary !== worker) {
    return undefined;
  }
  const { assignment, writeQuorum } = assigned;
  const own = assignment.members.find((member) => member.worker === worker);
  if (own === undefined) {
    return undefined;
  }
  const earlier = INJECTED_BUG === "earlier-forgotten" ? [] : assignment.earlier;
  const configurations = [...earlier, assignment];
  const everyone = new Map<number, Copy>();
  for (const copy of configurations.flatMap(({ members }) => members)) {
    everyone.set(copy.slot, copy);
  }
  const { generation, begun } = assignment;
  const copies = new Map([...everyone].map(([slot, { copy }]) => [slot, copy]));
  // A leader whose link is gone has nothing to settle any more that could be waited for.
  const lastLeader = follower.leadership?.address;
  return {
    members: [...everyone.values()].map(({ slot, address, worker }) => ({ slot, address, worker })),
    slot: own.slot,
    electorates: configurations.map(({ members }) => members.map(({ slot }) => slot)),
    bootstrap: blank ? { writeQuorum } : undefined,
    assigned: { generation, begun, copies, lastLeader },
  };
}

/** Where the members are if they have moved, as far as this node was told; see membersAsTold. */
export function movedMembers({ options, record }: GroupState): readonly string[] | undefined {
  const { address, bootstrap } = options;
  return configuredMembers(record, {
    address,
    ...(bootstrap && { configured: bootstrap.members }),
  });
}

export interface NewGroup {
  readonly epoch: number;
  /** Its entries have higher ones. */
  readonly sequence: number;
  readonly record: GroupRecord;
}

/**
 * With what a new group begins here, as nobody remembers anything; undefined where this node is not
 * to begin one, or its generation is over.
 */
export function newGroup({ record, assigned, options }: GroupState): NewGroup | undefined {
  const { clock, bootstrap, random } = options;
  const { promised: seen } = record;
  const timeOfDayMs = clock.timeOfDayMs();
  if (assigned !== undefined && record.identity !== undefined) {
    const { begun, generation } = assigned.assignment;
    const epoch = epochWithin({ generation, seen, random: random.next() });
    if (epoch === undefined) {
      return undefined;
    }
    const sequence = begun ? firstSequence(timeOfDayMs) : 0;
    return { epoch, sequence, record: { ...record, forcedEpoch: epoch } };
  }
  if (bootstrap === undefined) {
    return undefined;
  }
  const { members, writeQuorum } = bootstrap;
  const identity = { groupId: randomId(random), members, firstQuorum: writeQuorum };
  const epoch = firstEpoch({ timeOfDayMs, seen });
  return { epoch, sequence: 0, record: { ...record, identity, slot: 0 } };
}
