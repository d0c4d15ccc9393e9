/** What the checkers know about a loss, and what they check only then. */
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { isMemberKey } from "#core/entries/collections/member-entry.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import type { Version } from "#core/entries/formats/version.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { Process } from "#playground/simulation/machine.ts";
import type { Stored } from "../collections/stored.ts";
import { isUnexpected } from "../rollback/warnings.ts";
import type { ConfirmedElements } from "./confirmed-elements.ts";

export interface Strike {
  /** The highest epoch before the loss. */
  readonly epoch: number;
  /** What the survivors had confirmed. */
  readonly confirmed: Version;
  /** Whether the loss explains this warning of the replica in this slot. */
  justifies(warning: string, slot: number, partition: number): boolean;
}

export class LossChecks {
  /** How many elections may have lost writes. */
  elections = 0;
  /** How many of them used a state that was in the middle of a catch-up. */
  electionsMidway = 0;
  /** Undefined unless a loss is being prepared, or the model has yet to restart. */
  #elements: ConfirmedElements | undefined;
  #struck: Strike | undefined;
  #isOver = false;
  #newestElection = 0;
  /** By process, whether it was in the middle of a catch-up when it last had its old state. */
  readonly #midway = new Map<string, boolean>();
  /** The justified warnings, each with its process and partition. */
  readonly #warnings = new Set<string>();
  readonly #judged = new Set<string>();

  /** Whether the leaders' states are needed. */
  get isOpen(): boolean {
    return this.#elements !== undefined;
  }

  /** Whether this new leader may have collections that no earlier one had. */
  mayDiffer({ epoch }: Proposer): boolean {
    return this.isOpen && epoch > (this.#struck?.epoch ?? epoch);
  }

  begin(elements: ConfirmedElements): void {
    this.#elements = elements;
  }

  strike(strike: Strike): void {
    this.#struck = strike;
  }

  /** The model has restarted, and judges the contents from now on. */
  restarted(): void {
    this.#elements = undefined;
  }

  /** From now on, each new warning of a possible loss is a violation again. */
  end(): void {
    this.#isOver = true;
  }

  /** Called for each key that a leader has inherited or written. */
  led({ epoch, sequence }: Proposer, key: string, stored: Stored | undefined): void {
    if (epoch > (this.#struck?.epoch ?? epoch)) return;
    this.#elements?.record(key, { epoch, sequence }, stored);
  }

  /** Called for each batch, once the leader has proposed it. */
  proposed({ epoch, sequence }: Proposer, writes: readonly Write[]): void {
    if (epoch > (this.#struck?.epoch ?? epoch)) return;
    for (const { key, value } of writes) {
      if (value === undefined || !isMemberKey(key)) continue;
      this.#elements?.recordMembers({ key, value: value?.toString(), epoch, sequence });
    }
  }

  /** Called after each step of a node. */
  stepped(name: string, group: Group): void {
    if (this.#struck === undefined || this.#isOver) return;
    const { epoch, partlyApplied, replica, watermark } = group.follower.core.contents;
    if (epoch <= this.#struck.epoch)
      this.#midway.set(name, partlyApplied || replica.newest > watermark);
    else if (epoch === group.record.forcedEpoch && epoch > this.#newestElection) {
      this.#newestElection = epoch;
      this.elections += 1;
      this.electionsMidway += Number([...this.#midway.values()].includes(true));
      this.#midway.clear();
    }
  }

  /** In a cluster, the failed workers may have had replicas of other partitions too. */
  noteWarnings({ name, slot }: Process, group: Group, partition: number): void {
    if (this.#struck === undefined || this.#isOver) return;
    for (const warning of group.possibleLoss) {
      if (!this.#struck.justifies(warning, slot, partition)) continue;
      this.#warnings.add(`${name} ${partition} ${warning}`);
    }
  }

  /** `name` is that of the process that warns. */
  isUnexpected(warning: string, name: string, partition: number): boolean {
    return isUnexpected(warning) && !this.#warnings.has(`${name} ${partition} ${warning}`);
  }

  /** Judges the collections that a node shows, if its state comes from a lossy election. */
  findFault({ record, follower }: Group, shown: readonly Stored[]): string | undefined {
    const [elements, struck] = [this.#elements, this.#struck];
    if (elements === undefined || struck === undefined) return undefined;
    const { forcedEpoch } = record;
    if (forcedEpoch <= struck.epoch || follower.core.contents.epoch < forcedEpoch) return undefined;
    const text = shown.map((stored) => stored.text).join();
    if (this.#judged.has(text)) return undefined;
    this.#judged.add(text);
    return elements.findFault(shown, struck.confirmed);
  }
}
