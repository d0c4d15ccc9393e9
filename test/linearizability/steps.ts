/**
 * A linearizability checker for any object that a step function describes. It covers what a
 * register cannot: multi-key batches, preconditions and counters.
 *
 * It is the search of search.ts without the register optimizations: pick a call that may come next,
 * check that the object could have responded that way, continue, and backtrack when nothing fits.
 * Dead ends are memoized. The step function is an idea from Porcupine (Athalye, "Porcupine: A fast
 * linearizability checker in Go", 2017).
 *
 * Three rules prune most branches without losing a valid order:
 * 1. A read that fits is placed at once. An indeterminate call is never placed where it has no
 *    effect.
 * 2. Of identical indeterminate calls only the first is tried, because they are interchangeable.
 * 3. `rank` orders the candidates. When versions reveal the order, the search rarely backtracks.
 */

/** One call, and the interval in which it took effect. */
export interface Step {
  readonly invokedAtMs: number;
  /** When it had certainly taken effect; Infinity: it may do so at any time, or never. */
  readonly endMs: number;
  /** Calls with a lower rank are tried first. */
  readonly rank: number;
  /** The call never changes the state. */
  readonly isRead: boolean;
}

/**
 * An object as a function from state and call to the next state; undefined if the call does not
 * fit.
 */
export interface Model<State, Call extends Step> {
  readonly initial: State;
  step(state: State, call: Call): State | undefined;
  /** Two states have the same string if and only if they are equal. */
  textOf(state: State): string;
  /** Calls with the same string have the same effect. */
  nameOf(call: Call): string;
}

export type StepsResult<Call> =
  | { readonly found: true }
  /** The longest order found, and the calls that could follow it but do not fit. */
  | { readonly found: false; readonly longest: readonly Call[]; readonly stuck: readonly Call[] }
  /** The step limit was reached before the search finished. */
  | { readonly found: undefined };

interface Place<State> {
  readonly state: State;
  readonly choices: readonly (readonly [index: number, after: State])[];
  tried: number;
}

/** Searches for a valid order, and gives up after trying `stepsMax` calls. */
export function searchSteps<State, Call extends Step>(
  calls: readonly Call[],
  model: Model<State, Call>,
  stepsMax: number,
): StepsResult<Call> {
  const sorted = [...calls].sort((one, other) => one.invokedAtMs - other.invokedAtMs);
  const taken = new Uint8Array(sorted.length);
  const order: number[] = [];
  const seen = new Set<string>();
  let longest: readonly number[] = [];
  let stuck: readonly number[] | undefined;
  let left = sorted.filter(({ endMs }) => endMs < Number.POSITIVE_INFINITY).length;
  const callAt = (index: number) => sorted[index] as Call;
  const isKnown = (index: number) => callAt(index).endMs < Number.POSITIVE_INFINITY;

  const place = (state: State): Place<State> => {
    const available = availableOf(sorted, taken);
    const choices = choicesOf(
      available.map((index) => [index, callAt(index)] as const),
      {
        model,
        state,
      },
    );
    if (choices.length === 0 && (stuck === undefined || order.length > longest.length)) {
      longest = [...order];
      stuck = available;
    }
    if (choices.length > 1) {
      const configuration = `${model.textOf(state)} ${configurationOf(taken, available, isKnown)}`;
      if (seen.has(configuration)) {
        return { state, choices: [], tried: 0 };
      }
      seen.add(configuration);
    }
    return { state, choices, tried: 0 };
  };

  const places = [place(model.initial)];
  for (let steps = 0; left > 0;) {
    const last = places.at(-1);
    if (last === undefined) {
      const name = (indexes: readonly number[]) => indexes.map(callAt);
      return { found: false, longest: name(longest), stuck: name(stuck ?? []) };
    }
    if (last.tried > 0) {
      const undone = order.pop() as number;
      taken[undone] = 0;
      left += isKnown(undone) ? 1 : 0;
    }
    const choice = last.choices[last.tried];
    if (choice === undefined) {
      places.pop();
      continue;
    }
    if (steps === stepsMax) {
      return { found: undefined };
    }
    steps += 1;
    last.tried += 1;
    const [index, after] = choice;
    taken[index] = 1;
    order.push(index);
    left -= isKnown(index) ? 1 : 0;
    places.push(place(after));
  }
  return { found: true };
}

/** The calls that no unplaced call must precede. */
function availableOf(sorted: readonly Step[], taken: Uint8Array): number[] {
  const available: number[] = [];
  let earliestEndMs = Number.POSITIVE_INFINITY;
  for (let index = 0; index < sorted.length; index++) {
    const { invokedAtMs, endMs } = sorted[index] as Step;
    if (invokedAtMs > earliestEndMs) {
      break;
    }
    if (taken[index] === 0) {
      available.push(index);
      earliestEndMs = Math.min(earliestEndMs, endMs);
    }
  }
  return available;
}

function choicesOf<State, Call extends Step>(
  available: readonly (readonly [number, Call])[],
  { model, state }: { model: Model<State, Call>; state: State },
): (readonly [number, State])[] {
  const choices: (readonly [number, State, number])[] = [];
  const unknown = new Set<string>();
  for (const [index, call] of available) {
    const after = model.step(state, call);
    if (after === undefined) {
      continue;
    }
    const isKnown = call.endMs < Number.POSITIVE_INFINITY;
    if (isKnown && call.isRead) {
      return [[index, after]];
    }
    if (!isKnown && model.textOf(after) === model.textOf(state)) {
      continue;
    }
    const name = isKnown ? undefined : model.nameOf(call);
    if (name === undefined || !unknown.has(name)) {
      choices.push([index, after, call.rank]);
      if (name !== undefined) {
        unknown.add(name);
      }
    }
  }
  return choices
    .sort(([, , one], [, , other]) => (one === other ? 0 : one - other))
    .map(([index, after]) => [index, after] as const);
}

/** Encodes the exact set of placed calls as a short string. */
function configurationOf(
  taken: Uint8Array,
  available: readonly number[],
  isKnown: (index: number) => boolean,
): string {
  const first = available.find(isKnown) ?? taken.length;
  const known: number[] = [];
  const unknown: number[] = [];
  for (let index = 0; index < taken.length; index++) {
    if (taken[index] === 1 && !isKnown(index)) {
      unknown.push(index);
    } else if (taken[index] === 1 && index > first) {
      known.push(index - first);
    }
  }
  return `${first}:${known.join()}:${unknown.join()}`;
}
