/**
 * The invariants of the model, checked by an outside observer.
 *
 * A lost write is reported as early as possible. A leader's state is invalid if it lacks a write
 * that was acknowledged in a lower epoch. This applies even if the acknowledgement comes after the
 * election, and even if a later leader would have recovered the write.
 */
import { compareVersions, type Version } from "../../../src/entries/version.ts";
import type { State } from "./messages.ts";

export class Violation extends Error {}

export class Invariants {
  acknowledged = 0;
  elections = 0;
  /** Per epoch, the newest acknowledged write of each key. */
  readonly #writes = new Map<number, Map<string, Version>>();
  /** The leader that acknowledged writes in each epoch. */
  readonly #acknowledger = new Map<number, string>();
  /** The initial state of each epoch's leader. */
  readonly #initialStates = new Map<number, State>();

  readonly #isRemembered: (epoch: number) => boolean;

  constructor(
    /** Whether any member is synced to this epoch. */
    isRemembered: (epoch: number) => boolean,
  ) {
    this.#isRemembered = isRemembered;
  }

  /** Called when a write is acknowledged to its client. */
  wrote(write: { epoch: number; leader: string; key: string; origin: Version }): void {
    const { epoch, leader, key, origin } = write;
    this.acknowledged += 1;
    if ((this.#acknowledger.get(epoch) ?? leader) !== leader) {
      throw new Violation(`two leaders acknowledged writes in epoch ${epoch}`);
    }
    this.#acknowledger.set(epoch, leader);
    const writes = this.#writes.get(epoch) ?? new Map<string, Version>();
    this.#writes.set(epoch, writes);
    const known = writes.get(key);
    if (known === undefined || compareVersions(known, origin) < 0) {
      writes.set(key, origin);
    }
    for (const [later, state] of this.#initialStates) {
      if (later > epoch && this.#isRemembered(later)) {
        check(state, { key, origin, epoch, later });
      }
    }
  }

  /** Called when a leader is elected, with the state that it merged from epoch `basedOn`. */
  elected(epoch: number, basedOn: number, state: State): void {
    if (this.#initialStates.has(epoch)) {
      throw new Violation(`two leaders in epoch ${epoch}`);
    }
    this.elections += 1;
    this.#initialStates.set(epoch, new Map(state));
    this.holds(epoch, state);
    this.#isOnly(basedOn, state);
  }

  /** Checks that this state has no entry that the leader of `basedOn` discarded when elected. */
  #isOnly(basedOn: number, state: State): void {
    for (const { key, origin } of state.values()) {
      const before = this.#initialStates.get(basedOn)?.get(key)?.origin;
      const kept = before !== undefined && compareVersions(before, origin) === 0;
      if (origin.epoch !== basedOn && !kept) {
        const write = `${key}=${origin.epoch}.${origin.sequence}`;
        throw new Violation(`a discarded value is back: ${write}, after epoch ${basedOn}`);
      }
    }
  }

  /** Checks that this state has every write that was acknowledged in a lower epoch. */
  holds(later: number, state: State): void {
    for (const [epoch, writes] of this.#writes) {
      if (epoch < later) {
        for (const [key, origin] of writes) {
          check(state, { key, origin, epoch, later });
        }
      }
    }
  }
}

function check(
  state: State,
  wanted: { key: string; origin: Version; epoch: number; later: number },
): void {
  const { key, origin, epoch, later } = wanted;
  const found = state.get(key);
  if (found === undefined || compareVersions(found.origin, origin) < 0) {
    const write = `${key}=${origin.epoch}.${origin.sequence}`;
    throw new Violation(
      `lost: ${write}, acknowledged in epoch ${epoch}, is missing in epoch ${later}`,
    );
  }
}
