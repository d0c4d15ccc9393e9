/** A node of the playground, named by a letter. Node A creates the group. */

import { silentLogger } from "#base/logging/log.ts";
import type { CreateDelayLine, NodeSettings } from "#core/replication/options.ts";
import {
  GroupMachine,
  type GroupWorld,
  type Program,
  type SimulatedProcess,
} from "../simulation/group-machine.ts";
import type { Process } from "../simulation/machine.ts";
import { PLAIN_SETTINGS } from "../simulation/plain-settings.ts";

export const LETTERS = [..."ABCDEF"];

export interface MemberSettings extends Partial<NodeSettings> {
  readonly nodes: number;
  readonly writeQuorum: number;
}

export interface MemberWorld extends GroupWorld, Pick<Program, "createEngine"> {
  delayLineOf?(process: Process): CreateDelayLine;
}

export const NODE_DEFAULTS = {
  ...PLAIN_SETTINGS,
  cluster: "playground",
  minDelayMs: 0,
  maxDelayMs: 0,
  replicationTimeoutMs: 2_000,
  linkQueueBytes: 16 * 1024 * 1024,
  pendingBytes: 64 * 1024 * 1024,
};

export class PlaygroundMember extends GroupMachine {
  readonly #world: MemberWorld;
  readonly #settings: MemberSettings;

  constructor(world: MemberWorld, slot: number, settings: MemberSettings) {
    super(world, slot, LETTERS[slot] as string);
    this.#world = world;
    this.#settings = settings;
  }

  protected programOf(process: SimulatedProcess): Program {
    const others = LETTERS.slice(1, this.#settings.nodes).map((id) => `http://${id}`);
    return {
      settings: {
        ...NODE_DEFAULTS,
        ...this.#settings,
        nodeId: this.id,
        address: this.address,
        role: this.slot === 0 ? "leader" : "follower",
        followers: this.slot === 0 ? others : [],
      },
      logger: silentLogger,
      createEngine: (leader) => this.#world.createEngine(leader),
      createDelayLine: this.#world.delayLineOf?.(process),
    };
  }
}
