/**
 * Checks a history whose requests take effect in order of arrival, so no search for an order is
 * needed. It replays them by epoch and arrival, and keeps every state that the indeterminate ones
 * may have produced.
 */

export interface ReplayModel<State, Arrival> {
  readonly initial: State;
  /** The states that the request may lead to. None if it cannot have had its response. */
  statesAfter(state: State, arrival: Arrival): readonly State[];
  forNextLeader(state: State): State;
  /** Whether it is an acknowledged write. */
  wrote(arrival: Arrival): boolean;
  /** The epochs whose leaders had lost their data when this write was acknowledged. */
  forgottenAt(write: Arrival): readonly number[];
  /** Equal only for equal states. */
  stateText(state: State): string;
  describe(arrival: Arrival): string;
}

/** The number of states at which the checker gives up. */
const STATES_MAX = 2_000;
/** How many requests a violation message shows. */
const SHOWN_MAX = 12;

/** Returns a description of the first violation, "undecided", or undefined if there is none. */
export function replayInOrder<State, Arrival extends { readonly epoch: number }>(
  arrivals: readonly Arrival[],
  model: ReplayModel<State, Arrival>,
): string | undefined {
  const distinct = (all: readonly State[]) =>
    all.length < 2 ? all : [...new Map(all.map((one) => [model.stateText(one), one])).values()];
  const epochs = [...Map.groupBy(arrivals, ({ epoch }) => epoch)].sort(([a], [b]) => a - b);
  for (const [epoch] of epochs.filter(([, each]) => !each.some(model.wrote))) {
    // If a leader and its voters lose their data, an earlier one may go on. Its later writes then
    // follow this epoch's reads.
    const end = arrivals.findLastIndex((each) => each.epoch === epoch) + 1;
    const later = arrivals.slice(end).filter((each) => each.epoch < epoch && model.wrote(each));
    if (later.length > 0 && later.every((each) => model.forgottenAt(each).includes(epoch))) {
      const others = arrivals.filter((each) => each.epoch !== epoch);
      return replayInOrder(arrivals.slice(0, end), model) ?? replayInOrder(others, model);
    }
  }
  let states: readonly State[] = [model.initial];
  for (const [, ofEpoch] of epochs) {
    const inherited = distinct(states.map(model.forNextLeader));
    states = inherited;
    for (const [index, arrival] of ofEpoch.entries()) {
      const next = distinct(states.flatMap((state) => model.statesAfter(state, arrival)));
      if (next.length > STATES_MAX) return "undecided";
      if (next.length === 0) {
        const last = ofEpoch.slice(0, index + 1).slice(-SHOWN_MAX);
        return [
          "in order of arrival, the last of these requests cannot have had its response:",
          ...last.map(model.describe),
          "the possible states before it:",
          ...states.slice(0, SHOWN_MAX).map((state) => `  ${model.stateText(state)}`),
        ].join("\n");
      }
      states = next;
    }
    // The next leader may never have heard of a leader that acknowledged no write.
    if (!ofEpoch.some(model.wrote)) states = [...states, ...inherited];
  }
  return undefined;
}
