/** Checks that a group which was serving does so again, once the side that disturbed it is off. */

import { isRemoved } from "#core/entries/group/membership.ts";
import type { Group } from "#core/replication/group/group.ts";
import { SPREAD_MS } from "../rollback/restores.ts";
import type { Member } from "../world/member.ts";
import { hasSplitOff } from "./bystanders.ts";
import { CarefulOperator } from "./careful-operator.ts";
import { type Deployment, keysOf } from "./deployment.ts";
import { describeAll, isReady } from "./status.ts";

export class ServingGroup {
  readonly #deployment: Deployment;
  /** The state of its leader. It stays readable when that process has died. */
  readonly #group: Group;
  readonly #machines: readonly Member[];
  readonly #keys: readonly string[];

  /** The group of the only leader, if it takes a write, and only its ready members run. */
  static find(deployment: Deployment): ServingGroup | undefined {
    const [leader, rival] = deployment.leaders;
    if (leader === undefined || rival !== undefined || !deployment.write(leader)) return undefined;
    deployment.wait(SPREAD_MS);
    const { group } = leader.node;
    const machines = deployment.world.machines.filter(({ process }) => process);
    const isWell = ({ address, process }: Member) =>
      group.roster.voterAddresses.includes(address) && process?.service.readiness().ready;
    const isServing = group.leader !== undefined && machines.every(isWell);
    return isServing ? new ServingGroup(deployment, group, machines) : undefined;
  }

  private constructor(deployment: Deployment, group: Group, machines: readonly Member[]) {
    this.#deployment = deployment;
    this.#group = group;
    this.#machines = machines;
    this.#keys = keysOf(group);
  }

  /**
   * Call this when the side has started. It returns the check for the time after the side has
   * stopped, which takes only advice that keeps this group's data, and starts no node of the side.
   */
  meet(side: readonly Member[]): () => void {
    const deployment = this.#deployment;
    const incarnations = () => side.map(({ disk }) => disk?.recordOf(0)?.incarnation).join();
    const before = incarnations();
    const isApart = side.every((machine) => this.#isApartFrom(machine));
    return () => {
      // A node that has joined meanwhile may be needed for a quorum.
      if (!isApart || incarnations() !== before) return;
      if (new CarefulOperator(deployment).resume(() => this.#serves())) return;
      const reasons = describeAll(deployment);
      deployment.world.broken("resumes", `the group does not serve its data again\n${reasons}`);
    };
  }

  /** Unless a removal separates them, an election may prefer the node's data to the group's. */
  #isApartFrom({ process }: Member): boolean {
    const [live, other] = [this.#group, process?.node.group];
    if (other === undefined || other.empty) return false;
    if (other.record.identity?.groupId !== live.record.identity?.groupId) return false;
    return hasSplitOff(other, live) || isRemoved(live.roster.recorded, other.record.slot);
  }

  #serves(): boolean {
    const deployment = this.#deployment;
    if (!this.#machines.every(isReady)) return false;
    return deployment.leaders.some((leader) => {
      const { reads } = leader.node.group;
      return this.#keys.every((key) => reads.read(key) !== undefined) && deployment.write(leader);
    });
  }
}
