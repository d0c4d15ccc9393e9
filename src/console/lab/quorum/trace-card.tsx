/** The trace of one write, as a summary and a waterfall. */

import { useEffect, useState } from "preact/hooks";
import type { SeenWrite } from "../../../api/write-trace.ts";
import { ask } from "../../net/browser.ts";
import { failureNote, type Note } from "../../net/requests.ts";
import { usePoll } from "../../net/use-poll.ts";
import { Button, useBusy } from "../../parts/controls.tsx";
import { Card, useSize } from "../../parts/layout.tsx";
import { Answer } from "../../parts/note.tsx";
import { Version } from "../../parts/version.tsx";
import type { Action } from "./lab-questions.ts";
import { type WaterfallRow, waterfall } from "./waterfall.ts";
import { delayedCount, summaryOf, TRACE_PATH, traceWrite } from "./write-trace.ts";

const TOP = 22;
const ROW = 34;
const BAR = { y: 19, height: 9 };
const BOTTOM = 22;

export function TraceCard({ allows }: { allows(action: Action): Promise<boolean> }) {
  const { data } = usePoll<{ readonly write: SeenWrite | null }>(TRACE_PATH);
  const [write, setWrite] = useState<SeenWrite>();
  const [note, setNote] = useState<Note>();
  const [busy, during] = useBusy();
  useEffect(() => setWrite((last) => data?.write ?? last), [data]);
  const writeOnce = async () => {
    if (!(await allows("trace"))) return;
    const reply = await during(traceWrite(ask, setWrite));
    setNote(reply.ok ? undefined : failureNote(reply, { isWrite: true }));
  };
  const action = (
    <Button small look="strong" needs="write" disabled={busy} onClick={writeOnce}>
      Write once
    </Button>
  );
  return (
    <Card title="Write trace" actions={action}>
      {write === undefined ? (
        <p class="quiet">
          Write a key, here or from any client, to see how it reaches each follower.
        </p>
      ) : (
        <Trace write={write} />
      )}
      <Answer note={note} />
    </Card>
  );
}

function Trace({ write }: { readonly write: SeenWrite }) {
  const { title, sentence } = summaryOf(write);
  const isDelayed = delayedCount(write) > 0;
  return (
    <>
      <p class="trace-summary">
        <strong>{title}</strong> {sentence}{" "}
        <span class="quiet">
          Key {write.key}, version <Version of={write.version} />.
        </span>
      </p>
      <Waterfall write={write} />
      <ul class="trace-legend">
        <li class="trace-key-delay">{isDelayed ? "simulated delay" : "queued at the leader"}</li>
        <li class="trace-key-way">round trip</li>
        <li class="trace-key-node">applying and storing</li>
        {isDelayed && <li class="trace-key-theory">theoretical mean</li>}
      </ul>
      <p class="hint">
        Measured at the leader; the arrival at a follower is estimated as half of a round trip. The
        first write of each second is traced, whichever client sends it.
      </p>
    </>
  );
}

function Waterfall({ write }: { readonly write: SeenWrite }) {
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
