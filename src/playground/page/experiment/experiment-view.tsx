/**
 * The page of the write quorum experiment: its settings, the learner's prediction, the latency
 * chart, the timeline of one write, and a comparison of the replicas.
 */
import { useEffect, useMemo, useState } from "preact/hooks";
import { Waterfall } from "#server/console/lab/quorum/waterfall-chart.tsx";
import { summaryOf } from "#server/console/lab/quorum/write-trace.ts";
import { Button, Field } from "#server/console/parts/controls.tsx";
import { Card, Table, useSize } from "#server/console/parts/layout.tsx";
import { Answer } from "#server/console/parts/note.tsx";
import {
  CLIENTS,
  DEFAULT_FIELDS,
  DELAY_MS_MAX,
  Experiment,
  type Fields,
  FOLLOWERS,
  fieldsOf,
  parseDelays,
  ROUNDS,
  SLOW,
} from "../../course/experiment.ts";
import { Switch } from "../settings-card.tsx";
import { Curve } from "./curve.tsx";
import { downloadCsv, downloadPng } from "./downloads.tsx";
import { Comparison, Explanation, Prediction } from "./prediction.tsx";

const SLICE_MS = 30;
const DAMAGED = "This link is damaged, so these are the default settings; ask for a new link.";
const LABELS = [
  ["from", "Shortest delay (ms)"],
  ["to", "Longest delay (ms)"],
  ["slow", `${SLOW} is slower by (ms)`],
] as const;

export function ExperimentView() {
  const [given, setFields] = useState(() => fieldsOf(location.hash));
  const fields = given ?? DEFAULT_FIELDS;
  const hasVersions = fields.versions === "on";
  const [experiment, problem] = useMemo(() => {
    const delays = parseDelays(fields);
    return typeof delays === "string"
      ? [undefined, delays]
      : [new Experiment(delays, +fields.seed, { hasVersions })];
  }, [fields]);
  const change = (changed: Partial<Fields>) => {
    const next = { ...fields, ...changed };
    const fragment = `#experiment&${new URLSearchParams(next)}`;
    if (fieldsOf(fragment)) history.replaceState(null, "", fragment);
    setFields(next);
  };
  const sentence = given ? problem : DAMAGED;
  return (
    <div class="columns experiment">
      <Card title="What does a larger write quorum cost?" class="wide">
        <p>
          Leader A sends each write to its followers B to F, each with its own random delay. It
          replies when <i>k</i> of them, the <i>write quorum</i>, have confirmed. More copies
          survive more failures. Each quorum gets {CLIENTS * ROUNDS} writes, {CLIENTS} at a time.
          The code is real, but the time is simulated: only the delay counts.
        </p>
        <div class="pair">
          {LABELS.map(([name, label]) => (
            <Field key={name} label={label}>
              <input
                value={fields[name]}
                onChange={(event) => change({ [name]: event.currentTarget.value })}
              />
            </Field>
          ))}
        </div>
        <Switch
          text="Versions: a follower ignores a write that is older than its value"
          isOn={hasVersions}
          set={(isOn) => change({ versions: isOn ? "on" : "off" })}
        />
        <Answer note={sentence ? { tone: "refused", title: "", sentence } : undefined} />
      </Card>
      {experiment && <Results experiment={experiment} change={change} />}
    </div>
  );
}

/** Runs the experiment in slices, between which the browser paints and handles input. */
function useSlices(experiment: Experiment | undefined): void {
  const [, redraw] = useState({});
  useEffect(() => {
    if (experiment === undefined) return;
    const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches;
    let timer = setTimeout(function slice() {
      const endMs = performance.now() + SLICE_MS;
      while (!experiment.isDone && performance.now() < endMs) experiment.step();
      if (!experiment.isDone) timer = setTimeout(slice);
      if (experiment.isDone || !isStill) redraw({});
    });
    return () => clearTimeout(timer);
  }, [experiment]);
}

interface ResultsProps {
  readonly experiment: Experiment;
  change(fields: Partial<Fields>): void;
}

function Results({ experiment, change }: ResultsProps) {
  const { delays, longestMs, isDone, seed } = experiment;
  const [started, start] = useState<Experiment | undefined>(undefined);
  const hasStarted = started === experiment;
  useSlices(hasStarted ? experiment : undefined);
  const [element, width] = useSize();
  const [index, choose] = useState(0);
  const [drawn, draw] = useState(FOLLOWERS.map(() => longestMs / 2));
  const guesses = drawn.map((ms) => Math.min(ms, longestMs));
  const onGuess = (at: number, ms: number) => hasStarted || draw((last) => last.with(at, ms));
  const isSlow = delays.slowMs > 0;
  const run = () => {
    // Preselect an instructive write: at quorum 5, which waits for the slow follower, or else at
    // quorum 3, where some followers confirm before the reply and some after it.
    choose((isSlow ? 4 : 2) * ROUNDS);
    start(experiment);
  };
  const toggle = () => change({ slow: `${isSlow ? 0 : Math.min(2 * longestMs, DELAY_MS_MAX)}` });
  const again = () => change({ seed: `${(seed + 1) % 1e6}` });
  const traces = experiment.results.flatMap((result) => result.traces);
  const chosen = traces[index];
  // With a slow follower, remove the delays so that the write's timeline omits its lines for the
  // expected times, which assume that all followers are alike.
  const copies = chosen?.copies.map((it) => (isSlow ? { ...it, delayMs: null } : it)) ?? [];
  const write = chosen && { ...chosen, copies };
  const downloads = Object.entries({ CSV: downloadCsv, PNG: downloadPng }).map(([name, save]) => (
    <Button key={name} small disabled={!isDone} onClick={() => save(experiment, guesses)}>
      Download {name}
    </Button>
  ));
  return (
    <>
      <Card title="Latency by write quorum" actions={<div class="buttons">{downloads}</div>}>
        <div ref={element} class="curve">
          <Curve
            experiment={experiment}
            guesses={guesses}
            onGuess={onGuess}
            width={width}
            chosen={chosen}
            onChoose={choose}
          />
        </div>
        {isDone && (
          <p class="hint">One write in {CLIENTS} has a dot: click it to see its race below.</p>
        )}
      </Card>
      <Card title={hasStarted ? "Prediction and measurement" : "Predict first"} class="prediction">
        {hasStarted ? (
          <Comparison experiment={experiment} guesses={guesses} />
        ) : (
          <Prediction experiment={experiment} guesses={guesses} onGuess={onGuess} />
        )}
        <div role="status">
          {isDone ? (
            <Explanation experiment={experiment} guesses={guesses} />
          ) : (
            hasStarted && "Measuring…"
          )}
        </div>
        <div class="buttons">
          <Button look={hasStarted ? "plain" : "strong"} onClick={hasStarted ? again : run}>
            {hasStarted ? "Predict again" : "Run the experiment"}
          </Button>
          <Button look={isDone && !isSlow ? "strong" : "plain"} onClick={toggle}>
            Make {SLOW} {isSlow ? "fast again" : "slow"}
          </Button>
        </div>
      </Card>
      {isDone && write && (
        <Card title="One write: five confirmations race">
          <Field label={`Choose a write (this one has quorum ${write.required})`}>
            <input
              type="range"
              max={traces.length - 1}
              value={index}
              onInput={(event) => choose(event.currentTarget.valueAsNumber)}
            />
          </Field>
          <p class="trace-summary" role="status">
            <strong>{summaryOf(write).title}</strong> {summaryOf(write).sentence}
          </p>
          <Waterfall key={chosen} write={write} />
          <p class="hint">
            The reply did not wait for the darker gray bars.{" "}
            {isSlow || "The mark on each bar shows where theory expects it to end, on average."}
          </p>
        </Card>
      )}
      {isDone && <Consistency experiment={experiment} />}
    </>
  );
}

function Consistency({ experiment }: { readonly experiment: Experiment }) {
  const { results, delays, hasVersions } = experiment;
  const isConstant = delays.minDelayMs === delays.maxDelayMs;
  const headings = ["Quorum", "Stale keys at the last reply", "Stale keys at the end"];
  const stale = (keys: readonly number[]) =>
    keys.flatMap((it, at) => (it ? `${FOLLOWERS[at]}:\u00a0${it}` : [])).join(", ");
  const verdict = results.some((it) => it.differences?.atEnd.some(Boolean))
    ? "Some replicas still differ at the end."
    : "All six replicas match at the end.";
  return (
    <Card title="Do the replicas match the leader?">
      <p>
        <strong>{verdict}</strong> The check compares every key's value and version with A's. A
        follower that the reply did not wait for can be stale: that is <i>replication lag</i>.
      </p>
      {isConstant ? (
        <p>
          With a constant delay, no write overtakes another, so the replicas end up equal even
          without versions. Make the shortest and the longest delay differ to see why versions
          matter.
        </p>
      ) : hasVersions ? (
        <p>
          All still get every write and keep the newest, so they are <i>eventually consistent</i>.
          Switch versions off above, and run it again to compare.
        </p>
      ) : (
        <p>
          Versions are off, so the last write to arrive wins. If two writes of a key swap on their
          way, the follower keeps the older value. Neither waiting nor quorum 5 repairs that.{" "}
          <a href="#challenge=18">Make it happen yourself.</a>
        </p>
      )}
      <Table label="Results by write quorum" headings={headings}>
        {results.map(({ quorum, differences }) => (
          <tr key={quorum}>
            <th scope="row">{quorum}</th>
            <td>{differences && (stale(differences.atReply) || "none")}</td>
            <td>{differences && (stale(differences.atEnd) || "none")}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
