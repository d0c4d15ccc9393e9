/** Lists, adds and removes the members of a group; see MemberService. */

import { poll } from "#base/clock.ts";
import { isSamePlace } from "#base/endpoints/loopback.ts";
import { refusal } from "#base/errors.ts";
import type {
  MemberChange,
  MemberList,
  MemberService,
  MemberStatus,
} from "../../contracts/api/members.ts";
import { changingMember, type GroupMember, isVoter } from "../../entries/group/membership.ts";
import { QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import type { GroupLeader } from "../../replication/leader/group-leader.ts";
import { toError } from "../../replication/membership/advice.ts";
import { obstacleOf, obstacleToAutoJoin } from "../../replication/membership/probe.ts";
import * as refusals from "../../replication/membership/refusals.ts";
import type { Node } from "../../replication/node/node.ts";
import { stopping } from "../refusals.ts";
import type { GroupTopology } from "./topology.ts";

/** The extra time for a removal, which may include a leadership handover and an election. */
const REMOVAL_MS = 10_000;
const NO_GROUP = "This node has not joined a group yet; ask one of the members.";

export class GroupMembers implements MemberService {
  readonly #node: Node;
  readonly #topology: GroupTopology;

  constructor(node: Node, topology: GroupTopology) {
    this.#node = node;
    this.#topology = topology;
  }

  list(): MemberList {
    this.#topology.checkMember();
    return this.#list();
  }

  #list(): MemberList {
    const { roster, quorum, leader, replica } = this.#node.group;
    const { unmoved } = roster;
    if (unmoved === undefined || quorum === undefined) {
      throw refusal("recovering", this.#node.requiredAction ?? NO_GROUP);
    }
    const members = this.#members();
    const changing = members.find(({ slot }) => slot === changingMember(unmoved)?.slot);
    return {
      members: members.map((member) => this.#statusOf(member, leader)),
      writeQuorum: quorum.writes,
      defaultQuorum:
        quorum.membership?.defaultQuorum ??
        quorum.defaultQuorum ??
        (unmoved.defaultQuorum && (unmoved.revision > 0 || replica.get(QUORUM_KEY) === undefined)),
      changing: changing?.address ?? null,
    };
  }

  /** With `ifAsking`, nothing changes unless the node still asks to join when it is checked. */
  async add(
    address: string,
    options: { readonly readOnly: boolean; readonly ifAsking?: boolean },
  ): Promise<MemberChange> {
    const { readOnly, ifAsking } = options;
    const isAt = (member: GroupMember) => isSamePlace(member.address, address);
    const leader = await this.#settledLeader();
    const listed = this.#members().find(isAt);
    const stuck = leader.memberChanges.stuck;
    if (!ifAsking && stuck?.isAutomatic && isAt(stuck)) {
      // The node may have gone on since it asked, and then accepts only a person's addition.
      await this.remove(stuck.address);
      return this.add(address, options);
    }
    if (listed !== undefined) return this.#addedBefore(listed, readOnly);
    if (stuck === undefined) leader.memberChanges.checkIdle();
    const revision = leader.quorum.membership?.revision;
    const probed = await this.#node.probe(address);
    if (
      (await this.#settledLeader()) !== leader ||
      leader.quorum.membership?.revision !== revision
    ) {
      // The node may have been added and removed in the meantime, and then has data and a slot.
      return this.add(address, options);
    }
    const isAsking = probed.hello.asksToJoin && isSamePlace(probed.hello.address, address);
    if (ifAsking && !isAsking) return this.#result(false, null);
    const { hello, group } = this.#node;
    const { instance, node: name } = probed.hello;
    const isSame = (member: GroupMember) =>
      isAt(member) ||
      (member.slot === group.record.slot ? hello : group.links?.at(member.slot)?.peer)?.instance ===
        instance;
    const same = this.#members().find(isSame);
    if (same !== undefined) return this.#addedBefore(same, readOnly);
    const obstacle =
      obstacleOf(probed, this.#node) ??
      (ifAsking ? obstacleToAutoJoin(probed, this.#node) : undefined);
    if (obstacle !== undefined) throw toError("cannot_join", obstacle);
    if (stuck !== undefined && leader.memberChanges.stuck?.slot === stuck.slot) {
      // Only one member changes at a time, and this one needs an operator. It can be added again.
      await this.remove(stuck.address);
      return this.add(address, options);
    }
    const role = readOnly ? "read-only" : "joining";
    // A single node stops following the wall clock with its first peer.
    leader.storeClockStep();
    const sequence = leader.memberChanges.add({
      address,
      name,
      role,
      ...(ifAsking && { isAutomatic: true }),
    });
    const isOver = () => group.leader !== leader || leader.commitWatermark >= sequence;
    await this.#until(isOver, this.#node.settings.replicationTimeoutMs);
    if (leader.commitWatermark < sequence) {
      throw refusals.unconfirmed(group.leader === leader ? "quorum_timeout" : "leader_changed");
    }
    return this.#result(true, address);
  }

  async remove(node: string): Promise<MemberChange> {
    const { group, settings, removed } = this.#node;
    const isOwn = node === settings.nodeId || isSamePlace(node, settings.address);
    if (removed && isOwn) return this.#result(false, null);
    const leader = await this.#settledLeader();
    const member = this.#find(node);
    if (member === undefined) return this.#result(false, null);
    const changed = member.role !== "leaving" && member.role !== "removing";
    if (changed) leader.memberChanges.remove(member);
    // This node may hand over its leadership in the meantime, and then sees the removal as a
    // follower. While it leads, also wait until the change's last entry has committed, because
    // until then the next leader may still need the removed member's vote.
    const isGone = () =>
      (group.roster.members.every(({ slot }) => slot !== member.slot) &&
        group.leader?.memberChanges.settled !== false) ||
      (member.slot === group.record.slot && group.roster.removed);
    if (!(await this.#until(isGone, settings.replicationTimeoutMs + REMOVAL_MS))) {
      throw refusals.unconfirmed(group.leader === leader ? "quorum_timeout" : "leader_changed");
    }
    return this.#result(changed, member.address);
  }

  /**
   * Finds a member by name or address. Returns undefined for a former member, and throws if the
   * node was never one.
   */
  #find(node: string): GroupMember | undefined {
    const members = this.#members();
    const isAt = (address: string) =>
      [node, `http://${node}`].some((url) => isSamePlace(address, url));
    const named = members.filter(({ name }) => name === node);
    if (named.length > 1) throw refusals.ambiguousName(node, named);
    const found = named[0] ?? members.find(({ address }) => isAt(address));
    const { formerAddresses = [], formerNames = [] } = this.#node.group.roster.unmoved ?? {};
    const wasMember =
      formerAddresses.some(isAt) ||
      formerNames.includes(node) ||
      members.some(({ address }) => this.#node.builds.formerNameAt(address) === node);
    if (found === undefined && !wasMember) throw refusals.unknownMember(node, members);
    return found;
  }

  /** Answers a request to add a node that is a member already. Throws if its role conflicts. */
  #addedBefore(member: GroupMember, readOnly: boolean): MemberChange {
    if (member.role === "leaving" || member.role === "removing") {
      throw refusals.memberIsChanging(member);
    }
    if ((member.role === "read-only") !== readOnly) throw refusals.hasOtherRole(member);
    return this.#result(false, member.address);
  }

  /**
   * Returns this node's leadership once the previous membership change has finished its last steps,
   * which take a round trip or two.
   */
  async #settledLeader(): Promise<GroupLeader> {
    const { group, settings } = this.#node;
    if (this.#node.stopping) throw stopping();
    const isSettled = () => group.leader?.memberChanges.settled !== false;
    const settled = await this.#until(isSettled, settings.replicationTimeoutMs);
    const leader = this.#topology.leader();
    if (!settled) {
      leader.memberChanges.checkIdle();
      throw refusals.quorumIsChanging();
    }
    return leader;
  }

  async #until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    await poll(this.#node.clock, () => holds() || this.#node.stopping, { timeoutMs });
    return holds();
  }

  /** The members, with the names that this node knows. */
  #members(): GroupMember[] {
    const { group, builds, settings } = this.#node;
    return group.roster.members.map((member) => {
      const { slot, address } = member;
      const name =
        slot === group.record.slot ? settings.nodeId : builds.namesOf([address])[address];
      return { ...member, name: name ?? member.name };
    });
  }

  #result(changed: boolean, address: string | null): MemberChange {
    return { ...this.#list(), changed, address };
  }

  #statusOf(member: GroupMember, leader: GroupLeader | undefined): MemberStatus {
    const { group } = this.#node;
    const { slot, address, name, role } = member;
    const isOwn = slot === group.record.slot;
    const leads = isOwn ? leader !== undefined : address === group.follower.leadership?.address;
    const index = group.links?.indexOf(slot) ?? -1;
    const view = isOwn ? undefined : leader?.followerView(index);
    const isUp = isOwn ? !group.upkeep.catchingUp : leader?.isUpToDate(index);
    const state =
      isOwn || view?.connected ? (isUp ? "up" : "catching up") : view ? "down" : "unknown";
    const catchUp = state === "catching up" ? leader?.catchUpOf(index).catchUp : undefined;
    const nonVoter = role === "read-only" ? role : "learner";
    return {
      name: name || null,
      address,
      role: leads ? "leader" : isVoter(member) ? "voter" : nonVoter,
      state,
      leaving: role === "leaving" || role === "removing",
      lagEntries: view?.lagEntries ?? (isOwn && leads ? 0 : null),
      lagMs: view?.lagMs ?? (isOwn && leads ? 0 : null),
      progress: catchUp?.progress ?? null,
      ...(catchUp?.stored !== undefined && { stored: catchUp.stored }),
    };
  }
}
