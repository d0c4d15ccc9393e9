/** The learner's prediction: sliders before the run, and a comparison after it. */
import { maxOf } from "#base/structures/arrays.ts";
import { duration } from "#base/text/words.ts";
import { Field } from "#server/console/parts/controls.tsx";
import { Table } from "#server/console/parts/layout.tsx";
import { type Delays, type Experiment, ROUNDS, SLOW } from "../../course/experiment.ts";

interface Props {
  readonly experiment: Experiment;
  readonly guesses: readonly number[];
}

interface PredictionProps extends Props {
  onGuess(at: number, ms: number): void;
}

/** Formats a time. Long times stay in ms, so that a column can be compared at a glance. */
const inMs = (ms: number) => (ms < 10 ? duration(ms) : `${Math.round(ms)} ms`);

export function Prediction({ experiment, guesses, onGuess }: PredictionProps) {
  const { longestMs, delays } = experiment;
  return (
    <div class="guesses">
      <p>
        {delays.slowMs > 0 && (
          <b>{`${SLOW} now gets every write ${inMs(delays.slowMs)} later. `}</b>
        )}
        How long will a write take on average? Drag the circles in the chart, or these sliders.
      </p>
      {guesses.map((ms, at) => (
        <Field key={at} label={`Quorum ${at + 1}: ${inMs(ms)}`}>
          <input
            type="range"
            value={(100 * ms) / longestMs}
            aria-valuetext={inMs(ms)}
            onInput={(event) => onGuess(at, (event.currentTarget.valueAsNumber * longestMs) / 100)}
          />
        </Field>
      ))}
    </div>
  );
}

export function Comparison({ experiment: { results, delays }, guesses }: Props) {
  const headings = ["Quorum", "Predicted", "Measured", "Theory"];
  if (delays.slowMs > 0) headings.push(`${SLOW} was the last one needed`);
  return (
    <Table label="Mean latency by write quorum" headings={headings}>
      {results.map(({ quorum, meanMs, theoryMs, traces }, at) => (
        <tr key={quorum}>
          <th scope="row">{quorum}</th>
          <td>{inMs(guesses[at] ?? 0)}</td>
          <td>{traces.length > 0 && inMs(meanMs)}</td>
          <td>{inMs(theoryMs)}</td>
          {delays.slowMs > 0 && (
            <td>
              {traces.filter((it) => it.releasedBy === SLOW).length} of {ROUNDS} sampled
            </td>
          )}
        </tr>
      ))}
    </Table>
  );
}

export function Explanation({ experiment: { results, delays, longestMs }, guesses }: Props) {
  const errors = results.map(({ meanMs }, at) => (guesses[at] ?? 0) - meanMs);
  const worstMs = maxOf(errors.map(Math.abs), 0);
  const quorum = errors.findIndex((ms) => Math.abs(ms) === worstMs) + 1;
  const isClose = worstMs < longestMs / 10;
  const side = errors.includes(worstMs) ? "high" : "low";
  const miss = `Your largest miss: ${inMs(worstMs)} too ${side} at quorum ${quorum}. `;
  return (
    <p class={isClose ? "note" : "note note-refused"}>
      <strong>{isClose ? `Well predicted. ${miss}` : miss}</strong>
      {reasonOf(delays)}
    </p>
  );
}

/** Says why the curve has its shape. */
function reasonOf({ minDelayMs, maxDelayMs, slowMs }: Delays): string {
  if (slowMs > 0) {
    return (
      `Up to quorum 4, the leader can reply without ${SLOW}, however slow it is. Quorum 5 ` +
      "needs every follower, so every write pays for the slowest one."
    );
  }
  if (minDelayMs === maxDelayMs) {
    return (
      "The curve is flat because the delay is constant. The leader sends to all five followers " +
      "at once, so they all confirm at the same moment. A larger quorum costs time only if the " +
      "delays differ."
    );
  }
  return (
    "Quorum k waits for the k-th fastest follower. Five random delays split their range " +
    "into six parts that are equal on average, so each further confirmation costs one sixth."
  );
}
