/**
 * Checks the controller's decisions, both as stored and as sent to workers. Generations and
 * revisions only increase and are never reused, even after a restart. No decision is sent before it
 * is stored.
 */

import type { RecordChange } from "#core/contracts/interfaces/controller-store.ts";
import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import type { HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import type { Rule } from "../../invariants/violation.ts";

export class Decisions {
  readonly #broken: (rule: Rule, message: string) => void;
  /** The newest stored assignment of each partition. */
  readonly #newest = new Map<number, Assignment>();
  /** The primary and members of each partition and generation, which must never change. */
  readonly #generations = new Map<string, string>();
  /** The full assignment of each partition and revision. */
  readonly #revisions = new Map<string, string>();
  readonly #known = new WeakSet<Assignment>();
  #mapVersion = 0;

  constructor(broken: (rule: Rule, message: string) => void) {
    this.#broken = broken;
  }

  /** The newest stored assignment of each partition. */
  get newest(): ReadonlyMap<number, Assignment> {
    return this.#newest;
  }

  /** Called when these records are committed to the controller's disk. */
  stored(changes: readonly RecordChange[]): void {
    for (const { kind, value } of changes) {
      if (kind === "partition" && value !== undefined) {
        const { assignment, mapVersion } = value as { assignment: Assignment; mapVersion: number };
        this.#mapVersion = Math.max(this.#mapVersion, mapVersion);
        this.#decided(assignment);
      }
    }
  }

  /** Called when the controller sends this response to a worker. */
  told({ assignments, mapVersion }: HeartbeatAnswer): void {
    if (mapVersion > this.#mapVersion) {
      this.#broken("generation", `sent map ${mapVersion}, but stored ${this.#mapVersion}`);
    }
    for (const assignment of assignments) {
      if (this.#known.has(assignment)) {
        continue;
      }
      this.#known.add(assignment);
      const stored = this.#revisions.get(`${assignment.partition} ${assignment.revision}`);
      if (stored !== JSON.stringify(assignment)) {
        const what = JSON.stringify(assignment);
        this.#broken("generation", `sent ${what}, but stored ${stored ?? "no such revision"}`);
      }
    }
  }

  #decided(assignment: Assignment): void {
    const { partition, generation, revision, primary, members } = assignment;
    const before = this.#newest.get(partition);
    const what = JSON.stringify(assignment);
    if (before !== undefined) {
      if (generation < before.generation || revision <= before.revision) {
        this.#broken("generation", `${what} was decided after ${JSON.stringify(before)}`);
      }
    }
    const decided = JSON.stringify({ primary, members });
    const name = `${partition} ${generation}`;
    const known = this.#generations.get(name);
    if (known !== undefined && known !== decided) {
      this.#broken("generation", `generation ${generation} changed from ${known} to ${decided}`);
    }
    this.#generations.set(name, decided);
    this.#revisions.set(`${partition} ${revision}`, what);
    this.#newest.set(partition, assignment);
  }
}
