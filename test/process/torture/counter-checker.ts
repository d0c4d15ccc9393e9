/** Compares the increments that clients saw applied with the counter's final value. */

/** An increment by one whose outcome is known. */
export interface Increment {
  readonly idempotencyKey: string;
  readonly sentAtMs: number;
  readonly knownAtMs: number;
  /** The resulting value; undefined if the client only learned the outcome from POST /settle. */
  readonly value: number | undefined;
}

/** The maximum number of values listed in one message. */
const NAMED_MAX = 5;

export class CounterChecker {
  readonly #counter: string;
  readonly #applied: Increment[] = [];

  constructor(counter: string) {
    this.#counter = counter;
  }

  get applied(): number {
    return this.#applied.length;
  }

  /** Records an applied increment. Other increments are not recorded. */
  note(increment: Increment): void {
    this.#applied.push(increment);
  }

  /** Returns the violations, given the counter's final value. */
  check(stored: number): readonly string[] {
    const violations: string[] = [];
    const byValue = new Map<number, Increment>();
    for (const increment of this.#applied) {
      const { value } = increment;
      if (value === undefined) continue;
      const other = byValue.get(value);
      if (other === undefined) byValue.set(value, increment);
      else {
        const both = `${format(other)} and ${format(increment)}`;
        violations.push(`${this.#counter}: two increments returned ${value}: ${both}`);
      }
    }
    if (stored !== this.applied) {
      const sum = `${this.applied} increments were applied, but the value is ${stored}`;
      violations.push(`${this.#counter}: ${sum}${this.#unexplained(byValue, stored)}`);
    }
    return violations;
  }

  /** Lists the values that no client received, each with the increment before it. */
  #unexplained(byValue: ReadonlyMap<number, Increment>, stored: number): string {
    const values = Array.from({ length: stored }, (_, index) => index + 1);
    const unreported = values.filter((value) => !byValue.has(value)).slice(0, NAMED_MAX);
    const named = unreported.map((value) => {
      const before = byValue.get(value - 1);
      return before === undefined ? `${value}` : `${value} (after ${format(before)})`;
    });
    return named.length === 0 ? "" : `; no client received ${named.join(", ")}`;
  }
}

function format({ idempotencyKey, sentAtMs, knownAtMs }: Increment): string {
  return `${idempotencyKey} from ${sentAtMs.toFixed(1)} to ${knownAtMs.toFixed(1)} ms`;
}
