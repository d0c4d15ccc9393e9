/** Mean latency against the write quorum. It is styled by attributes, which the PNG keeps. */
import type { SeenWrite } from "../../../api/write-trace.ts";
import { minOf } from "../../../base/arrays.ts";
import { type Experiment, ROUNDS } from "../../../playground/experiment.ts";
import { axisLabel } from "../../lab/quorum/latency-chart.ts";
import { axisTop } from "../../parts/scale.ts";

export const HEIGHT = 380;
const [LEFT, TOP, BOTTOM] = [60, 64, HEIGHT - 46];
const MEASURED = { fill: "none", stroke: "var(--accent)", "stroke-width": 2.5 };
const THEORY = { ...MEASURED, stroke: "var(--warn)", "stroke-dasharray": "5 5" };

interface CurveProps {
  readonly experiment: Experiment;
  readonly width: number;
  readonly chosen?: SeenWrite | undefined;
  /** Receives an index among the traces of all quorums. */
  readonly onChoose?: (index: number) => void;
}

export function Curve({ experiment: { results, delays }, width, chosen, onChoose }: CurveProps) {
  const stepMs = axisTop(delays.maxDelayMs / 5);
  const steps = Math.ceil(delays.maxDelayMs / stepMs);
  const x = (quorum: number) => LEFT + ((quorum - 0.5) / results.length) * (width - LEFT);
  const y = (ms: number) => BOTTOM - (ms / (steps * stepMs)) * (BOTTOM - TOP);
  const means = results.filter((it) => it.writes > 0).map((it) => [x(it.quorum), y(it.meanMs)]);
  const dots = results.flatMap(({ quorum, traces }) =>
    traces.map((it, at) => ({
      it,
      cx: x(quorum + (at / ROUNDS - 0.5) / 2),
      cy: y(it.answeredMs ?? 0),
    })),
  );
  // The dots are too small for a finger, so the nearest one counts.
  const choose = ({ offsetX, offsetY }: MouseEvent) => {
    const distances = dots.map(({ cx, cy }) => Math.hypot(cx - offsetX, cy - offsetY));
    onChoose?.(distances.indexOf(minOf(distances)));
  };
  const title = `Simulated time, delay ${delays.minDelayMs}–${delays.maxDelayMs} ms`;
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: a slider chooses among the same writes
    <svg role="img" aria-label={title} width={width} height={HEIGHT} onClick={choose}>
      <g fill="var(--quiet)" font-size={12} font-family="system-ui, sans-serif">
        <text y={14} fill="var(--text)" font-size={14}>
          {title}
        </text>
        <path d="M0 36h16" {...MEASURED} />
        <text x={22} y={40}>
          mean latency
        </text>
        <path d="M120 36h16" {...THEORY} />
        <text x={142} y={40}>
          theory
        </text>
        <circle cx={204} cy={36} r={3} fill="var(--follow)" />
        <text x={214} y={40}>
          one write
        </text>
        {Array.from({ length: steps + 1 }, (_, step) => (
          <g key={step} transform={`translate(${LEFT} ${y(step * stepMs)})`}>
            <line x2={width} stroke="var(--line)" />
            <text x={-8} y={4} text-anchor="end">
              {axisLabel(step * stepMs)}
            </text>
          </g>
        ))}
        {results.map(({ quorum }) => (
          <text key={quorum} x={x(quorum)} y={BOTTOM + 20} text-anchor="middle">
            {quorum}
          </text>
        ))}
        <text x={x(3)} y={HEIGHT - 6} text-anchor="middle">
          write quorum, of five followers
        </text>
        {dots.map(({ it, ...at }) => (
          <circle
            key={it}
            {...at}
            r={3}
            fill="var(--follow)"
            class={it === chosen ? "chosen" : ""}
          />
        ))}
        <polyline points={means.join(" ")} {...MEASURED} />
        <polyline
          points={results.map((it) => [x(it.quorum), y(it.theoryMs)]).join(" ")}
          {...THEORY}
        />
        <path d={means.map((at) => `M${at}m-4-4h8v8h-8z`).join("")} fill="var(--accent)" />
      </g>
    </svg>
  );
}
