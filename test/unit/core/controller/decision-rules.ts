/** The invariants for every assignment that replaces another, whatever happened before. */
import { expect } from "bun:test";
import type {
  AssignedReplica,
  Assignment,
  Configuration,
} from "#core/contracts/protocol/assignment.ts";
import { replicasOf } from "#core/contracts/protocol/assignment.ts";
import type { ModelWorkers } from "./model-workers.ts";

export class DecisionRules {
  readonly #replicas: number;
  readonly #actual: ModelWorkers;
  readonly #last = new Map<number, Assignment>();
  /** The assignment that was issued, by partition and generation. */
  readonly #issued = new Map<string, string>();
  /** The highest replica number, by partition and worker. */
  readonly #numbers = new Map<string, number>();

  constructor(replicas: number, actual: ModelWorkers) {
    this.#replicas = replicas;
    this.#actual = actual;
  }

  check(next: Assignment): void {
    const before = this.#last.get(next.partition);
    this.#checkGeneration(next);
    this.#checkNumbers(before, next);
    const named = [...next.members, ...next.learners, ...next.retained].map((one) => one.worker);
    expect(new Set(named).size, "one replica per worker").toBe(named.length);
    expect(named.slice(0, next.members.length)).toContain(next.primary);
    expect(next.members.length).toBeLessThanOrEqual(this.#replicas);
    if (before !== undefined) {
      expect(next.revision, "revision").toBeGreaterThan(before.revision);
      expect(next.members.length, "the number of members never drops").toBeGreaterThanOrEqual(
        before.members.length,
      );
      expect([0, 1]).toContain(next.generation - before.generation);
      this.#checkEarlier(before, next);
      this.#checkNewMembers(before, next);
    }
    this.#last.set(next.partition, next);
  }

  #checkGeneration(next: Assignment): void {
    const name = `${next.partition} ${next.generation}`;
    const issue = `${next.primary}: ${namesOf(next.members)}`;
    expect(this.#issued.get(name) ?? issue, `generation ${name} is issued once`).toBe(issue);
    this.#issued.set(name, issue);
  }

  #checkNumbers(before: Assignment | undefined, next: Assignment): void {
    const kept = before === undefined ? [] : replicasOf(before).map(nameOf);
    for (const copy of replicasOf(next)) {
      const name = `${next.partition} ${copy.worker}`;
      const highest = this.#numbers.get(name) ?? 0;
      if (!kept.includes(nameOf(copy))) {
        expect(copy.copy, `copy ${name}`).toBeGreaterThan(highest);
      }
      this.#numbers.set(name, Math.max(highest, copy.copy));
    }
  }

  #checkEarlier(before: Assignment, next: Assignment): void {
    const open = this.#actual.opened.has(`${before.partition} ${before.generation}`);
    const has = (one: Configuration) => {
      return next.earlier.some((other) => namesOf(other.members) === namesOf(one.members));
    };
    if (next.generation > before.generation) {
      expect(has(before), "the previous generation is kept").toBe(true);
      expect(open || before.earlier.every(has), "generations that never opened are kept").toBe(
        true,
      );
    } else {
      expect(open || before.earlier.every(has), "only an open generation drops earlier ones").toBe(
        true,
      );
    }
  }

  #checkNewMembers(before: Assignment, next: Assignment): void {
    const members = before.members.map(nameOf);
    const learners = before.learners.map(nameOf);
    for (const copy of next.members.filter((one) => !members.includes(nameOf(one)))) {
      expect(learners).toContain(nameOf(copy));
      const { partition, generation } = before;
      const synced = `${partition} ${generation} ${copy.worker} ${copy.copy}`;
      expect(this.#actual.upToDate.has(synced), `${synced} was up to date`).toBe(true);
    }
  }
}

function nameOf(copy: AssignedReplica): string {
  return `${copy.worker} ${copy.copy}`;
}

function namesOf(copies: readonly AssignedReplica[]): string {
  return copies.map(nameOf).sort().join();
}
