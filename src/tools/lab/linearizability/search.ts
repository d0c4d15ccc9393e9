/**
 * Searches for an order of one register's operations that explains every read.
 *
 * Linearizability means that each operation appears to take effect at one instant between its
 * invocation and its return (Herlihy and Wing, "Linearizability: A Correctness Condition for
 * Concurrent Objects", 1990). The search follows Wing and Gong, "Testing and Verifying Concurrent
 * Objects" (1993): pick an operation that may come first, check that the register allows it,
 * continue with the rest, and backtrack when nothing fits. It uses the optimizations of Lowe,
 * "Testing for linearizability" (2017): a linked list of calls and returns, a cache of failed
 * configurations (the set of linearized operations plus the value), and one search per key.
 *
 * An operation is *open* until it is linearized. One with an unknown outcome has no return: it may
 * be linearized at any time after its call, and the search ends when all *others* are linearized.
 *
 * Four rules for registers prune most branches without losing any valid order:
 * 1. If a read of the current value may come next, it does. It changes nothing, and no operation
 *    has to precede it.
 * 2. Otherwise a write comes next. A required write that no open read can see goes first, because
 *    it is then overwritten immediately. An optional one that no read can see is never taken.
 * 3. A value that an open read needs is not overwritten, unless an open operation that starts
 *    before that read ends writes it again.
 * 4. Of two writes of the same value that may both come next, only the one that ended first is
 *    tried, because they can be swapped in any order that starts with the other.
 */
import { findContradiction } from "./blocks.ts";
import type { Operation } from "./history.ts";
import { FirstOpen, OpenEntries } from "./open-entries.ts";
import { ABSENT, type RegisterHistory, toRegisterHistory } from "./register-history.ts";

export type SearchResult =
  | { readonly found: true; readonly order: readonly Operation[] }
  /**
   * No valid order exists. `longest` is the longest partial order found. `stuck` has the operations
   * that could come next by their times, but do not fit the register's value.
   */
  | {
      readonly found: false;
      /** If no search was needed: two groups that must each be contiguous but fit in no order. */
      readonly apart: readonly (readonly Operation[])[];
      readonly longest: readonly Operation[];
      readonly stuck: readonly Operation[];
    }
  /** The step limit was reached before the search finished. */
  | { readonly found: undefined; readonly steps: number };

/** Searches one register that starts absent. Gives up after trying `stepsMax` operations. */
export function searchOrder(operations: readonly Operation[], stepsMax: number): SearchResult {
  const history = toRegisterHistory(operations);
  const contradiction = findContradiction(history);
  if (contradiction === undefined) return new Search(history).run(stepsMax);
  const apart = contradiction.map((block) =>
    block.map((index) => history.operations[index] as Operation),
  );
  return { found: false, apart, longest: [], stuck: [] };
}

/** A position in the order: its candidates, and how many of them have been tried. */
interface Place {
  readonly choices: readonly number[];
  tried: number;
}

class Search {
  readonly #history: RegisterHistory;
  readonly #open: OpenEntries;
  /** 1 for each operation that is linearized. */
  readonly #taken: Uint8Array;
  /** The linearized operations whose outcome is unknown. */
  readonly #takenUnknown = new Set<number>();
  /** The open operations, grouped by value. */
  readonly #readsByStart: FirstOpen;
  readonly #readsByEnd: FirstOpen;
  readonly #writersByStart: FirstOpen;
  /** The linearized operations in order, and the register's value before each. */
  readonly #order: number[] = [];
  readonly #before: number[] = [];
  #value = ABSENT;
  #requiredLeft: number;
  /** The configurations that were already visited. Only those with several choices are recorded. */
  readonly #seen = new Set<string>();
  #longest: readonly number[] = [];
  #stuck: readonly number[] | undefined;

  constructor(history: RegisterHistory) {
    const { starts, ends, required } = history;
    this.#history = history;
    this.#open = new OpenEntries(starts, ends);
    this.#taken = new Uint8Array(starts.length);
    this.#requiredLeft = required.filter(Boolean).length;
    this.#readsByStart = new FirstOpen(history, "reads", starts);
    this.#readsByEnd = new FirstOpen(history, "reads", ends);
    this.#writersByStart = new FirstOpen(history, "writes", starts);
  }

  run(stepsMax: number): SearchResult {
    const places: Place[] = [this.#nextPlace()];
    for (let steps = 0; this.#requiredLeft > 0;) {
      const place = places.at(-1);
      if (place === undefined) {
        const [longest, stuck] = [this.#name(this.#longest), this.#name(this.#stuck ?? [])];
        return { found: false, apart: [], longest, stuck };
      }
      if (place.tried > 0) this.#undo();
      const choice = place.choices[place.tried];
      if (choice === undefined) {
        places.pop();
        continue;
      }
      if (steps === stepsMax) return { found: undefined, steps };
      steps += 1;
      place.tried += 1;
      this.#take(choice);
      places.push(this.#nextPlace());
    }
    return { found: true, order: this.#name(this.#order) };
  }

  /** The candidates for the next position. There are none if this configuration is a dead end. */
  #nextPlace(): Place {
    const available = this.#open.available();
    const choices = this.#choices(available);
    const isLonger = this.#stuck === undefined || this.#order.length > this.#longest.length;
    if (choices.length === 0 && isLonger) {
      this.#longest = [...this.#order];
      this.#stuck = available;
    }
    if (choices.length > 1) {
      const configuration = this.#configuration(available);
      if (this.#seen.has(configuration)) return { choices: [], tried: 0 };
      this.#seen.add(configuration);
    }
    return { choices, tried: 0 };
  }

  #choices(available: readonly number[]): number[] {
    const { isRead, required, values, ends } = this.#history;
    /** For each value, the earliest-ending write that some read could see. */
    const seen = new Map<number, number>();
    let unseen: number | undefined;
    for (const index of available) {
      const value = values[index] as number;
      if (isRead[index]) {
        if (value === this.#value) return [index];
      } else if (this.#canBeSeen(index)) {
        const rival = seen.get(value);
        if (rival === undefined || ends[index]! < ends[rival]!) seen.set(value, index);
      } else if (required[index]) {
        unseen ??= index;
      }
    }
    if (this.#isStillWanted()) return [];
    if (unseen !== undefined) return [unseen];
    // Try the earliest-ending write first. That is usually right, and far faster than call order.
    return [...seen.values()].sort((one, other) => ends[one]! - ends[other]!);
  }

  /** Whether any open read could see this write, wherever it is placed from now on. */
  #canBeSeen(index: number): boolean {
    const { values, starts, visibleUntil } = this.#history;
    const read = this.#readsByStart.of(values[index] as number);
    return read !== undefined && starts[read]! <= visibleUntil[index]!;
  }

  /** Whether overwriting the current value would make an open read impossible. */
  #isStillWanted(): boolean {
    const { starts, ends } = this.#history;
    const read = this.#readsByEnd.of(this.#value);
    if (read === undefined) return false;
    const writer = this.#writersByStart.of(this.#value);
    return writer === undefined || starts[writer]! > ends[read]!;
  }

  #take(index: number): void {
    for (const list of this.#lists()) list.take(index);
    this.#order.push(index);
    this.#before.push(this.#value);
    this.#taken[index] = 1;
    if (this.#history.required[index]) this.#requiredLeft -= 1;
    else this.#takenUnknown.add(index);
    this.#value = this.#history.values[index] as number;
  }

  /** Undoes the last `#take`. */
  #undo(): void {
    const index = this.#order.pop() as number;
    this.#value = this.#before.pop() as number;
    if (this.#history.required[index]) this.#requiredLeft += 1;
    else this.#takenUnknown.delete(index);
    this.#taken[index] = 0;
    for (const list of this.#lists()) list.putBack(index);
  }

  #lists() {
    return [this.#open, this.#readsByStart, this.#readsByEnd, this.#writersByStart];
  }

  /**
   * Encodes the register's value and the exact set of linearized operations as a short string. Only
   * required operations that overlap the first open required operation need listing. All earlier
   * ones are linearized, and those invoked after it returned are not.
   */
  #configuration(available: readonly number[]): string {
    const { starts, ends, required } = this.#history;
    const firstOpen = available.find((index) => required[index]) as number;
    const behind: number[] = [];
    for (let index = firstOpen + 1; starts[index]! <= ends[firstOpen]!; index += 1) {
      if (this.#taken[index] === 1 && required[index]) behind.push(index - firstOpen);
    }
    const unknown = [...this.#takenUnknown].sort((one, other) => one - other);
    return `${this.#value}:${firstOpen}:${behind.join()}:${unknown.join()}`;
  }

  #name(indexes: readonly number[]): Operation[] {
    return indexes.map((index) => this.#history.operations[index] as Operation);
  }
}
