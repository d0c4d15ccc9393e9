import { useEffect } from "preact/hooks";
import { quantile } from "#base/numbers/order-statistic.ts";
import { duration } from "#base/text/words.ts";
import { votingFollowers } from "../../../contracts/quorum-risk.ts";
import { Button } from "../../parts/controls.tsx";
import { Card, Table, useSize } from "../../parts/layout.tsx";
import { Answer } from "../../parts/note.tsx";
import type { NodeStatus } from "../node-status.ts";
import { LATENCY_KEY, WRITES_PER_RUN } from "./experiment.ts";
import type { Action } from "./lab-questions.ts";
import { latencyChart, type Sample, toRuns } from "./latency-chart.ts";
import { experiment } from "./page-experiment.ts";

const RUNS_LISTED = 8;

export function LatencyCard(props: { status: NodeStatus; allows(of: Action): Promise<boolean> }) {
  const { status, allows } = props;
  const { samples, running, failure, report } = experiment;
  const connected = votingFollowers(status).filter((follower) => follower.connected).length;
  useEffect(() => {
    experiment.followers = connected;
  }, [connected]);
  const actions = (
    <div class="buttons">
      <Button
        small
        look="strong"
        needs="write"
        disabled={running !== undefined}
        onClick={async () => (await allows("burst")) && experiment.burst()}
      >
        Write {WRITES_PER_RUN} times
      </Button>
      <Button
        small
        needs="admin"
        disabled={running !== undefined || connected === 0}
        onClick={async () => (await allows("sweep")) && experiment.sweep(connected)}
      >
        Try every quorum
      </Button>
      <Button
        small
        disabled={!running && samples.length === 0}
        onClick={() => (running ? experiment.stop() : experiment.clear())}
      >
        {running ? "Stop" : "Clear"}
      </Button>
    </div>
  );
  return (
    <Card title="Latency" actions={actions}>
      <Chart samples={samples} />
      {samples.length > 0 && <Runs samples={samples} />}
      <p class="hint">
        Measured at the leader, from request to response. The buttons write the key {LATENCY_KEY}.
        Writes from other clients appear as one dot per second. Theory is the mean wait for the k-th
        fastest of the simulated delays.
      </p>
      <Answer note={failure ?? report} />
    </Card>
  );
}

function Chart({ samples }: { readonly samples: readonly Sample[] }) {
  const [element, width] = useSize();
  const { height, left, right, top, description, grid, runs } = latencyChart(samples, width);
  return (
    <div ref={element} class="lab-chart">
      <svg role="img" aria-label={description} width={width} height={height}>
        {grid.map(({ y, label }) => (
          <g key={y} class="lab-grid">
            <line x1={left} x2={right} y1={y} y2={y} />
            <text x={left - 8} y={y + 4} text-anchor="end">
              {label}
            </text>
          </g>
        ))}
        {runs.map(({ start, end, median, hue, label, dots }, index) => (
          <g key={index} class={`lab-run ${hue}`}>
            {index > 0 && <line class="lab-cut" x1={start} x2={start} y1={top - 14} y2={height} />}
            <path d={dots} />
            <line class="lab-median" x1={start} x2={end} y1={median} y2={median} />
            <text x={start + 4} y={top - 10}>
              {label}
            </text>
          </g>
        ))}
        {samples.length === 0 && (
          <text x={(left + right) / 2} y={height / 2 - 28} text-anchor="middle">
            Each write appears here as a dot.
          </text>
        )}
      </svg>
    </div>
  );
}

function Runs({ samples }: { readonly samples: readonly Sample[] }) {
  const headings = ["Quorum", "Network", "Writes", "Mean", "Theory", "Median", "p95"];
  return (
    <Table label="Latency by run" headings={headings} class="lab-runs">
      {toRuns(samples)
        .slice(-Math.max(RUNS_LISTED, experiment.followers))
        .map(({ from, required, network, theoryMs, ms, writes, totalMs }) => (
          <tr key={from}>
            <th scope="row">{required}</th>
            <td>{network}</td>
            <td>{writes.toLocaleString("en")}</td>
            <td>{duration(totalMs / writes)}</td>
            <td>{theoryMs === undefined ? "–" : duration(theoryMs)}</td>
            <td>{duration(quantile(ms, 0.5))}</td>
            <td>{duration(quantile(ms, 0.95))}</td>
          </tr>
        ))}
    </Table>
  );
}
