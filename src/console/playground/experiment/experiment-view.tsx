/** The assignment's experiment: its settings, the curve, one write, and the consistency check. */
import { useEffect, useState } from "preact/hooks";
import { count, duration } from "../../../base/words.ts";
import {
  CLIENTS,
  Experiment,
  FOLLOWERS,
  parseDelays,
  ROUNDS,
} from "../../../playground/experiment.ts";
import { Waterfall } from "../../lab/quorum/waterfall-chart.tsx";
import { summaryOf } from "../../lab/quorum/write-trace.ts";
import { Button, Field, Form } from "../../parts/controls.tsx";
import { Card, Table, useSize } from "../../parts/layout.tsx";
import { Answer } from "../../parts/note.tsx";
import { Curve } from "./curve.tsx";
import { downloadCsv, downloadPng } from "./downloads.tsx";

const DELAYS = { minDelayMs: 0, maxDelayMs: 1_000 };
const SLICE_MS = 30;

export function ExperimentView() {
  const [experiment, setExperiment] = useState(() => new Experiment(DELAYS, 1));
  const [sentence, setProblem] = useState("");
  const run = ({ from = "", to = "" }) => {
    const delays = parseDelays(from, to);
    setProblem(typeof delays === "string" ? delays : "");
    if (typeof delays !== "string") setExperiment(new Experiment(delays, experiment.seed + 1));
  };
  return (
    <div class="experiment">
      <Card title="What does a larger write quorum cost?" class="wide">
        <p>
          Leader A sends each write to its followers B to F, each with its own random delay. It
          replies when <i>k</i> of them, the <i>write quorum</i>, have confirmed. With a larger
          quorum, a write survives more failures, but waits for a slower follower. Each quorum is
          measured with {CLIENTS * ROUNDS} writes, {CLIENTS} at a time. The code is real, but the
          time is simulated: only the delay counts.
        </p>
        <Form class="pair" onSubmit={run}>
          <Field label="Shortest delay (ms)">
            <input name="from" defaultValue={`${DELAYS.minDelayMs}`} autocomplete="off" />
          </Field>
          <Field label="Longest delay (ms)">
            <input name="to" defaultValue={`${DELAYS.maxDelayMs}`} autocomplete="off" />
          </Field>
          <Button look="strong">Run again</Button>
        </Form>
        <Answer note={sentence ? { tone: "refused", title: "", sentence } : undefined} />
      </Card>
      <Results experiment={experiment} />
    </div>
  );
}

/** Runs the experiment in slices, between which the browser paints and handles input. */
function useSlices(experiment: Experiment): void {
  const [, redraw] = useState({});
  useEffect(() => {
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

function Results({ experiment }: { readonly experiment: Experiment }) {
  useSlices(experiment);
  const [element, width] = useSize();
  // A write at quorum 3 has followers on both sides of its reply.
  const [index, choose] = useState(2 * ROUNDS);
  const traces = experiment.results.flatMap((result) => result.traces);
  const write = traces[index];
  const downloads = Object.entries({ CSV: downloadCsv, PNG: downloadPng }).map(([name, save]) => (
    <Button key={name} small disabled={!experiment.isDone} onClick={() => save(experiment)}>
      Download {name}
    </Button>
  ));
  return (
    <>
      <Card title="Latency by write quorum" actions={<div class="buttons">{downloads}</div>}>
        <div ref={element} class="curve">
          <Curve experiment={experiment} width={width} chosen={write} onChoose={choose} />
        </div>
        <p class="hint">
          One write in {CLIENTS} has a dot: click it to see its race. Theory is a straight line,
          because five random delays split their range into six parts that are equal on average.
        </p>
      </Card>
      <Card title="One write: five confirmations race">
        {write && (
          <>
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
            <Waterfall key={write} write={write} />
            <p class="hint">Gray bars end after the reply. The ticks are the means in theory.</p>
          </>
        )}
      </Card>
      <Consistency experiment={experiment} />
    </>
  );
}

function Consistency({ experiment: { results, isDone } }: { readonly experiment: Experiment }) {
  const headings = ["Quorum", "Mean", "Theory", "Stale at the last reply", "Stale at the end"];
  const stale = (keys: readonly number[]) =>
    keys.flatMap((it, at) => (it ? `${FOLLOWERS[at]}: ${count(it, "key")}` : [])).join(", ");
  const verdict = results.some((it) => it.differences?.atEnd.some(Boolean))
    ? "Some replicas still differ at the end."
    : "All six replicas match at the end.";
  return (
    <Card title="Do the replicas match the leader?" class="wide">
      <p>
        <strong role="status">{isDone ? verdict : "Measuring…"}</strong> The check compares every
        key's value and version with A's. Each write has its own fastest followers, so below quorum
        5 any follower can be stale after a reply: that is <i>replication lag</i>. All still get
        every write, so they are <i>eventually consistent</i>.
      </p>
      <Table label="Results by write quorum" headings={headings}>
        {results.map(({ quorum, meanMs, theoryMs, differences }) => (
          <tr key={quorum}>
            <th scope="row">{quorum}</th>
            <td>{differences && duration(meanMs)}</td>
            <td>{duration(theoryMs)}</td>
            <td>{differences && (stale(differences.atReply) || "none")}</td>
            <td>{differences && (stale(differences.atEnd) || "none")}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
