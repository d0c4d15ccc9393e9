import type { SeenWrite } from "#core/contracts/api/write-trace.ts";
import { useSize } from "../../parts/layout.tsx";
import { type WaterfallRow, waterfall } from "./waterfall.ts";

const TOP = 22;
const ROW = 34;
const BAR = { y: 19, height: 9 };
const BOTTOM = 22;

export function Waterfall({ write }: { readonly write: SeenWrite }) {
  const [element, given] = useSize();
  const { width, right, description, axis, rows, answer } = waterfall(write, given);
  const bottom = TOP + rows.length * ROW;
  const isLate = answer !== undefined && answer.x > width / 2;
  return (
    <div ref={element} class="lab-chart trace">
      <svg role="img" aria-label={description} width={width} height={bottom + BOTTOM}>
        {axis.map(({ x, label }) => (
          <g key={x} class="lab-grid">
            <line x1={x} x2={x} y1={TOP} y2={bottom + 4} />
            <text x={x} y={bottom + BOTTOM - 4} text-anchor={x === 0 ? "start" : "middle"}>
              {label}
            </text>
          </g>
        ))}
        {answer && (
          <g class="trace-answer">
            <line x1={answer.x} x2={answer.x} y1={4} y2={bottom} />
            <text x={answer.x + (isLate ? -6 : 6)} y={14} text-anchor={isLate ? "end" : "start"}>
              {answer.label}
            </text>
          </g>
        )}
        {rows.map((row, index) => (
          <Row key={index} row={row} y={TOP + index * ROW} right={right} />
        ))}
      </svg>
    </div>
  );
}

function Row({ row, y, right }: { row: WaterfallRow; y: number; right: number }) {
  const { name, label, tone, parts, theoryX } = row;
  return (
    <g class={tone && `trace-${tone}`} transform={`translate(0 ${y})`}>
      <text class="trace-name" y={13}>
        {name}
      </text>
      <text class="trace-label" x={right} y={13} text-anchor="end">
        {label}
      </text>
      <rect class="trace-track" width={right} rx={2} {...BAR} />
      {parts.map(({ kind, x, width }) => (
        <rect key={kind} class={`trace-part trace-${kind}`} x={x} width={width} {...BAR} />
      ))}
      {theoryX !== undefined && (
        <line class="trace-theory" x1={theoryX} x2={theoryX} y1={16} y2={31} />
      )}
    </g>
  );
}
